#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 600
#
# The file server drops a node's locks, as after an expired NFS lease.  The guest sees
# no I/O error.  It keeps its memory if its node still owns it and no write can have
# been lost; otherwise it never writes again.
#
# usage: test-lost-locks.sh [STEP]...
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

lose_locks() {
    lab share expire "$HOST"
    lab_wait_until 20 paused_by_disk "$HOST" vm || die "the guest is not paused"
}

# quickmigd runs monitors of its own.  None renews the locks while a step prepares its case.
hold_vm_lock() {
    on "$HOST" rm -f /run/holder.pid
    on "$HOST" setsid --fork python3 -c '
import fcntl, os, pathlib, signal, sys
lock = open(sys.argv[1], "r+")
fcntl.lockf(lock, fcntl.LOCK_EX)
pathlib.Path(sys.argv[2]).write_text(str(os.getpid()))
signal.pause()' "/run/quickmig/vm/$(on "$HOST" virsh -q domuuid vm)/lock" /run/holder.pid
    lab_wait_until 10 on "$HOST" test -s /run/holder.pid || die "the lock is not taken"
}

release_vm_lock() {
    on "$HOST" pkill --pidfile /run/holder.pid
}

monitor() {
    agent "$HOST" vm monitor
}

disk_is_free() {
    on "$OTHER" qemu-img resize -f raw "$SHARED/vm.img" 64M
}

expect_no_renewal() {
    is_false log_count_exceeds "$HOST" 'locked again' "$RENEWALS" ||
        die "the locks were renewed"
}

set_driver() { # ATTRIBUTES
    on "$HOST" quickmig poweroff vm
    sed "s|cache='none'|$1|" "$QM_LAB_DIR/vm.xml" | on "$HOST" quickmig vault edit vm --xml -
    on "$HOST" quickmig start vm
    vm_other_boot vm
    begin_step
}

# After a full share, QEMU reports every later error as "no space", too.
step_owner() {
    local pid
    lab share fill
    lab_wait_until 20 paused_by_disk "$HOST" vm || die "the guest is not paused"
    lab share free
    monitor || die "the monitor failed"
    vm_same_boot vm
    pid=$(on "$HOST" cat /run/libvirt/qemu/vm.pid)
    hold_vm_lock
    lose_locks
    disk_is_free || die "the locks are not lost"
    release_vm_lock
    monitor || die "the monitor failed"
    vm_same_boot vm
    is_refused disk_is_free || die "the disk is not locked again"
    [[ $(on "$HOST" cat /run/libvirt/qemu/vm.pid) == "$pid" ]] || die "QEMU was replaced"
    on n1 quickmig vault show vm --xml >"$QM_LAB_DIR/stored.xml"
    on "$HOST" virsh dumpxml --inactive vm >>"$QM_LAB_DIR/stored.xml"
    is_false grep error_policy "$QM_LAB_DIR/stored.xml" || die "the definition has changed"
}

# quickmigd and commands take the VM's lock at any time.
step_busy() {
    hold_vm_lock
    lose_locks
    monitor || die "the monitor fails while another action has the lock"
    expect_no_renewal
    release_vm_lock
    monitor || die "the monitor failed"
    vm_same_boot vm
}

step_other_writer() {
    hold_vm_lock
    lose_locks
    on "$OTHER" qemu-nbd --fork --pid-file /run/writer.pid -k /run/writer -f raw \
        "$SHARED/vm.img"
    release_vm_lock
    monitor || die "the monitor failed"
    paused_by_disk "$HOST" vm || die "the guest runs beside another writer"
    expect_no_renewal
    on "$OTHER" pkill --pidfile /run/writer.pid
    lab_wait_until 10 disk_is_free || die "the writer does not exit"
    monitor || die "the monitor failed"
    vm_same_boot vm
}

step_stop() {
    lose_locks
    on n1 quickmig stop vm
    on n1 quickmig start vm
    vm_same_boot vm
}

step_migration() {
    lose_locks
    vm_move vm "$OTHER"
    vm_same_boot vm
}

