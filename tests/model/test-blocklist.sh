#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: it checks only the model, and cluster/ceph the code
#
# blocklist.pml has no error, and has one without each of its steps.
set -euo pipefail
model=$(cd "$(dirname "$0")" && pwd)/blocklist.pml
command -v spin >/dev/null || { echo "SKIP: no spin" && exit 77; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

search() { # WITHOUT
    spin "-DWITHOUT=$1" -a "$model"
    gcc -O0 -w -DSAFETY -o pan pan.c
    ./pan -n -w20 >log || :
}

search 0
grep 'errors: 0$' log || { cat log && exit 1; }
[[ $(<log) != *"too small"* ]]
echo "shown: blocklist model: $(awk '/states, stored/ { print $1 }' log) states"
for step in BLOCKLIST RIGHT COMPARE PAUSE; do
    search "$step"
    echo -n "without $step: "
    grep '^pan:1: assertion violated' log
done
