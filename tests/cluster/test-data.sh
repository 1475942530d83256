#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# timeout: 2400
#
# A short form of tests/data/run (doc/internals/data-test.md).
set -euo pipefail
# shellcheck source=tests/lab/checks.sh
. "$(dirname "$0")/../lab/checks.sh"
rounds=(--steps 3 6 --do "qcow2 backup:full snapshot:memory migrate zero backup:incremental
    virsh-revert poweroff half-revert snapshot:disks clone poweroff overwrite-base restore:1")
if wants_all "firmware state" "failover" "more seeds"; then
    rounds=(--steps 25 1 2 3 4 5 "${rounds[@]:3}"
        --do "volume backup:full backup:incremental damage:truncate:vdb.inc* fill unmount:empty
            unmount:replace uncompressed damage:zero:vdb.* damage:empty:*.label dry-run nights
            poweroff nights:2 lose-disk"
        --do "qcow2 backup:full hang backup:incremental audit"
        --do "qcow2 virsh-overlay virsh-snapshot virsh-commit migrate"
        --do "qcow2 snapshot:memory snapshot:memory revert:0 snapshot:memory virsh-overlay
            virsh-commit migrate"
        --do "qcow2 backup:full poweroff snapshot:disks start virtnbdbackup"
        --do "uefi backup:full poweroff snapshot:disks start delete virtnbdbackup"
        --do "volume snapshot:memory delete snapshot:memory migrate delete snapshot:memory
            snapshot:disks revert:0 delete"
        --do "volume snapshot:disks virsh-commit migrate poweroff start"
        --do "volume snapshot:disks delete virsh-overlay migrate virsh-commit move-disk:vda failover"
        --do "raw move-disk:vda virsh-overlay backup:full virsh-commit snapshot:disks
            virtnbdbackup"
        --do "raw move-disk:vda snapshot:disks backup:full delete snapshot:disks virtnbdbackup"
        --do "uefi snapshot snapshot delete:0 revert replace-base delete restore-firmware"
        --do "chain backup:full poweroff virt-xml start backup:incremental failover
            backup:full move-disk:vdb restore:1 virsh-overlay poweroff old-clone")
fi
exec "$(dirname "$0")/../data/run" "${rounds[@]}"
