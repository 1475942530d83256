#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: cluster/faults-local and -storage have troubles of each kind
# timeout: 600
#
# A stop that meets trouble ends within its time and leaves nothing that runs:
# storage that goes away in the middle of the save, a QEMU that hangs, a guest
# that shuts down by itself just then, an XML that cannot be read, a domain that
# libvirt has forgotten.  Storage that comes back costs no memory: not in the
# middle of a save, nor a gate that dies then, and a start and a probe wait for
# it.  Memory that is older than the disk is never used.  A monitor outlives a
# restart of libvirtd and storage that is away.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

log_lines() { # REGEX
    grep -Ec "$1" "$QM_LAB_DIR/nodes/n1/log/quickmig/quickmig.log" || true
}

has_logged() { # REGEX COUNT
    [[ $(log_lines "$1") -gt $2 ]]
}

start_vm() { # NODE [VM]
    local vm=${2:-vm1}
    agent "$1" "$vm" start 2>"$QM_LAB_DIR/out" ||
        die "start of $vm on $1: $(<"$QM_LAB_DIR/out")"
    guest_wait_ticks "$vm" 5 60 || die "$vm does not tick"
}

# Within 60 s, whatever happens.
stopped() {
    local began
    began=$(now_wall_ms)
    agent n1 vm1 stop 2>"$QM_LAB_DIR/out" ||
        die "stop: $(<"$QM_LAB_DIR/out")"
    say "stop took $(($(now_wall_ms) - began)) ms"
    [[ $(($(now_wall_ms) - began)) -lt $(patient 60000) ]] || die "stop took too long"
    is_gone || die "there is a domain or a gate left"
}

is_gone() { # [VM]
    vm_is_gone "${1:-vm1}" && [[ -z $(on n1 pgrep quickmig-gate) ]]
}

qemu_of_vm1() {
    on n1 pgrep -f 'qemu-system.*guest=vm1,'
}

record() { # FIELD [VM]
    on n2 quickmig status --json --vault "${VM_VAULT[${2:-vm1}]}" |
        jq -r ".vms[0].$1"
}

storage_goes_away() {
    local began stop saves
    say "--- storage goes away in the middle of the save"
    start_vm n1
    VM_BOOT[vm1]=$(guest_boot_id vm1)
    saves=$(log_lines 'suspend: guest paused')
    lab limit n1 20mbit storage
    began=$(now_wall_ms)
    agent n1 vm1 stop 2>"$QM_LAB_DIR/out" &
    stop=$!
    lab_wait_until 20 has_logged 'suspend: guest paused' "$saves" ||
        die "no save"
    lab cut n1 storage
    wait "$stop" || die "stop: $(<"$QM_LAB_DIR/out")"
    say "stop took $(($(now_wall_ms) - began)) ms"
    [[ $(($(now_wall_ms) - began)) -lt $(patient 60000) ]] || die "stop took too long"
    is_gone || die "there is a domain or a gate left"
    grep -q 'the next stop or start recovers it' "$QM_LAB_DIR/out" ||
        die "it does not say what to do: $(<"$QM_LAB_DIR/out")"
    [[ $(record state) == SAVING ]] || die "the record is $(record state)"
    lab limit n1 none storage
    lab heal n1 storage
    # Its word that it has released the VM is enough for another node.
    start_vm n2
    guest_wait_boot vm1 "${VM_BOOT[vm1]}" 60 || die "no cold boot on n2"
    agent n2 vm1 stop 2>/dev/null || die "stop on n2"
}

# In the middle of its save: what comes after "suspended" waits for the disk.
saving() { # [VM]
    local saves vm=${1:-vm1}
    start_vm n1 "$vm"
    vm_remember "$vm"
    saves=$(log_lines 'suspend: guest paused')
    lab limit n1 20mbit storage
    agent n1 "$vm" stop OCF_RESKEY_CRM_meta_timeout=300000 \
        2>"$QM_LAB_DIR/out" &
    STOP=$!
    lab_wait_until 30 has_logged 'suspend: guest paused' "$saves" ||
        die "no save"
}

