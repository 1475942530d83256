#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# timeout: 700
#
# A node fails right after virsh has switched a disk to another image, before
# quickmig could record that: there is no quickmigd, and no monitor runs.  The
# boot is refused, and the printed fix brings back every synced block.  Files
# that only resemble such an image do not prevent a failover.
#
#   test-unrecorded.sh [STEP...]    only these steps
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/tools.sh
. "$(dirname "$0")/tools.sh"

_has_synced() { # VM BLOCKS
    (($(guest_synced "$1") >= $2))
}

writes_more() { # VM
    lab_wait_until 60 _has_synced "$1" $(($(guest_synced "$1") + 3)) ||
        die "$1 does not write"
}

start_unmonitored() { # VM KIND
    vm_create "$1" "$2" -- --live-safe
    ask_cluster cibadmin --delete --xpath "//primitive[@id='$1']//op[@name='monitor']"
    vm_start "$1"
}

monitor() { # VM
    # A routine monitor compares the disks only once a minute.
    at "$1" find /run/quickmig/vm -name looked -delete
    agent "$(vm_node "$1")" "$1" monitor OCF_RESKEY_CRM_meta_interval=10000 ||
        die "the monitor fails"
}

# Records what the earlier steps have done.
begin() { # VM
    monitor "$1"
    LEFT=$(vm_node "$1")
}

fail_node() { # VM
    writes_more "$1"
    vm_remember "$1"
    lab kill "$LEFT"
    SYNCED=$(guest_synced "$1")
}

_has_booted() { # VM
    [[ $(guest_boot_id "$1") != "${VM_BOOT[$1]}" ]]
}

_is_decided() { # VM TEXT
    _has_booted "$1" || grep -h "$2" "$QM_LAB_DIR"/nodes/*/log/quickmig/quickmig.log
}

expect_refusal() { # VM TEXT OPTION
    lab_wait_until 120 _is_decided "$1" "$2" || die "no start was tried"
    cluster_idle
    vm_is_gone "$1" || die "$1 has booted without its last writes"
    on "$(any_node)" quickmig vault edit "$1" "$3" --yes
    on "$(any_node)" quickmig start "$1"
}

expect_boot() { # VM SOURCE
    guest_wait_boot "$1" "${VM_BOOT[$1]}" 120 || die "$1 has not booted"
    lab start "$LEFT"
    cluster_idle
    prints "$2" at "$1" virsh domblklist "$1" || die "$1 is not on $2"
}

expect_blocks() { # VM FILE
    local flat=$QM_LAB_DIR/shared/flat
    at "$1" virsh -q suspend "$1"
    at "$1" qemu-img convert -U -O raw "$2" "$SHARED/flat"
    disk_log_check "$flat" --min-seq "$SYNCED" || die "synced blocks are lost"
    rm "$flat"
    at "$1" virsh -q resume "$1"
}

snapshot() { # VM FILE
    on "$LEFT" virsh -q snapshot-create-as "$1" --disk-only --no-metadata \
        --diskspec "vda,file=$2"
}

step_snapshot() {
    say "two external snapshots, the second in another directory"
    mkdir -m 777 "$QM_LAB_DIR/shared/more"
    begin web
    snapshot web "$SHARED/first.qcow2"
    snapshot web "$SHARED/more/second.qcow2"
    fail_node web
    expect_refusal web 'switched to the overlay .*/second.qcow2' --noted-disks
    expect_boot web second.qcow2
    expect_blocks web "$SHARED/more/second.qcow2"
}

# After step_snapshot.
step_commit() {
    say "a block commit"
    begin web
    on "$LEFT" virsh -q blockcommit web vda --active --pivot --wait
    fail_node web
    expect_refusal web 'perhaps that was merged' --old-disks
    expect_boot web "$BASE"
    expect_blocks web "$BASE"
}

step_copy() {
    say "a block copy into another format"
    begin web
    on "$LEFT" virsh -q blockcopy web vda "$SHARED/copy.qcow2" --format qcow2 \
        --transient-job --wait --pivot
    fail_node web
    expect_refusal web 'switched to the copy .*/copy.qcow2' --noted-disks
    expect_boot web copy.qcow2
    expect_blocks web "$SHARED/copy.qcow2"
}

# Sets DISK.  Whatever is written from now on is newer than that.
freeze_guest() {
    begin web
    DISK=$(on "$LEFT" virsh -q domblklist web | awk '$1 == "vda" { print $2 }')
    writes_more web
    vm_remember web
    on "$LEFT" pkill -STOP -F /run/libvirt/qemu/web.pid
}

step_lookalikes() {
    local twin
    say "an empty overlay, a backup, an unrelated image and another VM's disk"
    vm_create twin file
    twin=$SHARED/$(basename "$(vm_disk_path twin)")
    freeze_guest
    on "$LEFT" sh -ec "cd $SHARED
        qemu-img create -q -f qcow2 -u -F raw -b $DISK empty.qcow2 64M
        cp $DISK backup.img
        cp $DISK $twin
        head -c 1M /dev/urandom >other.img; truncate -s 64M other.img
        chown libvirt-qemu empty.qcow2 other.img $twin"
    lab kill "$LEFT"
    expect_boot web "$DISK"
}

step_dismissed() {
    say "a copy that the guest has never used"
    freeze_guest
    on "$LEFT" install -o libvirt-qemu "$DISK" "$SHARED/unused.img"
    lab kill "$LEFT"
    expect_refusal web 'switched to the copy .*/unused.img' --old-disks
    expect_boot web "$DISK"
}

step_lun() {
    say "an overlay on a gated LUN"
    start_unmonitored db dir
    begin db
    snapshot db "$SHARED/db.qcow2"
    fail_node db
    expect_refusal db 'switched to the overlay .*/db.qcow2' --noted-disks
    expect_boot db db.qcow2
    at db virsh -q blockcommit db vda --active --pivot --wait
    vm_disk_ok db "$SYNCED"
    say "the merged overlay does not prevent a failover"
    begin db
    fail_node db
    expect_boot db vda
    vm_disk_ok db "$SYNCED"
}

step_lun_copy() {
    local url
    say "a block copy to a LUN, of which a monitor has seen only the start"
    url=$(lab lun create db-new 64M)
    url=${url#iscsi://}
    echo "<disk type='network'><driver type='raw'/><source protocol='iscsi'
        name='${url#*/}'><host name='${url%%:*}' port='3260'/></source></disk>" \
        >"$QM_LAB_DIR/lun.xml"
    begin db
    on "$LEFT" virsh -q blockcopy db vda --xml "$QM_LAB_DIR/lun.xml" \
        --reuse-external --transient-job --wait
    monitor db
    on "$LEFT" virsh -q blockjob db vda --pivot
    fail_node db
    expect_refusal db 'switched to the copy iscsi' --noted-disks
    expect_boot db vda
    disk_log_check "$(lab lun path db-new)" --min-seq "$SYNCED"
}

STEPS=("$@")
[[ $# -gt 0 ]] || STEPS=(snapshot commit copy lookalikes)
[[ $# -gt 0 ]] || ! wants_all dismissed lun lun_copy || STEPS+=(dismissed lun lun_copy)

cluster_up 3
chmod 777 "$QM_LAB_DIR/shared"
start_unmonitored web file
BASE=$(at web virsh -q domblklist web | awk '$1 == "vda" { print $2 }')
for step in "${STEPS[@]}"; do "step_$step"; done
say ok
