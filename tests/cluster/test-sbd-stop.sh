#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: it waits for the watchdog's timeout; unit/cluster_gone_test has the logic
# timeout: 600
#
# Only the watchdog fences.  A node that is cut off is reset, and its VM fails over.  One on
# which Pacemaker was stopped under its VM has no sbd any more, so a wait proves nothing.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/sbd.sh
. "$(dirname "$0")/sbd.sh"

manage() { # true|false
    on n1 crm_resource -r vm1 --meta -p is-managed -v "$1"
}

rejoins() {
    lab pacemaker n3 start
    cluster_idle
    on n1 crm_resource --cleanup --resource vm1 # the refused starts; quickmigd would do it
    cluster_idle
    [[ $(vm_node vm1) == n3 ]] || die "vm1 does not count as running on n3"
    vm_same_boot vm1
}

one_node_stops() {
    say "--- Pacemaker stops on n3 under the unmanaged VM"
    manage false
    cluster_idle
    lab pacemaker n3 stop
    manage true
    is_left_alone "its sbd was stopped with Pacemaker"
    rejoins
}

all_nodes_stop() {
    local node
    say "--- it stops everywhere in maintenance mode, and n3 stays out"
    property dc-deadtime "$(patient 5)s"
    property maintenance-mode true
    cluster_idle
    for node in n1 n2 n3; do lab pacemaker $node stop & done
    wait
    for node in n1 n2; do lab pacemaker $node start & done
    wait
    cluster_idle
    property maintenance-mode false
    is_left_alone "its sbd was stopped with Pacemaker"
    rejoins
}

cut_off() {
    say "--- n3 is cut off, and no reporter is left"
    property no-quorum-policy freeze
    cluster_idle
    on n1 pkill -KILL -f ^quickmig-reporter
    on n2 pkill -KILL -f ^quickmig-reporter
    lab cut n3 cluster
    vm_other_boot vm1
    would_end_lease || die "n3 keeps its NFS lease"
}

# shellcheck disable=SC2119 # it takes further settings, and needs none
sbd_cluster_up
remove_fence_device
owns_vm n3
for step in ${STEPS:-one_node_stops all_nodes_stop cut_off}; do $step; done
say "PASS"
