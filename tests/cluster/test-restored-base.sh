#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# shares: a cluster of three nodes
# timeout: 900
#
# An external snapshot's overlay never boots on a base that was restored from a
# backup.  A block commit, which also changes the base, does not prevent a boot.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/tools.sh
. "$(dirname "$0")/tools.sh"

snapshot() { # NAME
    at "$VM" virsh -q snapshot-create-as "$VM" "$1" --disk-only --no-metadata \
        --diskspec "vda,file=${VM_VAULT[$VM]}/$1"
    eventually "$1 is not recorded" prints "/$1" vm_record "$VM" disks_now
}

runs_on() { # PATTERN: of its disk
    guest_wait_ticks "$VM" 3 60 || die "$VM does not tick"
    prints "$1" at "$VM" virsh domblklist "$VM" || die "$(at "$VM" virsh domblklist "$VM")"
}

starts_on() { # PATTERN
    on n1 quickmig start "$VM"
    runs_on "$1"
}

start_is_refused() {
    is_refused on n1 quickmig start "$VM" >"$QM_LAB_DIR/out" 2>&1 ||
        die "the overlay has booted on another base"
    grep "base image .* has changed.*vault edit $VM --old-disks" "$QM_LAB_DIR/out" ||
        die "no way out: $(<"$QM_LAB_DIR/out")"
    cluster_idle
    vm_is_gone "$VM" || die "$VM runs"
}

create() { # NAME KIND
    VM=$1
    vm_create "$VM" "$2" -- --live-safe --memory 96
    on n1 chmod 777 "${VM_VAULT[$VM]}"
    vm_start "$VM"
}

restored_file() {
    say "--- the base is restored while the VM is off"
    cp -p "$BASE" "$BASE.backup"
    eventually "the guest does not write" test "$BASE" -nt "$BASE.backup"
    snapshot s1
    on n1 quickmig poweroff web
    mv "$BASE.backup" "$BASE"
    start_is_refused
    on n1 quickmig vault edit web --old-disks
    starts_on "${BASE##*/}"
}

touched_file() {
    say "--- the base is only touched, while the VM is off and while it is saved"
    snapshot s2
    for command in poweroff stop; do
        on n1 quickmig "$command" web
        touch "$BASE"
        start_is_refused
        on n1 quickmig vault edit web --noted-disks
        if [[ $command == stop ]]; then # the saved memory is a second question
            is_refused on n1 quickmig start web || die "its memory was not kept"
            on n1 quickmig vault edit web --noted-disks
        fi
        starts_on /s2
    done
}

fails_over_to() { # PATTERN
    eventually "the monitor fails" agent "$(vm_node web)" web monitor \
        OCF_RESKEY_CRM_meta_interval=10000
    fail_over web
    runs_on "$1"
    on "$LEFT" true || lab start "$LEFT"
    wait_for_cluster 90 all_online || die "$LEFT is not back"
    cluster_idle
}

commits() {
    say "--- a stop during a commit"
    at web virsh -q blockcommit web vda --active --wait
    on n1 quickmig poweroff web
    starts_on /s2
    say "--- a failover after a commit below the overlay, and after a pivot"
    snapshot s3
    at web virsh -q blockcommit web vda --top "${VM_VAULT[web]}/s2" --wait
    fails_over_to /s3
    at web virsh -q blockcommit web vda --active --pivot
    fails_over_to "${BASE##*/}"
}

restored_lun() {
    say "--- the array rolls a LUN back"
    on n1 quickmig poweroff web
    create db dir
    snapshot s1
    move_away db
    on n1 quickmig poweroff db
    lab target restart # it forgets its reservations
    starts_on /s1
    on n1 quickmig poweroff db
    dd if=/dev/zero of="$(lab lun path db-disk)" bs=1M count=1 conv=notrunc status=none
    start_is_refused
}

cluster_up 3
share_up
node_daemons_up
create web file
BASE=$(at web virsh -q domblklist web | awk '$1 == "vda" {print $2}')
BASE=$QM_LAB_DIR/shared${BASE#"$SHARED"}
restored_file
with_all touched_file
with_all commits
with_all restored_lun
say "ok"
