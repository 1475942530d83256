#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: several moves, and restarts of both nodes
# timeout: 500
#
# Two nodes, and no storage that both have: a file system that Pacemaker mounts on
# one node at a time, with the VM's disk and its vault.  Protected as it runs,
# planned, moved, drained, each from the node that does not have the vault, too:
# same boot, memory and disk whole.  A node dies; both lose power; the VM leaves the
# cluster.  Below the mount points lies an old vault of the VM all the time: nobody
# takes it for the VM's, and nobody writes to it.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

DIR=/var/lib/vm # each node has a /var of its own

# Only the node that has the file system can read it.
vm_disk_ok() {
    on "$(vm_node "$1")" "$QM_SRC/tests/lab/disklog" "$DIR/$1.img" \
        --min-seq "${2:-1}" >/dev/null || die "disk log of $1 is broken"
}

other_of() {
    [[ $1 == n1 ]] && echo n2 || echo n1
}

# ends CODE NODE COMMAND...
ends() {
    local code=0 want=$1 node=$2
    shift 2
    OUT=$(on "$node" "$@" 2>&1 </dev/null) || code=$?
    [[ $code -eq $want ]] || die "$* on $node ended with $code, not $want: $OUT"
}

says() {
    grep -q -- "$1" <<<"$OUT" || die "no \"$1\": $OUT"
}

pair() { # ID NAME VALUE
    echo "<nvpair id='$1-$2' name='$2' value='$3'/>"
}

