#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: it needs release 0.2.0
# timeout: 1200
#
# The data test's oracle finds what the recipes of release 0.2.0 got wrong.
set -euo pipefail
here=$(dirname "$0")
declare -A FAULTS=(
    ["qcow2 virsh-overlay poweroff old-clone"]="wrong data"
    ["qcow2 virtnbdbackup virsh-snapshot virsh-revert"]="virsh -q snapshot-revert"
    ["qcow2 virtnbdbackup move-disk:vdb poweroff old-restore"]="wrong data"
    ["qcow2 virtnbdbackup virsh-overlay poweroff old-restore"]="wrong data"
)
rounds=()
for round in "${!FAULTS[@]}"; do rounds+=(--do "$round"); done
QM_DEST=$("$here/old-version" ef9036d)
export QM_DEST
out=$("$here/../data/run" --released "${rounds[@]}") && exit 1
for round in "${!FAULTS[@]}"; do
    grep -F -m1 "FAIL: $round: ${FAULTS[$round]}" <<<"$out" || {
        echo "not found: $round: $out"
        exit 1
    }
done
