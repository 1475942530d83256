#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: cluster/share-outage has the main commands
# timeout: 600
#
# Commands that work on storage end and name the hung file server, whether it has the
# VM's vault, only its disk, or only the command's destination.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/pools.sh
. "$(dirname "$0")/pools.sh"
# shellcheck source=tests/cluster/share-outage.sh
. "$(dirname "$0")/share-outage.sh"

names_server() { # ARGUMENT...
    answers n1 "$HUNG" "$@"
}

shared_cluster_up
vm_create both file -- --memory 96 --fill 4
create_with_disk_only disk
vm_create neither lun -- --memory 96 --fill 4
for vm in both disk neither; do start_impatient "$vm"; done
lab share wedge
await_health disk no-storage

WAITS=10 names_server pool add other "$SHARED/other"
names_server pool recover main
WAITS=10 names_server vault create "$SHARED/new" --xml "$QM_LAB_DIR/both.xml"
names_server vault rebuild both
names_server vault show both
names_server vault edit both --xml "$QM_LAB_DIR/both.xml"
names_server attach neither --xml "$SHARED/disk.xml"
WAITS=30 names_server restore neither "$SHARED/backups" --list
for vm in both disk; do
    names_server snapshot create "$vm" one
    names_server snapshot revert "$vm" one
    names_server snapshot delete "$vm" one
    names_server clone "$vm" copy
    names_server backup "$vm" "$SHARED/backups"
    names_server restore "$vm" "$SHARED/backups" --yes
    names_server resize "$vm" vda 1G
done
for vm in both disk neither; do
    names_server move-disk "$vm" vda "$SHARED/moved.img"
    WAITS=10 names_server vault move "$vm" --vault "$SHARED/new"
done

lab share resume
for vm in both disk neither; do
    vm_same_boot "$vm"
    has_not_failed "$vm"
done
nobody_is_fenced
