#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 2400
# all: each case takes minutes; sim/scenarios has the decisions
#
# on_storage_loss=failover with the default delay, on files, LUNs, block devices and RBD.
# Arguments: the steps to run.  OUTAGE: for how many seconds all nodes lose the target.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/pools.sh
. "$(dirname "$0")/pools.sh"
# shellcheck source=tests/cluster/share-outage.sh
. "$(dirname "$0")/share-outage.sh"

GUEST=(--tick 1000 --disk 1000)
declare -A PATHS=() # by node: the process behind its block device

start_on_n1() { # VM KIND
    vm_create "$1" "$2" -- "${GUEST[@]}"
    run_on_n1 "$1"
}

run_on_n1() { # VM
    on n1 crm_resource --move -r "$1" -N n1 --quiet
    vm_start "$1"
    on n1 crm_resource --clear -r "$1"
    cluster_idle
    vm_remember "$1"
}

has_started_on_n2() { # VM
    [[ $(log_count n2 "$1.*start done") -gt 0 ]]
}

fails_over() { # VM COMMAND...
    local began=$SECONDS
    "${@:2}"
    LAB_POLL=1 lab_wait_until 200 has_started_on_n2 "$1" || die "$1 does not fail over"
    echo "shown: storage loss: $1 runs elsewhere after $((SECONDS - began)) s"
}

# The link returns right after the takeover, with whatever n1 had queued.
lun() {
    start_on_n1 san lun
    fails_over san lab cut n1 storage
    lab heal n1 storage
    vm_other_boot san
    nobody_is_fenced
    ends n2 0 quickmig poweroff san
}

whole_array() {
    start_on_n1 array lun
    lab target kill
    stays_until $((SECONDS + ${OUTAGE:-150})) array
    say "a stop waits, too"
    on n2 crm_resource -r array --meta -p target-role -v Stopped
    await_postponed array
    on n2 crm_resource -r array --meta -p target-role -v Started
    lab target start
    await_no_hold
    vm_same_boot array
    ends n2 0 quickmig poweroff array
}

# Comes last: afterwards, all disks are expected in Ceph.
image() {
    # shellcheck source=tests/cluster/ceph.sh
    . "$(dirname "$0")/ceph.sh"
    ceph_up 1
    rbd_vm n1 image "${GUEST[@]}"
    ends n1 0 quickmig pool add ceph "ceph://vm@$CEPH_MON/vms"
    ends n1 0 quickmig protect image
    vm_remember image
    say "both nodes lose Ceph, and a stop waits"
    lab cut n1 storage
    lab cut n2 storage
    LAB_POLL=1 lab_wait_until 90 on n1 test -e /run/quickmig/lost-disks/image || die "not noticed"
    on n2 crm_resource -r image --meta -p target-role -v Stopped
    await_postponed image
    on n2 crm_resource -r image --meta -p target-role -v Started
    lab heal n1 storage
    lab heal n2 storage
    await_no_hold
    vm_same_boot image
    fails_over image lab cut n1 storage
    lab heal n1 storage
    vm_other_boot image
    [[ -n $(blocklist) ]] || die "n1's client is not blocklisted"
    nobody_is_fenced
    ends n2 0 quickmig poweroff image
}

return_n1() {
    lab share resume n1
    lab start n1
    : >"$QM_LAB_DIR/fence.log"
    cluster_idle
}

files() {
    start_on_n1 files file
    start_on_n1 healthy lun
    fails_over files lab share hang n1
    grep -q n1 "$QM_LAB_DIR/fence.log" || die "n1 is not fenced"
    vm_other_boot files
    vm_same_boot healthy
    ends n2 0 quickmig poweroff files
    ends n2 0 quickmig poweroff healthy
    return_n1
}

# n1 loses the server before its QEMU has opened the disk.
hang_in_start() { # VM
    lab slow-qemu n1 8
    on n1 crm_resource --move -r "$1" -N n1 --quiet
    on n1 crm_resource -r "$1" --meta -p target-role -v Started
    lab_wait_until 60 on n1 pgrep -f "guest=$1," >/dev/null || die "no QEMU starts"
    lab slow-qemu n1 0
    lab share hang n1
}

restore() {
    start_on_n1 restoring file
    ends n1 0 quickmig stop restoring
    fails_over restoring hang_in_start restoring
    vm_same_boot restoring
    ends n2 0 quickmig poweroff restoring
    return_n1
}

boot() {
    start_on_n1 booting file
    ends n1 0 quickmig poweroff booting
    fails_over booting hang_in_start booting
    vm_other_boot booting
    ends n2 0 quickmig poweroff booting
    return_n1
}

# Gives NODE its own path to one image: a loop device over a FUSE export.
attach_device() { # NODE
    local export=$QM_LAB_DIR/$1.export loop held
    touch "$export"
    unshare --mount qemu-storage-daemon --daemonize --pidfile "$export.pid" \
        --blockdev "file,node-name=disk,locking=off,filename=$QM_LAB_DIR/shared/device.img" \
        --export "fuse,id=e,node-name=disk,writable=on,mountpoint=$export"
    PATHS[$1]=$(<"$export.pid")
    loop=$(nsenter --mount --target "${PATHS[$1]}" losetup --find --show --direct-io=on "$export")
    # shellcheck disable=SC2034 # the kernel frees it at the last close
    exec {held}<"$loop"
    losetup --detach "$loop"
    on "$1" mknod -m 666 /dev/shm/array b "$(stat -c %Hr "$loop")" "$(stat -c %Lr "$loop")"
}

# A lab node cannot end while its processes wait for the device.
lose_path_until_fenced() {
    kill -STOP "${PATHS[n1]}"
    stays_until $((SECONDS + 100)) device
    (($(on n1 pgrep -c -r D -x quickmig-io) <= 2)) || die "blocked reads pile up"
    LAB_POLL=1 lab_wait_until 120 grep -qE '(reboot|off) node=n1' "$QM_LAB_DIR/fence.log" || die "n1 is not fenced"
    kill -KILL "${PATHS[n1]}"
    unset 'PATHS[n1]'
}

device() {
    truncate -s 64M "$QM_LAB_DIR/shared/device.img"
    attach_device n1
    attach_device n2
    lab vm-xml device --disk-file /dev/shm/array "${GUEST[@]}" |
        sed "s/<disk type='file'/<disk type='block'/; s/<source file=/<source dev=/" \
            >"$QM_LAB_DIR/device.xml"
    vm_vault_create device dir
    configure "$(primitive device VirtualMachine vault="${VM_VAULT[device]}" \
        on_storage_loss=failover -- allow-migrate=true target-role=Stopped -- \
        start=180s stop=300s monitor=30s)"
    run_on_n1 device
    : >"$QM_LAB_DIR/fence.log"
    fails_over device lose_path_until_fenced
    vm_other_boot device
    ends n2 0 quickmig poweroff device
    lab start n1
    : >"$QM_LAB_DIR/fence.log"
    cluster_idle
}

clean_up() {
    local code=$?
    set +e
    ((${#PATHS[@]} == 0)) || kill -KILL "${PATHS[@]}"
    (exit "$code")
    cluster_down
}

cluster_up 2
trap clean_up EXIT
share_up
node_daemons_up
[[ $# -gt 0 ]] || set -- lun whole_array files restore boot device image
for step; do
    say "--- $step"
    $step
done
