#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 30
#
# The test libraries and tests/run do not report a failure or a skip as a pass.
# shellcheck disable=SC2016 # scripts for other shells
# shellcheck source-path=SCRIPTDIR source=functions.sh
. "${QM_SRC:?the source directory}/tests/functional/functions.sh"
work=$(mktemp -d)
cleanup_fn rm -rf "$work"

script_exits() { # CODE SCRIPT
    expect_exit "$1" bash -c \
        ". \"\$QM_SRC/tests/functional/functions.sh\"; exec 2>/dev/null; $2"
}

step "failures in subshells"
script_exits 0 '[[ $(echo n2) != n1 ]]'
script_exits 1 '[[ $(fail lost) != n1 ]]'
script_exits 1 'fail lost | cat'
script_exits 1 'fail lost & wait'
script_exits 1 ': "$(fail lost)"; wait_until 1 true; skip later >&2'
script_exits 0 '! passes fail expected'

step "a poll is repeated until nothing in it fails"
script_exits 3 'n=0
    poll() { n=$((n + 1)); : "$([[ $n -ge 3 ]] || fail early)"; }
    wait_until 10 poll; exit $n'

step "an error is not a no"
script_exits 0 'is_false grep -q secret /dev/null'
script_exits 1 'is_false grep -q secret <<<secret'
script_exits 1 'is_false grep -q secret /no/such/file || true'
script_exits 0 'is_refused sh -c "exit 4"'
script_exits 1 'is_refused true'
script_exits 1 'is_refused no-such-command || true'
script_exits 1 'is_refused sh -c "kill -KILL \$\$" || true'

step "a skipped cmocka case"
mkdir -p "$work/tests/unit"
gcc -x c -o "$work/tests/unit/log_test" - -lcmocka <<'C' || fail "gcc"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
static void skips(void **state) { skip(); }
int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(skips)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
C
result=$(QM_BUILD=$work "$QM_SRC/tests/run" --no-build unit/log_test | tail -n 1)
[[ $result == "0 passed, 0 failed, 1 skipped" ]] || fail "tests/run: $result"

step "an optional package that another one only mentions is not installed"
requires apt-cache
cp "$QM_SRC/tests/lab/deps" "$work"
printf '%s\n' 'real?' 'mentioned?' 'unknown?' >"$work/packages.txt"
cat >"$work/status" <<STATUS
Package: real
Status: install ok installed
Architecture: all
Version: 1
Suggests: mentioned
STATUS
echo "Dir \"$work\"; Dir::State::status \"$work/status\";" >"$work/apt.conf"
mkdir -p "$work"/etc/apt/{apt.conf,sources.list,preferences}.d
result=$(APT_CONFIG=$work/apt.conf "$work/deps" --list)
[[ $result == real ]] || fail "deps lists: $result"
step ok
