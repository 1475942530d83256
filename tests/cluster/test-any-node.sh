#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: commands for a VM that runs on another node
# timeout: 600
#
# Each command runs on a node that does not have the VM.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/tools.sh
. "$(dirname "$0")/tools.sh"

elsewhere() { # COMMAND...
    on "$(other_node web)" "$@"
}

shows() { # JQ-CONDITION
    elsewhere quickmig show web --json | jq -e "$1" >/dev/null ||
        die "not $1: $(elsewhere quickmig show web --json)"
}

edits() {
    say "--- edit"
    elsewhere env EDITOR="sed -i 's,</uuid>,&<title>far</title>,'" quickmig edit web
    stored web '<title>far' || die "the edit is not stored"
    refuses 4 'UUID cannot be changed' elsewhere env \
        EDITOR="sed -i 's,<uuid>........,<uuid>00000000,'" quickmig edit web
    [[ $(elsewhere quickmig uri web) == "qemu+ssh://$(vm_node web)/system" &&
        $(at web quickmig uri web) == qemu:///system ]] || die "wrong URI"
    on n1 mkdir "$SHARED/other-vault"
    elsewhere quickmig vault move web --vault "$SHARED/other-vault"
    [[ $(vm_record web vault) == "$SHARED/other-vault" ]] || die "the vault has not moved"
    prints 'is intact' elsewhere quickmig vault rebuild web || die "no rebuild"
}

disks() {
    say "--- attach, resize and detach"
    elsewhere quickmig attach web --disk "$SHARED/more.qcow2" --size 8M
    refuses 4 'File exists' elsewhere quickmig attach web --disk "$SHARED/other-vault" --size 8M
    elsewhere quickmig resize web vdb 20M
    elsewhere quickmig resize web vdb +4M
    refuses 4 'larger SIZE' elsewhere quickmig resize web vdb 16M
    elsewhere quickmig attach web --disk "$(lab lun create web-lun 16M)"
    shows '[.disks[].size] == [67108864, 25165824, 16777216] and .memory_used > 0'
}

console_shows() { # PATTERN
    grep -aq -- "$1" "$QM_LAB_DIR/console.out"
}

console() {
    local client to
    say "--- the console follows a move"
    mkfifo "$QM_LAB_DIR/console.in"
    to=$(other_node web)
    on "$to" quickmig console web <"$QM_LAB_DIR/console.in" >"$QM_LAB_DIR/console.out" 2>&1 &
    client=$!
    exec 7>"$QM_LAB_DIR/console.in"
    eventually "the console shows nothing" console_shows TICK
    echo before-the-move >&7
    eventually "the guest does not echo" console_shows before-the-move
    move_away web
    eventually "the console does not reconnect" console_shows "Connected to web on $to"
    echo after-the-move >&7
    eventually "the guest does not echo" console_shows after-the-move
    printf '\035' >&7
    wait "$client" || die "the console failed: $(tail -3 "$QM_LAB_DIR/console.out")"
    exec 7>&-
}

policy() {
    local home
    say "--- priority, home node, keep apart"
    home=$(other_node web)
    elsewhere quickmig set web --priority 7 --home "$home"
    vm_wait_node web "$home"
    qcow2_define "$home" db --live-safe --memory 96
    protect "$home" db
    elsewhere quickmig set db --home "$home"
    vm_wait_node db "$home"
    elsewhere quickmig set db --apart web
    cluster_idle
    [[ $(vm_node web) != "$(vm_node db)" ]] || die "they are not apart"
    shows ".priority == 7 and .home == \"$home\" and .apart == [\"db\"]"
    elsewhere quickmig set web --priority '' --home ''
    shows '.priority == 0 and .home == null'
    refuses 3 'no node n9' elsewhere quickmig set web --home n9
}

saved() {
    say "--- a saved VM can be edited, but keeps its disks"
    on n1 quickmig set web stop_action=save
    on n1 quickmig stop web
    on n1 env EDITOR="sed -i s,10.78.0.254,10.77.0.253," quickmig edit web # another portal
    refuses 4 'is SAVED' on n1 env EDITOR="sed -i s,more.qcow2,other.qcow2," quickmig edit web
    refuses 4 'is SAVED' on n1 quickmig release web
    on n1 quickmig start web
    guest_wait_ticks web 3 60 || die "web does not tick"
    [[ $(guest_boot_id web) == "$BOOT" ]] || die "web was rebooted"
    at web quickmig status web --json | jq -e '.vms[0].gates[0].path == "10.77.0.253:3260"'
    elsewhere quickmig detach web vdc
}

unprotect() {
    local node
    say "--- unprotect leaves it on its node"
    node=$(vm_node web)
    prints "by libvirt again, on $node, and runs" elsewhere quickmig unprotect web ||
        die "not unprotected"
    is_false prints 'quickmig-apart' on n1 cibadmin -Q || die "a constraint is left"
}

remove() {
    say "--- remove"
    refuses 4 'confirm it' on n1 quickmig remove db
    prints "$SHARED/db.qcow2" on "$(other_node db)" quickmig remove db --yes ||
        die "its disk is not listed"
    is_false prints '"db"' on n1 cibadmin --query --scope configuration || die "db is left"
    [[ ! -e $QM_LAB_DIR/shared/db-vault && -e $QM_LAB_DIR/shared/db.qcow2 ]] ||
        die "its vault is left, or its disk is gone"
    vm_is_gone db || die "db still runs"
}

cluster_up 3
qcow2_define n1 web --live-safe --memory 96
ports=$(printf "<controller type='pci' index='%d' model='pcie-root-port'/>" {1..8})
sed -i -e "s|<serial type='file'><source path=\('[^']*'\)|<serial type='pty'><log file=\1|" \
    -e "s|</devices>|$ports&|" "$QM_LAB_DIR/web.xml"
on n1 virsh -q define "$QM_LAB_DIR/web.xml"
on n1 virsh -q start web
protect n1 web
guest_wait_ticks web 3 60 || die "web does not tick"
BOOT=$(guest_boot_id web)
edits
disks
console
policy
saved
unprotect
remove
say "ok"
