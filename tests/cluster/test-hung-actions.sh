#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# timeout: 600
#
# A node fails while a save or migration hangs on another one.  The failover does not wait
# for it, and that guest keeps its memory.  Arguments: the steps to run.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/pools.sh
. "$(dirname "$0")/pools.sh"

GUEST=(--tick 1000 --disk 1000)
LIMIT=$(($(patient 25) + 15)) # seconds, beside other labs; sim/hung-actions checks the 15 s
VM=db

# The DC survives: a new one would not wait for the action.
prepare() {
    on "$DC" crm_resource --move -r "$VM" -N "$DC" --quiet --force
    vm_start "$VM"
    vm_wait_node "$VM" "$DC" 120
    on "$DC" crm_resource --clear -r "$VM" --quiet
    vm_wait_node web "$VICTIM" 90
    vm_remember "$VM"
}

while_it_copies() { # OPTION...
    local saves
    saves=$(log_count "$DC" "$VM.*RUNNING -> SAVING")
    lab limit "$DC" 20mbit storage
    on "$DC" crm_resource -r "$VM" "$@"
    lab_wait_until 30 log_count_exceeds "$DC" "$VM.*RUNNING -> SAVING" "$saves" ||
        die "$VM is not being saved"
}

while_it_stops() {
    while_it_copies --meta -p target-role -v Stopped
}

fails_over() {
    local boots began
    boots=$(log_count "$SPARE" "web.*cold boot")
    lab kill "$VICTIM"
    began=$SECONDS
    lab_wait_until 200 log_count_exceeds "$SPARE" "web.*cold boot" "$boots" ||
        die "web does not fail over"
    echo "shown: failover during a hung action: $((SECONDS - began)) s ($step)"
    [[ $((SECONDS - began)) -le $LIMIT ]] || die "the failover has waited for $VM"
    lab limit "$DC" none storage
}

has_state() {
    [[ $(vm_record "$VM" state) == "$1" ]]
}

ends_as() { # STATE
    lab_wait_until 120 has_state "$1" || die "$VM is not $1"
    cluster_idle
    vm_start "$VM"
    vm_same_boot "$VM"
    lab start "$VICTIM"
}

save_loses_its_target() {
    prepare
    while_it_stops
    lab target freeze
    fails_over
    lab target thaw
    ends_as SAVED
}

# A stop would cost this guest its memory.  The node that it came from is probed, too.
# It migrates live: db would be paused at once, and a failover may wait for a paused guest.
migration_loses_its_target() {
    local VM=app
    vm_create "$VM" lun -- "${GUEST[@]}" --live-safe
    vm_start "$VM"
    vm_move "$VM" "$SPARE"
    prepare
    on "$DC" quickmig set "$VM" stop_action=shutdown
    while_it_copies --move -N "$SPARE" --quiet
    lab target freeze
    fails_over
    lab target thaw
    ends_as RUNNING
    vm_wait_node "$VM" "$DC"
    on "$DC" quickmig poweroff "$VM"
}

libvirt_hangs() {
    prepare
    while_it_stops
    lab libvirtd "$DC" freeze
    fails_over
    lab libvirtd "$DC" thaw
    ends_as SAVED
}

# Comes last: afterwards, all disks are expected in Ceph.
save_loses_ceph() {
    # shellcheck source=tests/cluster/ceph.sh
    . "$(dirname "$0")/ceph.sh"
    VM=image
    ceph_up 1
    rbd_vm "$DC" "$VM" "${GUEST[@]}"
    ends "$DC" 0 quickmig pool add ceph "ceph://vm@$CEPH_MON/vms"
    ends "$DC" 0 quickmig protect "$VM" --stop-action save
    prepare
    while_it_stops
    lab cut "$DC" storage
    fails_over
    lab heal "$DC" storage
    ends_as SAVED
}

cluster_up 3
node_daemons_up
DC=$DC_LAST SPARE=$(tr 123 231 <<<"$DC_LAST") VICTIM=$(tr 123 312 <<<"$DC_LAST")
vm_create db lun -- "${GUEST[@]}"
vm_create web file -- "${GUEST[@]}"
on "$DC" crm_resource --move -r web -N "$VICTIM" --quiet
on "$DC" crm_resource --ban -r web -N "$DC" --quiet
vm_start web
if [[ $# -eq 0 ]]; then
    set -- save_loses_its_target migration_loses_its_target
    ! wants_all libvirt_hangs save_loses_ceph || set -- "$@" libvirt_hangs save_loses_ceph
fi
for step; do
    say "--- $step"
    $step
done
say "ok"
