#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# What a disk's fingerprint adds to a stop and to a start, by type and size of the
# disk.  The times are those in the agent's log.
#
#   fingerprint.sh [ROUNDS]      prints a table
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../cluster/lib.sh"
ROUNDS=${1:-5}

median_ms() { # VM stored|verified
    sed -n "s/.* $1: .*fingerprint: $2 in \([0-9]*\) ms.*/\1/p" \
        "$QM_LAB_DIR/nodes/n1/log/quickmig/quickmig.log" | sort -n |
        awk -v rounds="$ROUNDS" '{ ms[NR] = $1 }
            END { if (NR < rounds) exit 1; print ms[int((NR + 1) / 2)] }' ||
        die "the fingerprint of $1 was not $2 in every round"
}

measure() { # lun|file SIZE
    local vm=$1-${2,,} i
    DISK_SIZE=$2 vm_create "$vm" "$1" --
    vm_start "$vm"
    for ((i = 0; i < ROUNDS; i++)); do
        on n1 quickmig stop "$vm"
        on n1 quickmig start "$vm"
    done
    on n1 quickmig poweroff "$vm"
    TABLE+="| $1 | $2 | $(median_ms "$vm" stored) ms | "
    TABLE+="$(median_ms "$vm" verified) ms |"$'\n'
}

lab_requires
cluster_up 1
TABLE=$'| disk | size | stop | start |\n|---|---|---|---|\n'
for kind in file lun; do
    for size in 1G 4T; do measure $kind $size >&2; done
done
printf %s "$TABLE"
