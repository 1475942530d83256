# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# For the tests of models that are one file, NAME.pml; sourced.
#
#   holds NAME [-DOPTION...]   it has no error
#   needs NAME STEP...         it has one without each of these steps
set -euo pipefail
models=$(cd "$(dirname "$0")" && pwd)
command -v spin >/dev/null || { echo "SKIP: no spin" && exit 77; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

search() { # NAME OPTION...
    spin "${@:2}" -a "$models/$1.pml"
    gcc -O0 -w -DSAFETY -o pan pan.c
    ./pan -n -w20 >log || :
}

holds() {
    search "$@" -DWITHOUT=0
    grep 'errors: 0$' log || { cat log && exit 1; }
    [[ $(<log) != *"too small"* ]]
    echo "shown: $1 model: $(awk '/states, stored/ { print $1 }' log) states"
}

needs() {
    local step
    for step in "${@:2}"; do
        search "$1" "-DWITHOUT=$step"
        echo -n "without $step: "
        grep '^pan:1: assertion violated' log
    done
}