step_page_cache() {
    local mode
    for mode in writeback unsafe; do
        set_driver "cache='$mode'"
        lab share expire "$HOST"
        vm_other_boot vm
        cluster_idle
        expect_no_renewal
        log_count_exceeds "$HOST" "set cache='none'" 0 || die "the remedy is not logged"
        on n1 crm_resource --cleanup
        cluster_idle
        begin_step
    done
    set_driver "cache='none'"
}

recurring_monitor() {
    agent "$HOST" vm monitor OCF_RESKEY_CRM_meta_interval=10000
}

renews() {
    recurring_monitor && log_count_exceeds "$HOST" 'locked again' "$RENEWALS"
}

# Errors do not pause such a guest.
step_own_policy() {
    set_driver "cache='none' error_policy='report'"
    [[ $(on "$HOST" virsh dumpxml vm | grep -o "r\?error_policy='[a-z]*'") == \
        "error_policy='report'" ]] || die "the user's policy was changed"
    lab share expire "$HOST"
    lab_wait_until 20 grep -q DISKERR "$CONSOLE" || die "the guest sees no error"
    LAB_POLL=3 lab_wait_until 90 renews || die "the locks were not renewed"
    is_refused disk_is_free || die "the disk is not locked again"
    set_driver "cache='writeback' error_policy='report'"
    lab share expire "$HOST"
    LAB_POLL=3 lab_wait_until 90 is_refused recurring_monitor || die "the loss is not reported"
    expect_no_renewal
    set_driver "cache='none'"
    ERRORS=$(grep -c DISKERR "$CONSOLE")
}

step_unprotect() {
    on "$HOST" quickmig unprotect vm
    on "$HOST" virsh dumpxml --inactive vm >"$QM_LAB_DIR/own.xml"
    is_false grep error_policy "$QM_LAB_DIR/own.xml" || die "the policy was left behind"
    on "$HOST" quickmig protect vm --vault "${VM_VAULT[vm]}" --force
    cluster_idle
    lab share expire "$HOST"
    lab_wait_until 60 log_count_exceeds "$HOST" 'locked again' "$RENEWALS" ||
        die "the locks were not renewed"
    vm_same_boot vm
}

has_no_quorum() {
    [[ $(on "$HOST" corosync-quorumtool -s) =~ Quorate:\ +No ]]
}

# The old owner's Pacemaker is held up, so that it does not stop the guest first.
step_false_fencing() {
    on "$HOST" pkill -STOP -x 'pacemakerd|pacemaker-execd'
    hold_vm_lock
    lose_locks
    lab fencing fail
    lab cut "$HOST" cluster
    lab_wait_until 30 has_no_quorum || die "$HOST keeps its quorum"
    release_vm_lock
    monitor || true
    expect_no_renewal
    lab fencing lie
    on "$OTHER" stonith_admin --confirm "$HOST"
    guest_wait_boot vm "${VM_BOOT[vm]}" 90 || die "no failover"
    is_refused monitor || die "the old owner reports a running VM"
    agent "$HOST" vm stop || die "the stop failed"
    expect_no_renewal
    vm_other_boot vm
}

begin_step() {
    HOST=$(vm_node vm) OTHER=n1
    [[ $HOST != n1 ]] || OTHER=n2
    RENEWALS=$(log_count "$HOST" 'locked again')
    vm_remember vm
}

lab_requires
cluster_up 3
share_up
node_daemons_up
MONITOR_INTERVAL=3600s vm_create vm file -- --memory 96 --fill 4
vm_start vm
CONSOLE=$QM_LAB_DIR/console/vm.log ERRORS=0
# shellcheck disable=SC2046 # a list of words
[[ $# -gt 0 ]] || set -- owner busy other_writer migration \
    $(with_all echo stop page_cache own_policy unprotect) false_fencing
for step; do
    say "--- ${step//_/ }"
    begin_step
    "step_$step"
    [[ $(grep -c DISKERR "$CONSOLE") == "$ERRORS" ]] || die "the guest saw an I/O error"
done
say "ok"
