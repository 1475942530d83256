#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: a drain over a saturated link
# alone: it measures how long a guest is silent
# timeout: 400
#
# A drain of two VMs saturates the link that Corosync and the guests use, which has
# one FIFO queue of 100 ms.  The membership must not change, and a third guest on the
# destination must keep answering.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/direct.sh
. "$(dirname "$0")/direct.sh"

MBIT=50

start_on() { # NODE NAME [OPTION...] of vm-xml
    vm_create "$2" file mode=direct "migration_uri=$MIGRATION_URI" -- \
        --memory 96 --fill 8 --live-safe "${@:3}"
    on n1 crm_resource --move -r "$2" -N "$1" --quiet
    vm_start "$2"
    on n1 crm_resource --clear -r "$2"
    vm_remember "$2"
}

ring() {
    on n2 corosync-quorumtool -s | grep 'Ring ID'
}

queue() { # FIELD of the switch's port to n2
    on sw tc -s -j qdisc show dev n2-c | jq ".[0].$1"
}

cluster_up 2
# Reno is the worst case: it overflows the queue at once, and keeps it at least half full.
# A node would inherit the machine's algorithm: CUBIC takes seconds, BBR never gets there.
on n1 ip route replace 10.77.0.0/24 dev br0 congctl reno
direct_up
node_daemons_up
on n1 crm_attribute --type rsc_defaults -n resource-stickiness -v 1000
start_on n1 vm1
start_on n1 vm2
start_on n2 bystander --ip 10.77.0.103
cluster_idle
lab limit n2 ${MBIT}mbit cluster
pings=$(lab ping 10.77.0.103 --interval 20)
before=$(ring) began=$(now_wall_ms)
on n1 quickmig drain n1 --yes
ended=$(now_wall_ms)
load=$(($(queue bytes) * 8 / (ended - began) / 10 / MBIT))
silence=$(ping_silence "$pings" "$began" "$ended")
echo "shown: shared link: $load % full for $(((ended - began) / 1000)) s," \
    "$(queue drops) packets dropped; another guest was silent for $silence ms at most"
[[ $(queue drops) -gt 0 ]] || die "the queue never overflowed"
[[ $(ring) == "$before" ]] || die "Corosync has formed a new membership"
[[ ${silence%.*} -lt 1000 ]] || die "the other guest was starved"
for vm in vm1 vm2; do
    [[ $(vm_node $vm) == n2 ]] || die "$vm has not moved"
    vm_same_boot $vm
done
say ok