# What lies in the mount points themselves, mounted or not: the nodes' /var.
below() {
    find "$QM_LAB_DIR"/nodes/*/var/upper/lib/vm -type f -exec cksum {} + | sort
}

old_vaults() {
    local n
    lab vm-xml vm1 --disk-file "$DIR/vm1.img" --live-safe \
        --ip 10.77.0.101 >"$QM_LAB_DIR/vm1.xml"
    for n in $NODES; do
        on "$n" mkdir -p "$DIR/vault"
        on "$n" quickmig vault create "$DIR/vault" --xml "$QM_LAB_DIR/vm1.xml" \
            >/dev/null 2>&1 || die "no old vault on $n"
    done
    BELOW=$(below)
    [[ $(grep -c record <<<"$BELOW") == 4 ]] || die "old vaults: $BELOW"
}

file_system() {
    truncate -s 1G "$QM_LAB_DIR/shared/vm.fs"
    mkfs.ext4 -q -E lazy_itable_init=1 "$QM_LAB_DIR/shared/vm.fs"
    configure "<primitive id='fs_vm' class='ocf' provider='heartbeat'
        type='Filesystem'><instance_attributes id='fs_vm-i'>
        $(pair fs_vm device "$SHARED/vm.fs") $(pair fs_vm directory "$DIR")
        $(pair fs_vm fstype ext4) $(pair fs_vm options loop)
        </instance_attributes><operations>
        <op id='fs_vm-m' name='monitor' interval='20s' timeout='60s'/>
        <op id='fs_vm-s' name='start' interval='0' timeout='60s'/>
        <op id='fs_vm-t' name='stop' interval='0' timeout='60s'/>
        </operations></primitive>"
    cluster_idle
    HERE=$(vm_node fs_vm)
    on "$HERE" mountpoint -q "$DIR" || die "$DIR is not mounted on $HERE"
}

plain_libvirt() {
    VM_VAULT[vm1]=$DIR/vault
    on "$HERE" mkdir -m 700 "$DIR/vault"
    on "$HERE" install -m 666 /dev/null "$DIR/vm1.img"
    on "$HERE" truncate -s 64M "$DIR/vm1.img"
    on "$HERE" virsh -q define "$QM_LAB_DIR/vm1.xml" >/dev/null
    on "$HERE" virsh -q start vm1 >/dev/null || die "virsh start"
    guest_wait_ticks vm1 5 60 || die "vm1 does not tick"
}

protect_it() {
    local there
    there=$(other_of "$HERE")
    ends 4 "$there" quickmig protect vm1 --xml "$QM_LAB_DIR/vm1.xml" \
        --vault "$DIR/vault"
    says "which $HERE has now (resource fs_vm)"
    vm_remember vm1
    ends 0 "$HERE" quickmig protect vm1 --vault "$DIR/vault"
    says "vm1 is protected; it runs on $HERE"
    vm_same_boot vm1
    ends 0 "$there" quickmig status --wide
    says "AWAY  *$HERE"
    cluster_idle
    [[ $(vm_node vm1) == "$HERE" ]] || die "it was moved"
    say "protected in the same boot"
}

planned() {
    local there
    there=$(other_of "$HERE")
    lab_wait_until 60 on "$HERE" quickmig plan vm1 "$there" || :
    ends 0 "$there" quickmig hosts vm1
    ends 0 "$there" quickmig plan vm1 "$there"
    says "ok  *pacemaker  *no live migration"
    says "pause: .* save .*, fs_vm [0-9.]* m*s, restore"
    say "$(grep pause: <<<"$OUT")"
}

# move FROM-WHERE
move() {
    local there
    there=$(other_of "$HERE")
    vm_remember vm1
    ends 0 "$1" quickmig move vm1 "$there"
    says "vm1 runs on $there"
    say "$(tail -n 1 <<<"$OUT")"
    vm_wait_node vm1 "$there"
    vm_same_boot vm1
    [[ $(on n1 cibadmin --query) != *cli-prefer* ]] || die "a constraint is left"
    HERE=$there
}

drained() {
    local from=$HERE
    vm_remember vm1
    ends 0 "$from" quickmig drain "$from" --yes
    says "safe to switch it off"
    HERE=$(other_of "$from")
    vm_wait_node vm1 "$HERE"
    ends 0 "$from" quickmig undrain "$from"
    HERE=$from
    vm_wait_node vm1 "$HERE"
    vm_same_boot vm1
    say "drained, and brought back with its storage"
}

# Somebody forgot the constraints.
not_mounted() {
    local there code=0
    there=$(other_of "$HERE")
    if agent "$there" vm1 start 2>"$QM_LAB_DIR/start.err"; then
        die "it starts without its file system"
    fi
    grep -q "exit-reason:$DIR is not mounted here.*resource fs_vm" \
        "$QM_LAB_DIR/start.err" || die "$(<"$QM_LAB_DIR/start.err")"
    agent "$there" vm1 monitor || code=$?
    [[ $code -eq 7 ]] || die "a probe without its file system: $code"
    agent "$there" vm1 stop || die "a stop without its file system"
    [[ $(vm_copies vm1) == 1 ]] || die "$(vm_copies vm1) copies"
    say "it does not start without its file system"
}

# The guest still has its disk, the agent no vault: what lies in the mount point says
# that the VM is off.
file_system_goes_first() {
    vm_remember vm1
    on n1 crm_attribute -n maintenance-mode -v true
    cluster_idle
    on "$HERE" umount -l "$DIR"
    agent "$HERE" vm1 monitor || die "it runs, and a monitor says no"
    agent "$HERE" vm1 stop || die "a stop that has lost its file system"
    vm_is_gone vm1 || die "it still runs"
    on n1 crm_attribute -n maintenance-mode -D
    on n1 crm_resource --refresh >/dev/null 2>&1
    cluster_idle
    vm_other_boot vm1
    HERE=$(vm_node vm1)
    say "stopped without its file system, and booted with it"
}

node_dies() {
    local dead=$HERE
    vm_remember vm1
    lab kill "$dead"
    HERE=$(other_of "$dead")
    vm_wait_node vm1 "$HERE" 120
    vm_other_boot vm1
    say "$dead died: booted on $HERE"
    lab_wait_until 90 both_are_there || die "$dead does not come back"
    cluster_idle
}

both_are_there() {
    [[ $(on "$HERE" crm_mon -1 2>/dev/null | grep -c 'Online:.*n1.*n2') == 1 ]]
}

power_cut() {
    local n
    for n in $NODES; do lab kill "$n"; done
    for n in $NODES; do lab start "$n" --no-wait & done
    wait
    lab_wait_until 120 both_are_there || die "the cluster does not come back"
    cluster_idle
}

# Its memory was saved before; it is on the disk that moves.
both_off() {
    vm_remember vm1
    on "$HERE" quickmig stop vm1
    cluster_idle
    vm_is_gone vm1 || die "it still runs"
    power_cut
    vm_start vm1
    vm_same_boot vm1
    say "both without power: it goes on"
}

both_off_running() {
    vm_remember vm1
    power_cut
    vm_other_boot vm1
    HERE=$(vm_node vm1)
    say "both without power while it ran: booted"
}

# Pacemaker may still move what the VM needs, and would not stop it first.
unprotected() {
    vm_remember vm1
    ends 0 "$HERE" quickmig unprotect vm1
    says "disks of vm1 are on the file system $DIR.*resource fs_vm"
    [[ $(on n1 cibadmin --query --scope constraints) != *vm1* ]] ||
        die "constraints are left"
    guest_wait_ticks vm1 3 60 || die "vm1 is silent"
    [[ $(guest_boot_id vm1) == "${VM_BOOT[vm1]}" ]] || die "it was rebooted"
    on "$HERE" virsh -q list --name | grep -x vm1 >/dev/null ||
        die "libvirt does not run it"
    say "libvirt's again, with a warning"
}

LAB_UP_OPTIONS=(--auto-reboot)
cluster_up 2
old_vaults
file_system
plain_libvirt
protect_it
planned
move "$HERE"
move "$(other_of "$HERE")"
drained
not_mounted
file_system_goes_first
node_dies
both_off
both_off_running
unprotected
[[ $(below) == "$BELOW" ]] || die "below the mount points: $(below)"
say "ok"