saved_all_the_same() { # [VM]
    lab limit n1 none storage
    wait "$STOP" || die "stop: $(<"$QM_LAB_DIR/out")"
    is_gone "$@" || die "there is a domain or a gate left"
    [[ $(record state "$@") == SAVED ]] ||
        die "the record is $(record state "$@"): $(<"$QM_LAB_DIR/out")"
}

# The target is killed, and refuses until it is started again; then its LUNs
# come up one after the other, and for a while it knows no such target.
target_is_restarted() {
    local start portal=10.78.0.254:3260
    say "--- the target is restarted in the middle of the save, and of a start"
    saving
    lab target kill
    lab_wait_until 30 grep -q 'cannot connect to iSCSI portal\|lost' \
        "$QM_LAB_DIR/out" || die "the stop does not notice"
    sleep 3 # how long it is away
    lab target start
    saved_all_the_same
    lab target kill
    lab exec sw setsid -f tgtd -f --iscsi portal=$portal >/dev/null 2>&1
    lab_wait_until 10 lab exec sw tgtadm --lld iscsi --op new --mode target \
        --tid 1 --targetname iqn.2026-11.org.quickmig.lab:first ||
        die "no target"
    agent n1 vm1 start OCF_RESKEY_CRM_meta_timeout=180000 \
        2>"$QM_LAB_DIR/out" &
    start=$!
    lab_wait_until 30 grep -q 'there is no iSCSI target' "$QM_LAB_DIR/out" ||
        die "the start does not say what it waits for"
    sleep 12 # how long it is configured
    lab target restart
    wait "$start" || die "start: $(<"$QM_LAB_DIR/out")"
    vm_same_boot vm1
    agent n1 vm1 stop OCF_RESKEY_stop_action=poweroff 2>/dev/null || die "stop"
}

# A probe that fails would have Pacemaker stop the VM where it runs; and the
# whole cluster waits for its answer.
target_is_away_for_probe() {
    local code=0
    say "--- another node looks for the VM while the target is away"
    start_vm n1
    vm_remember vm1
    lab target kill
    agent n2 vm1 monitor 2>"$QM_LAB_DIR/out" || code=$?
    [[ $code == 7 ]] || die "the probe says $code: $(<"$QM_LAB_DIR/out")"
    lab target start
    vm_same_boot vm1
    agent n1 vm1 stop OCF_RESKEY_stop_action=poweroff 2>/dev/null || die "stop"
}

gate_dies_in_save() {
    say "--- the gate dies in the middle of the save"
    saving
    on n1 pkill -KILL -x quickmig-gate
    saved_all_the_same
    start_vm n1
    vm_same_boot vm1
    agent n1 vm1 stop OCF_RESKEY_stop_action=poweroff 2>/dev/null || die "stop"
}

# Nobody is told how long to wait for an address that never worked.
wrong_address() {
    local began code=0
    say "--- a typing error in the vault's address"
    began=$(now_wall_ms)
    agent n1 vm1 start OCF_RESKEY_CRM_meta_timeout=180000 \
        OCF_RESKEY_vault="${VM_VAULT[vm1]/vm1-vault/vm1-vualt}" \
        2>"$QM_LAB_DIR/out" || code=$?
    [[ $code == 1 ]] || die "start says $code"
    grep -q 'ocf-exit-reason:.*there is no iSCSI target' "$QM_LAB_DIR/out" ||
        die "it does not say what is wrong: $(<"$QM_LAB_DIR/out")"
    [[ $(($(now_wall_ms) - began)) -lt $(patient 15000) ]] ||
        die "it took too long"
}

