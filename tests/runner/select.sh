# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# Part of tests/run: which tests there are, and which of them a run takes.
# shellcheck disable=SC2154 # the options of tests/run

unit_tests() {
    sed -n 's|^TESTS += tests/unit/||p' "$QM_SRC/tests/unit/local.mk"
}

# Names "directory/case": tests/directory/test-case.sh.
script_tests() {
    local path name
    for path in "$QM_SRC"/tests/*/test-*.sh; do
        [[ -e $path ]] || continue
        name=${path#"$QM_SRC/tests/"}
        name=${name%.sh}
        [[ ${name%%/*} != "$1" ]] && [[ $1 != others ||
            ${name%%/*} == style || ${name%%/*} == cluster ||
            ${name%%/*} == fuzz || ${name%%/*} == sanitize ]] ||
            echo "${name/\/test-//}"
    done
}

all_tests() {
    script_tests style
    unit_tests | sed 's|^|unit/|'
    unit_tests | sed 's|^|asan/|'
    script_tests fuzz
    script_tests sanitize
    script_tests others
    script_tests cluster
    echo distcheck
}

takes_long() { # NAME
    case $1 in
    distcheck) ;;
    asan/*) [[ ! $1 =~ $SANITIZED ]] ;;
    unit/*) return 1 ;;
    *) grep -q '^# all: ' "$(script_of "$1")" ;;
    esac
}

# Prints yes or no.
in_extended() { # NAME
    if [[ $1 == asan/* ]] || grep -qsx '# extended' "$(script_of "$1")"; then echo yes; else echo no; fi
}

is_quick() { # NAME
    [[ $1 == unit/* || $1 == sim/* ]] || grep -qsx '# quick' "$(script_of "$1")"
}

wanted() {
    local p
    [[ $quick == no ]] || is_quick "$1" || return 1
    if [[ ${#patterns[@]} -eq 0 ]]; then
        [[ $all == yes ]] || { ! takes_long "$1" && [[ $(in_extended "$1") == "$extended" ]]; }
        return
    fi
    for p in "${patterns[@]}"; do
        # shellcheck disable=SC2053 # a glob is meant
        [[ $1 == $p || $1 == *"$p"* ]] && return 0
    done
    return 1
}

# Prints those of --shard.  The longest go first, each to the shortest shard.
of_shard() { # NAME...
    local name
    for name; do
        echo "$(limit_of "$name") $name"
    done | LC_ALL=C sort -s -k1,1nr | awk -v k="${shard%/*}" -v n="${shard#*/}" '{
        to = 1
        for (i = 2; i <= n; i++) if (took[i] + 0 < took[to] + 0) to = i
        took[to] += $1
        if (to == k) print $2
    }'
}

# Results count for --resume only with the same sources, committed or not.
journal_name() {
    cd "$QM_SRC" || return
    if [[ -e .git ]]; then
        git -c safe.directory='*' ls-files -zco --exclude-standard
    else
        find src include resource-agents tests -name .cache -prune -o -type f -print0
    fi | LC_ALL=C sort -z | xargs -0 sha1sum 2>/dev/null | sha1sum |
        sed "s/ .*/-all-$all/"
}

# Prints the last result of this test, if it has passed.
passed_before() { # NAME
    awk -v name="$1" '$2 == name { last = $0 } END { print last }' "$JOURNAL" | grep '^ok '
}
