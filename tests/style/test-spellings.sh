#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# quick
#
# The scenarios in spellings.sim run every command of the command table twice in a
# row, and give each VM and NODE that it takes in another spelling.
set -euo pipefail
cd "$(dirname "$0")/../.."
TABLE=src/cli/command-table.c SCENARIOS=tests/sim/scenarios/spellings.sim
declare -A UNSIMULATED=(
    [import]="it needs virt-v2v"
    [send]="it needs hosts without a cluster"
    [snapshot create]="it needs libvirt's snapshots"
)
runs=$(grep -vE '^( |#|$)' $SCENARIOS | sed 's/^n1: quickmig //')
repeated=$(uniq -d <<<"$runs")
code=0 checked=0

expect() { # LINES REGEX WHAT
    grep -qE "$2" <<<"$1" && return
    echo "FAIL: $SCENARIOS does not run quickmig $3"
    code=1
}

# One line for each row of the table.
while IFS='"' read -r _ command _ usage rest; do
    checked=$((checked + 1))
    [[ -z ${UNSIMULATED[$command]:-} ]] || continue
    expect "$repeated" "^$command( |\$)" "$command twice in a row"
    [[ $usage != *VM* ]] ||
        expect "$runs" "^$command 1db( |\$)" "$command with the domain name 1db"
    [[ $usage != *NODE* ]] ||
        expect "$runs" "^$command ([^-][^ ]* )*N[0-9]" "$command with a node in upper case"
    while [[ $rest =~ \(\"([a-z-]+)\",\ [a-z_.]+,\ \"NODE\"(.*) ]]; do
        rest=${BASH_REMATCH[2]}
        expect "$runs" "^$command .*--${BASH_REMATCH[1]} N[0-9]" \
            "$command --${BASH_REMATCH[1]} with a node in upper case"
    done
done < <(tr -s ' \n' ' ' <$TABLE | sed -E 's/\{"[a-z -]+", "/\n&/g; s/$/\n/' | tail -n +2)
[[ $checked -eq $(grep -c '\.handler = ' $TABLE) ]] || {
    echo "FAIL: cannot read the command table"
    exit 1
}
exit $code
