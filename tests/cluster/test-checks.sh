#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 200
#
# The safety checks of lib.sh fail when the protection that they check is
# missing.  Guests are started with virsh here, where quickmig would refuse.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

detects() { # MESSAGE CHECK...
    local output
    ! output=$(passes "${@:2}" 2>&1) || die "passes: ${*:2}"
    [[ $output == *"$1"* ]] || die "${*:2}: expected \"$1\", got: $output"
    say "${*:2}: $1"
}

has_synced() { # NAME SEQ
    [[ $(guest_synced "$1") -ge $2 ]]
}

wait_for_writes() { # NAME COUNT
    guest_wait_ticks "$1" 2 60
    lab_wait_until 60 has_synced "$1" $(($(guest_synced "$1") + $2))
}

reservations() {
    local owner other=n1
    say "--- a disk without reservation, and one that was not taken over"
    QM_DISK_PROTOCOL=vhost-user vm_create web lun stop_action=poweroff
    detects "the LUN is not reserved" old_nexus_refused n1 web
    vm_start web
    owner=$(vm_node web)
    [[ $owner != n1 ]] || other=n2
    detects "its key is registered" old_nexus_refused "$owner" web
    old_nexus_refused "$other" web || die "$other could write"
    [[ $(on "$owner" quickmig status --json web |
        jq -r '.vms[0].gates[0].protocol') == vhost-user ]] ||
        die "the nodes have not published that they support vhost-user"
    ask_cluster crm_resource -r web --meta -p target-role -v Stopped
    cluster_idle
}

# QEMU opens the LUN itself: no gate, no reservation, no lock.
two_copies() {
    say "--- a second copy starts while the first is paused"
    lab vm-xml twin --disk-url "$(lab lun create twin-disk 16M)" \
        >"$QM_LAB_DIR/twin.xml"
    on n1 virsh -q create "$QM_LAB_DIR/twin.xml"
    wait_for_writes twin 3
    on n1 virsh -q suspend twin
    vm_remember twin
    on n2 virsh -q create "$QM_LAB_DIR/twin.xml"
    detects "2 copies" vm_other_boot twin
    detects "was rebooted" vm_same_boot twin
    detects "was synced" vm_disk_ok twin 1000000
}

# Throttled, the first copy cannot catch up with the second.
late_writes() {
    say "--- the first copy overwrites the blocks directly behind its own"
    wait_for_writes twin "$(patient 40)"
    on n2 virsh -q suspend twin
    vm_disk_ok twin
    on n1 virsh -q blkdeviotune twin vda --write-iops-sec 1
    on n1 virsh -q resume twin
    wait_for_writes twin 2
    on n1 virsh -q destroy twin
    detects "a late write" vm_disk_ok twin
}

hidden_copy() {
    say "--- a copy whose libvirtd is dead, then its node"
    lab libvirtd n2 kill
    [[ $(vm_copies twin) == 1 ]] || die "$(vm_copies twin) copies, not 1"
    lab kill n2
    vm_is_gone twin || die "a node without power has a copy"
    ! passes is_false on n2 grep secret /dev/null ||
        die "a node without power was searched"
}

is_elsewhere() {
    [[ $(vm_node "$1") != n1 ]]
}

cluster_up 2
detects "no node knows" is_elsewhere unknown
reservations
two_copies
late_writes
hidden_copy
say "ok"
