#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# timeout: 400
#
# A start that waits for an iSCSI target or for Ceph gives way to a failover, and is
# retried with the guest's memory.  Arguments: the steps to run.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/pools.sh
. "$(dirname "$0")/pools.sh"

GUEST=(--tick 1000 --disk 1000)
LIMIT=$(($(patient 10) + 15)) # seconds: the usual time, and invariant 14

# The DC survives: a new one would not wait for the start.
stop_on_dc() { # VM COMMAND
    on "$DC" crm_resource --move -r "$1" -N "$DC" --quiet --force
    vm_start "$1"
    vm_remember "$1"
    on "$DC" quickmig "$2" "$1"
}

is_starting() {
    on "$DC" pgrep -f 'VirtualMachine [s]tart'
}

fails_over_during_start() { # VM FAULT...
    local boots began
    vm_wait_node web "$OTHER" 90
    cluster_idle
    boots=$(log_count "$DC" "web.*cold boot")
    "${@:2}"
    on "$DC" crm_resource -r "$1" --meta -p target-role -v Started
    lab_wait_until 30 is_starting || die "$1 is not being started"
    lab kill "$OTHER"
    began=$SECONDS
    lab_wait_until 200 log_count_exceeds "$DC" "web.*cold boot" "$boots" ||
        die "web does not fail over"
    echo "shown: failover during a start: $((SECONDS - began)) s (${*:2})"
    [[ $((SECONDS - began)) -le $LIMIT ]] || die "the failover has waited for $1"
}

comes_back() { # VM CHECK
    vm_wait_node "$1" "$DC" 120
    "$2" "$1"
    on "$DC" quickmig poweroff "$1"
    lab start "$OTHER"
}

vault_hangs() {
    vm_create db lun -- "${GUEST[@]}"
    stop_on_dc db stop
    fails_over_during_start db lab target freeze
    lab target thaw
    comes_back db vm_same_boot
}

disk_is_cut_off() {
    vm_create app dir -- "${GUEST[@]}"
    stop_on_dc app poweroff
    fails_over_during_start app lab cut "$DC" storage
    lab heal "$DC" storage
    comes_back app vm_other_boot
}

disk_is_refused() {
    vm_create mail dir -- "${GUEST[@]}"
    stop_on_dc mail stop
    fails_over_during_start mail lab target stop
    lab target start
    comes_back mail vm_same_boot
}

# Comes last: afterwards, all disks are expected in Ceph.
ceph_is_cut_off() {
    # shellcheck source=tests/cluster/ceph.sh
    . "$(dirname "$0")/ceph.sh"
    ceph_up 1
    rbd_vm "$DC" image "${GUEST[@]}"
    ends "$DC" 0 quickmig pool add ceph "ceph://vm@$CEPH_MON/vms"
    ends "$DC" 0 quickmig protect image
    stop_on_dc image stop
    fails_over_during_start image lab cut "$DC" storage
    lab heal "$DC" storage
    comes_back image vm_same_boot
}

cluster_up 2
node_daemons_up
DC=$DC_LAST OTHER=$(tr 12 21 <<<"$DC_LAST")
vm_create web file -- "${GUEST[@]}"
on "$DC" crm_resource --move -r web -N "$OTHER" --quiet
vm_start web
if [[ $# -eq 0 ]]; then
    set -- vault_hangs disk_is_cut_off
    ! wants_all disk_is_refused ceph_is_cut_off || set -- "$@" disk_is_refused ceph_is_cut_off
fi
for step; do
    say "--- $step"
    $step
done
say "ok"
