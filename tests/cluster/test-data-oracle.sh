#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: it needs releases 0.2.0 and 0.3.0
# timeout: 1200
#
# The data test's oracle finds what the recipes of release 0.2.0, and the backups of
# release 0.3.0, got wrong.
set -euo pipefail
here=$(dirname "$0")

finds() { # RELEASE [OPTION]
    local rounds=() round dest out
    for round in "${!FAULTS[@]}"; do rounds+=(--do "$round"); done
    dest=$("$here/old-version" "$1")
    out=$(QM_DEST=$dest "$here/../data/run" "${@:2}" "${rounds[@]}") && exit 1
    for round in "${!FAULTS[@]}"; do
        grep -F -m1 "FAIL: $round: ${FAULTS[$round]}" <<<"$out" || {
            echo "not found: $round: $out"
            exit 1
        }
    done
}

declare -A FAULTS=(
    ["qcow2 virsh-overlay poweroff old-clone"]="wrong data"
    ["qcow2 virtnbdbackup virsh-snapshot virsh-revert"]="virsh -q snapshot-revert"
    ["qcow2 virtnbdbackup move-disk:vdb poweroff old-restore"]="wrong data"
    ["qcow2 virtnbdbackup virsh-overlay poweroff old-restore"]="wrong data"
)
finds ef9036d --released

FAULTS=(
    ["qcow2 backup:full unmount:empty"]="a backup without a destination"
    ["qcow2 backup:full backup:incremental poweroff nights:3"]="equal copies displace the history"
    ["qcow2 backup:full backup:incremental damage:truncate:vdb.inc*"]="a good backup cannot be"
    ["qcow2 backup:full backup:incremental uncompressed damage:zero:vdb.*"]="wrong data"
)
finds de9b3152
