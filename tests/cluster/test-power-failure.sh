#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: sim/scenarios has the logic; this power-cycles every node
# timeout: 600
#
# Two VMs with a start order migrate live, are saved once when every node's UPS
# script runs, resume by themselves, and fail over in order.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/tools.sh
. "$(dirname "$0")/tools.sh"

on_terminal() { # NODE COMMAND
    on "$1" script --quiet --return --command "$2" /dev/null </dev/null | tr -d '\r'
}

saves() { # VM [CAUSE]
    on n1 quickmig history --json "$1" | jq --arg cause "${2:-}" \
        '[.entries[] | select(.to == "SAVING" and (.cause | contains($cause)))] | length'
}

both_on() { # NODE
    on n1 quickmig move db "$1"
    on n1 quickmig move app "$1"
}

both_run() {
    on n1 quickmig status --json | jq -e 'all(.vms[]; .state == "RUNNING" and .down == null)'
}

migration() {
    say "--- a standby migrates both in one transition"
    both_on n3
    on n1 crm_standby -N n3 -v on
    cluster_idle
    [[ $(vm_node app) == n[12] && $(vm_node db) == n[12] ]] || die "they have not left n3"
    on n1 quickmig undrain n3 --stay
    [[ $(saves app stop) == 0 && $(saves db stop) == 0 ]] || die "a VM was stopped"
}

power_failure() {
    local node pid pids=() before
    say "--- every node stops the cluster, and is switched off"
    # With the lab's 2 s, the first two nodes to return would fence a slower third.
    on n1 crm_attribute --name dc-deadtime --update "$(patient 20)s"
    before=$(($(saves app) + $(saves db)))
    for node in $NODES; do
        { on "$node" quickmig cluster stop --yes --for "$(patient 30)s" &&
            lab pacemaker "$node" stop; } &
        pids+=($!)
    done
    for pid in "${pids[@]}"; do wait "$pid" || die "a node has not stopped"; done
    for node in $NODES; do lab kill "$node"; done
    for node in $NODES; do lab start "$node" --no-wait; done
    wait_for_cluster 40 all_online || die "the nodes do not return"
    LAB_POLL=2 lab_wait_until 60 both_run || die "the VMs do not resume"
    cluster_idle
    vm_same_boot app
    vm_same_boot db
    [[ $(($(saves app) + $(saves db))) -eq $((before + 2)) && $(saves db stop) == 1 ]] ||
        die "not saved once each: $(on n1 quickmig history)"
    is_false prints stop-all on n1 cibadmin -Q || die "the expired property is left"
}

failover() {
    local status gap
    say "--- their node fails"
    both_on n3
    lab kill n3
    vm_other_boot db
    vm_other_boot app
    gap=$((($(vm_record app since_us) - $(vm_record db since_us)) / 1000000))
    [[ $gap -ge 10 ]] || die "app has booted $gap s after db"
    status=$(on_terminal n1 'quickmig status')
    echo "$status"
    [[ $status == "Cluster: 2 of 3 nodes online, with quorum"*"n3 is OFFLINE"* ]] ||
        die "status does not begin with the failed node"
    prints 'GATES HERE' on_terminal n1 'quickmig status --wide' || die "not wide"
}

cluster_up 3
on n1 quickmig pool add vms "$SHARED/vaults"
for vm in app db; do
    read -ra disk <<<"$(vm_disk_create $vm file)"
    lab vm-xml $vm "${disk[@]}" --live-safe --memory 96 --fill 8 >"$QM_LAB_DIR/$vm.xml"
    on n1 virsh -q define "$QM_LAB_DIR/$vm.xml"
    on n1 quickmig protect $vm
    guest_wait_ticks $vm 3 60 || die "$vm does not tick"
    vm_remember $vm
done
on n1 quickmig set app --after db
on n1 quickmig set db boot_time=10s
migration
power_failure
failover
say "ok"
