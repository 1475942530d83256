#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: backups, restores and clones on Ceph, LUNs and block devices
# timeout: 2400
#
# tests/data/run for disks that are not files.  Arguments: the kinds.
set -euo pipefail
declare -A ROUNDS=(
    [ceph]="backup:full snapshot zero migrate backup:incremental clone stop backup:incremental
        start backup:incremental poweroff rbd-rollback backup:incremental audit start revert
        backup:full delete half-restore rbd-remove"
    [lun]="backup:full clone stop backup:full start restore:1 half-restore clone audit"
    [block]="backup:full clone poweroff backup:full start restore-firmware audit"
)
[[ $# -gt 0 ]] || set -- ceph lun block
for kind; do
    "$(dirname "$0")/../data/run" --do "$kind ${ROUNDS[$kind]}" --kind "$kind" --steps 12 1
done