# A save that was cut off between its last chunk and its commit: whoever resumed
# that guest since let it write to a disk that has no gate.
image_without_commit() {
    local file
    say "--- an image that was not committed, and a disk without a gate"
    agent n1 vm3 start 2>/dev/null || die "start of vm3"
    guest_wait_ticks vm3 5 60 || die "vm3 does not tick"
    vm_remember vm3
    agent n1 vm3 stop 2>/dev/null || die "stop of vm3"
    for file in "$QM_LAB_DIR"/shared/vm3/record.*; do
        "$QM_BUILD/tests/functional/vault-poke" "$file" 0 64 4 2 # SAVING
    done
    agent n1 vm3 start 2>/dev/null || die "start of vm3"
    guest_wait_boot vm3 "${VM_BOOT[vm3]}" 60 || die "its old memory was used"
    agent n1 vm3 stop OCF_RESKEY_stop_action=poweroff 2>/dev/null ||
        die "stop of vm3"
}

# What vm4 writes nobody holds back, but its state is saved slowly.
create_vm4() {
    local disk
    read -ra disk <<<"$(vm_disk_create vm4 file)"
    lab vm-xml vm4 "${disk[@]}" --ip 10.77.0.104 >"$QM_LAB_DIR/vm4.xml"
    vm_vault_create vm4 lun
}

libvirtd_restarts_in_save() {
    say "--- libvirtd is restarted in the middle of a save, disk without a gate"
    saving vm4
    lab libvirtd n1 kill
    lab libvirtd n1 start
    saved_all_the_same vm4
    start_vm n1 vm4
    vm_same_boot vm4
    agent n1 vm4 stop OCF_RESKEY_stop_action=poweroff 2>/dev/null || die "stop"
}

job_is_over() { # VM
    grep -q 'Job type: *None' <<<"$(on n1 virsh domjobinfo "$1")"
}

has_written_since() { # VM SEQUENCE
    [[ $(guest_synced "$1") -gt $2 ]]
}

# All of its memory is on its way to the vault when somebody resumes it: that
# state must not be used any more, and it is saved again.
guest_is_resumed_in_save() {
    local pid seq
    say "--- a guest is resumed just before its save ends, disk without a gate"
    saving vm4
    lab_wait_until 90 job_is_over vm4 || die "the save does not end"
    pid=$(on n1 pgrep -x VirtualMachine) || die "the stop has ended"
    on n1 kill -STOP "$pid"
    seq=$(guest_synced vm4)
    on n1 virsh -q resume vm4 || die "resume"
    lab_wait_until 20 has_written_since vm4 "$seq" || die "vm4 is silent"
    VM_SEQ[vm4]=$(guest_synced vm4)
    on n1 kill -CONT "$pid"
    lab limit n1 none storage
    saved_all_the_same vm4
    grep -q 'the guest still runs.*trying again' "$QM_LAB_DIR/out" ||
        die "it is not noticed: $(<"$QM_LAB_DIR/out")"
    start_vm n1 vm4
    vm_same_boot vm4
    agent n1 vm4 stop OCF_RESKEY_stop_action=poweroff 2>/dev/null || die "stop"
}

# As after a downgrade, or when /run was full.
libvirt_forgets() {
    local pid code=0
    say "--- libvirt forgets the domain"
    start_vm n1
    pid=$(qemu_of_vm1)
    lab libvirtd n1 kill
    on n1 sh -c 'echo damaged >/run/libvirt/qemu/vm1.xml'
    lab libvirtd n1 start
    # Its working copy remains, as a domain that is shut off.
    [[ $(on n1 virsh -q list --inactive --name) == vm1 ]] || die "libvirt still runs it"
    agent n1 vm1 monitor OCF_RESKEY_CRM_meta_interval=10000 \
        2>"$QM_LAB_DIR/out" || code=$?
    [[ $code == 0 ]] || die "the monitor says $code while QEMU runs"
    grep -q "process $pid" "$QM_LAB_DIR/out" || die "it does not say which"
    stopped
    [[ -z $(qemu_of_vm1) ]] || die "QEMU runs on"
    [[ $(record state) == OFF ]] || die "the record is $(record state)"
}

