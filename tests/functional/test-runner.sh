#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 30
# quick
#
# tests/run's --quick, --shard and --resume, on a project of five tests.
# shellcheck source-path=SCRIPTDIR source=functions.sh
. "${QM_SRC:?the source directory}/tests/functional/functions.sh"
work=$(mktemp -d)
cleanup_fn rm -rf "$work"
mkdir -p "$work"/{src,include,resource-agents,tests/{unit,x}}
cp -r "$QM_SRC"/tests/{run,runner} "$work/tests"
: >"$work/tests/unit/local.mk"

add_test() { # NAME LINE
    printf '%s\n' '#!/bin/bash' ". '$QM_SRC/tests/lab/checks.sh'" \
        "echo $1 >>'$work/ran'" "$2" >"$work/tests/x/test-$1.sh"
    chmod +x "$work/tests/x/test-$1.sh"
}

runs() { # NAMES LAST-LINE OPTION...
    : >"$work/ran"
    QM_BUILD=$work/build "$work/tests/run" --no-build "${@:3}" x/ >"$work/said" || :
    [[ $(sort "$work/ran" | xargs) == "$1" && $(tail -n 1 "$work/said") == "$2"* ]] ||
        fail "${*:3}: ran $(xargs <"$work/ran"): $(<"$work/said")"
}

add_test a '# timeout: 500'
add_test b '# quick'
add_test c 'with_all true; ! wants_all one two || :'
add_test d "[[ ! -e '$work/broken' ]]"
add_test e 'exit 77'

runs b "1 passed" --quick
for bad in 0/2 3/2 1 a/b ''; do expect_exit 2 "$work/tests/run" --shard "$bad"; done

step "shards add up; a skip or a later failure is repeated"
runs a "1 passed" --shard 1/2
runs "b c d e" "3 passed, 0 failed, 1 skipped" --shard 2/2
runs e "4 passed, 0 failed, 1 skipped" --resume
grep -q '^3 steps of 1 tests were omitted' "$work/said" || fail "$(<"$work/said")"
touch "$work/broken"
runs "b c d e" "2 passed, 1 failed" --shard 2/2
runs "d e" "3 passed, 1 failed" --resume

step "neither a short form nor other sources count"
runs "a b c d e" "3 passed" --resume --all
is_false grep omitted "$work/said" || fail "--all omits steps"
echo >"$work/src/new.c"
runs "a b c d e" "3 passed" --resume

step "a build without a compiler fails, and is not skipped"
expect_exit 1 env CC=false QM_BUILD="$work/no-cc" "$QM_SRC/tests/build.sh"
grep -q 'C compiler cannot create' "$work/no-cc/config.log" || fail "another cause"
