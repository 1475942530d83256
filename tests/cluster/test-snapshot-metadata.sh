#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: snapshots and virtnbdbackup, through protect, moves, a failover and unprotect
# timeout: 900
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/tools.sh
. "$(dirname "$0")/tools.sh"

lists() { # NODE snapshot|checkpoint NAME...
    local names
    names=$(on "$1" virsh -q "$2-list" web --name --topological | xargs)
    [[ $names == "${*:3}" ]] || die "$1 lists the $2s '$names', not '${*:3}'"
}

declare -A TICK

snapshot() { # NODE NAME
    on "$1" virsh -q snapshot-create-as web "$2"
    guest_wait_ticks web 2 60 || die "web is silent"
    TICK[$2]="boot=$(guest_boot_id web) n=$(guest_field web n) "
}

times_ticked() { # SNAPSHOT
    grep -ac "${TICK[$1]}" "$QM_LAB_DIR/console/web.log"
}

_ticks_again() { # SNAPSHOT TIMES
    [[ $(times_ticked "$1") -gt $2 ]]
}

# Only for a snapshot in the guest's past: it repeats the tick that followed it.
reverts() { # NODE SNAPSHOT
    local before
    before=$(times_ticked "$2")
    on "$1" virsh -q snapshot-revert web "$2"
    eventually "web was not reverted to $2" _ticks_again "$2" "$before"
    [[ $(on "$1" virsh -q snapshot-current web --name) == "$2" ]] ||
        die "$2 is not the current snapshot"
}

backup() { # LEVEL DIRECTORY
    at web virtnbdbackup -n -d web -l "$1" -o "$SHARED/$2" >"$QM_LAB_DIR/backup.log" 2>&1
}

backup_is_right() { # LEVEL DIRECTORY
    at web virsh -q suspend web
    backup "$1" "$2" || die "no $1 backup: $(<"$QM_LAB_DIR/backup.log")"
    rm -rf "$QM_LAB_DIR/shared/restored"
    at web virtnbdrestore -n -i "$SHARED/$2" -o "$SHARED/restored" >/dev/null 2>&1
    qemu-img compare -U "$QM_LAB_DIR"/shared/{,restored/}web.qcow2 ||
        die "the $1 backup is not the disk"
    at web virsh -q resume web
}

has_no_checkpoint() {
    local names
    names=$(at web virsh -q checkpoint-list web --name) && [[ -z $names ]]
}

# QEMU reverts no image that has bitmaps.
delete_checkpoints() { # NODE
    on "$1" virsh -q checkpoint-delete web virtnbdbackup.0 --children
}

no_failures() {
    cluster_idle
    is_false prints 'Failed Resource' on "$(any_node)" crm_mon -1f ||
        die "Pacemaker has seen a failure"
}

protect_and_move() {
    say "--- protect keeps a snapshot, and a move keeps it, too"
    on n1 virsh -q start web
    guest_wait_ticks web 5 60 || die "web does not tick"
    VM_BOOT[web]=$(guest_boot_id web)
    snapshot n1 plain
    protect n1 web
    lists n1 snapshot plain
    snapshot n1 protected
    move_away web
    lists "$(vm_node web)" snapshot plain protected
    reverts "$(vm_node web)" protected
    reverts "$(vm_node web)" plain
    at web virsh -q snapshot-delete web plain
    no_failures
}

backups() {
    say "--- an incremental backup after a move"
    backup full first || die "no full backup: $(<"$QM_LAB_DIR/backup.log")"
    move_away web
    lists "$(vm_node web)" snapshot protected
    backup_is_right inc first
    move_away web
    say "--- after a failover"
    fail_over web
    guest_wait_boot web "${VM_BOOT[web]}" 90 || die "web has not booted"
    prints 'next backup must be a full one.*removed: 2' at web quickmig history web ||
        die "broken bitmaps are not reported"
    is_refused backup inc first || die "an increment of unknown changes"
    eventually "checkpoints without bitmaps stay" has_no_checkpoint
    backup_is_right full second
    backup_is_right inc second
    delete_checkpoints "$(vm_node web)"
    reverts "$(vm_node web)" protected
    lab start "$LEFT"
    no_failures
}

stopped_revert() {
    say "--- a revert of a stopped VM's image discards its saved memory"
    at web virsh -q snapshot-create-as web second
    on n1 quickmig stop web
    qemu-img snapshot -a protected "$QM_LAB_DIR/shared/web.qcow2"
    qemu-img snapshot -d second "$QM_LAB_DIR/shared/web.qcow2"
    prints 'booted without its saved memory' on n1 quickmig start web ||
        die "old memory was resumed"
    lists "$(vm_node web)" snapshot protected
    prints 'snapshot second is no longer' on n1 quickmig history web ||
        die "the lost snapshot is not reported"
    guest_wait_ticks web 5 60 || die "web does not tick"
}

unprotect_and_protect() {
    local node
    say "--- unprotect and protect keep both lists"
    node=$(vm_node web)
    backup full third || die "no full backup: $(<"$QM_LAB_DIR/backup.log")"
    on "$node" quickmig unprotect web
    lists "$node" snapshot protected
    lists "$node" checkpoint virtnbdbackup.0
    on "$node" virsh -q shutdown web --mode acpi
    eventually "web does not shut down" vm_is_gone web
    on "$node" quickmig protect web --vault "$SHARED/web-vault" --force
    lists "$(vm_node web)" checkpoint virtnbdbackup.0
    guest_wait_ticks web 5 60 || die "web does not tick"
    backup_is_right inc third
    node=$(vm_node web)
    on "$node" quickmig unprotect web --restart
    delete_checkpoints "$node"
    reverts "$node" protected
}

cluster_up 3
qcow2_define n1 web --live-safe --memory 96 --fill 4
protect_and_move
backups
stopped_revert
unprotect_and_protect
say "ok"