qemu_hangs() {
    say "--- QEMU hangs"
    start_vm n1
    on n1 kill -STOP "$(qemu_of_vm1)"
    stopped
    [[ $(record state) == OFF ]] || die "the record is $(record state)"
}

guest_shuts_down() {
    say "--- the guest shuts down by itself"
    start_vm n1
    on n1 virsh -q shutdown vm1 --mode acpi
    stopped
    case $(record state) in
    OFF) ;;
    # The save was faster: the saved guest goes on with its shutdown.
    SAVED) shut_down_after_restore ;;
    *) die "the record is $(record state)" ;;
    esac
}

shut_down_after_restore() {
    agent n1 vm1 start 2>/dev/null || die "restore of a guest that shuts down"
    lab_wait_until 60 vm_is_gone vm1 || die "the restored guest does not shut down"
    stopped
    [[ $(record state) == OFF ]] || die "the record is $(record state)"
}

# Without its gate in the XML it would be left behind.
gate_is_not_in_the_xml() {
    local dir=$QM_LAB_DIR/shared/vm2 url
    say "--- the XML cannot be read any more"
    agent n1 vm2 start 2>/dev/null || die "start of vm2"
    for file in "$dir"/domain.xml.*; do
        echo damaged >"$file"
    done
    agent n1 vm2 stop 2>"$QM_LAB_DIR/out" ||
        die "stop of vm2: $(<"$QM_LAB_DIR/out")"
    [[ $(vm_copies vm2) == 0 ]] || die "vm2 still runs"
    is_gone || die "a gate is left"
}

# "monitor": starts one in the background; "monitored": it says: runs.
monitor() {
    agent n1 vm1 monitor OCF_RESKEY_CRM_meta_interval=10000 \
        2>"$QM_LAB_DIR/out" &
    MONITOR=$!
}

monitored() {
    wait "$MONITOR" || die "monitor: $(<"$QM_LAB_DIR/out")"
}

monitor_is_patient() {
    local pid
    say "--- libvirtd is restarted, storage is away: the VM runs on"
    start_vm n1
    pid=$(qemu_of_vm1)
    lab libvirtd n1 kill
    monitor
    monitored
    grep -q 'libvirt.*the VM keeps running' "$QM_LAB_DIR/out" || die "there is no warning"
    lab libvirtd n1 start
    lab cut n1 storage
    monitor
    monitored
    grep -q 'the VM keeps running' "$QM_LAB_DIR/out" || die "who said that it runs?"
    lab heal n1 storage
    monitor
    monitored
    guest_wait_ticks vm1 5 60 || die "vm1 does not tick"
    [[ $(qemu_of_vm1) == "$pid" ]] || die "another QEMU"
    stopped
    [[ $(record state) == SAVED ]] || die "the record is $(record state)"
    agent n1 vm1 start 2>/dev/null || die "restore"
    agent n1 vm1 stop OCF_RESKEY_stop_action=poweroff 2>/dev/null || die "stop"
}

cluster_up 2
vm_create vm1 lun -- --ip 10.77.0.101
vm_create vm2 dir -- --ip 10.77.0.102
vm_create vm3 file -- --ip 10.77.0.103
create_vm4
on n1 crm configure delete vm1 vm2 vm3
if [[ $# -gt 0 ]]; then # some of them, by hand
    for step; do $step; done
    exit
fi
monitor_is_patient
wrong_address
target_is_restarted
target_is_away_for_probe
gate_dies_in_save
image_without_commit
libvirtd_restarts_in_save
guest_is_resumed_in_save
libvirt_forgets
qemu_hangs
guest_shuts_down
gate_is_not_in_the_xml
storage_goes_away
say "ok"
