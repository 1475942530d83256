#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: it waits for the watchdog's timeout; unit/cluster_gone_test has the logic
# timeout: 600
#
# With a disk, sbd keeps a node without quorum running, and Pacemaker still reports it as
# fenced after a wait.  Its VM starts elsewhere only after a confirmation, or after a
# fencing that was too quick for a wait.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/sbd.sh
. "$(dirname "$0")/sbd.sh"

returns() {
    lab heal n3
    lab start n3
    owns_vm n3
    omits quickmig-unproven on n1 cibadmin --query || die "the doubt is left"
}

failing_device() {
    say "--- the fence device fails, so Pacemaker waits instead"
    lab fencing fail
    lab cut n3 cluster
    is_left_alone "its sbd has a disk"
    confirm
    would_end_lease || die "the confirmed node keeps its NFS lease"
    lab fencing honest
    returns
}

working_device() {
    say "--- the fence device works"
    lab cut n3 cluster
    vm_other_boot vm1
    returns
}

deleted_property() {
    say "--- only the watchdog; the property is deleted afterwards"
    remove_fence_device
    lab cut n3 cluster
    is_left_alone ""
    on n1 crm_attribute --name stonith-watchdog-timeout --delete
    on n1 crm_resource --cleanup --resource vm1
    is_left_alone "its sbd has a disk"
    say "--- the history is cleaned up, and n1 has no notes"
    on n1 stonith_admin --cleanup --history n3
    on n1 rm /var/lib/quickmig/nodes/n3
    on n1 crm_resource --cleanup --resource vm1
    is_left_alone "its sbd has a disk"
    confirm
}

truncate -s 16M "$TMPDIR/sbd.img"
device=$(losetup --find --show "$TMPDIR/sbd.img")
exec 8<"$device"
losetup --detach "$device" # once it is closed
sbd -d "$device" -1 $WATCHDOG -4 $((2 * WATCHDOG)) create >/dev/null
sbd_cluster_up SBD_DEVICE="$device"
property no-quorum-policy freeze
owns_vm n3
for step in ${STEPS:-failing_device working_device deleted_property}; do $step; done
say "PASS"
