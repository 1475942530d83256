#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 3000
# all: it boots two emulated hosts
#
# The tutorial as it is printed, with the package, a KVM guest on qcow2, and Linux's NFS
# server with its default lease: ten live migrations and a failover.  Then a node that
# loses its locks, and a fencing that falsely reports success.

PAIR_VM_TYPE=kvm
# shellcheck source=tests/host/pair-nfs.sh
. "${QM_SRC:?the source directory}/tests/host/pair-nfs.sh" || exit 1
isolate "$@"

PAGE=guides/tutorial.md
LOG=/var/log/quickmig/quickmig.log

said() { # TEXT
    grep -qF "$1" "$TMPDIR/said" || fail "it does not say: $1"
}

move_to() { # NODE
    follow $PAGE "3. Check it" "/doctor/d; s/n2/$1/"
    said "web runs on $1" # these hosts' clocks are too coarse for its downtime
    works "$1" grep -E ' resume: ' $LOG
    [[ ${OUT##*$'\n'} == *' receive: resume: '* ]] || fail "it was not live: $OUT"
    same_boot "$1"
}

fails_over_at_once() { # NUMBER
    other_boot n1
    works n1 quickmig history web
    [[ $(grep -c 'booted: owner lost' <<<"$OUT") -eq $1 ]] || fail "history: $OUT"
    works n1 grep -E ' (nfs|owner|disks|boot): ' $LOG
    echo "$OUT"
    [[ $(grep -c 'ended the lease of fenced node n2' <<<"$OUT") -eq $1 ]] ||
        fail "the lease was not ended"
    [[ $OUT != *'is locked'* ]] || fail "the start waited for a lock"
}

forecast_is() { # WAIT
    works n1 quickmig pool list --json
    answers ".nfs | length == 1 and .[0].failover_wait == \"$1\" and .[0].lease_s == 90"
}

tutorial() {
    follow $PAGE "1. Add a vault pool"
    said "a failover ends the fenced node's NFS lease"
    follow $PAGE "2. Protect the VM"
    same_boot n1
    follow $PAGE "3. Check it"
    said "a failover ends the fenced node's NFS lease"
    same_boot n2
}

switch() {
    works n1 crm_attribute --name quickmig-end-nfs-leases --update false
    forecast_is lease
    works n1 crm_attribute --name quickmig-end-nfs-leases --delete
    forecast_is none
}

# As the server does it after an outage of n2's storage network.
lost_locks() {
    # shellcheck disable=SC2016 # for the host's shell
    works n1 sh -ec 'info=$(grep -l "name: .*n2" /proc/fs/nfsd/clients/*/info)
        echo expire >"${info%info}ctl"'
    at n2 host_waits 400 "grep -q 'locked again' $LOG" || fail "the locks were not renewed"
    same_boot n2
    is_false on n2 grep -a DISKERR "$(vm_console)" || fail "the guest saw an I/O error"
}

# n2 leaves the cluster, but its guest runs and reaches the server.
false_fencing() {
    move_to n2
    touch "$TMPDIR/lie"
    works n2 systemctl kill --signal STOP pacemaker corosync
    fails_over_at_once 2
    works n2 virsh domstate web --reason
    [[ $OUT == 'paused (I/O error)'* ]] || fail "the old guest is $OUT"
}

nfs_ready
set_token 13000 # doctor warns of the pair's usual one
nfs_vm n1
tutorial
switch
step "n2 loses its locks"
lost_locks
step "n2 fails"
works n2 sync
pair_off n2
fails_over_at_once 1
pair_on n2
settled
for i in {1..8}; do move_to n$((1 + i % 2)); done
step "the fencing of n2 is false"
false_fencing
works n1 quickmig poweroff web
at n1 host_put "$QM_SRC/tests/lab/disklog" /root/
works n1 sh -c "qemu-img check $MOUNT/web.img && qemu-img convert $MOUNT/web.img /root/raw &&
    /root/disklog /root/raw"
echo "shown: NFS: the tutorial with 10 migrations, lost locks, and two failovers"
