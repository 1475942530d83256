#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 400
# all: functional/spread asks Pacemaker about larger clusters, on paper
#
# A whole cluster that loses its power and starts again: its VMs are spread by
# what the nodes have.  One node is twice as large, so that it differs from
# Pacemaker's own counting.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
VMS='s1 s2 s3 s4'

utilization() { # NODE CPUS MIB
    on n1 crm_attribute --node "$1" --utilization --name cpu --update "$2"
    on n1 crm_attribute --node "$1" --utilization --name memory --update "$3"
}

# As "quickmig protect" makes them.
constraints() {
    local vm
    for vm in $VMS; do
        cat <<CRM
location never-$vm $vm rule -inf: quickmig-eligible-$vm eq no
location where-$vm $vm rule quickmig-rating-$vm: defined quickmig-rating-$vm
order last-$vm Mandatory: $vm:stop node-clone:stop symmetrical=false
CRM
    done >"$QM_LAB_DIR/shared/constraints"
    on n1 crm configure load update "$SHARED/constraints"
}

all_run() {
    local vm
    for vm in $VMS; do
        [[ $(vm_node "$vm") == n? ]] || return 1
    done
}

expect_shares() {
    local vm got
    got=$(for vm in $VMS; do vm_node "$vm"; done | sort | uniq -c | xargs)
    say "$1: $got"
    [[ $got == "1 n1 1 n2 2 n3" ]] || die "$1: $got"
}

power_cycle() {
    local node
    for node in n1 n2 n3; do lab kill $node & done
    wait
    for node in n1 n2 n3; do lab start $node & done
    wait
    lab_wait_until 180 all_run || die "not all VMs run again"
    cluster_idle 120
}

cluster_up 3
utilization n1 8 4096
utilization n2 8 4096
utilization n3 16 8192
node_daemons_up
for vm in $VMS; do
    VAULT_SIZE=256M vm_create "$vm" lun -- --memory 96 --fill 8
done
constraints
for node in n1 n2 n3; do
    on $node quickmigd --spread
done
for vm in $VMS; do
    on n1 crm_resource -r "$vm" --meta -p target-role -v Started
done
cluster_idle 180
expect_shares "VMs are started"

power_cycle
expect_shares "power is back"

# VMs do not wait for quickmigd's start, so its probe has to be enough.
on n1 crm_resource -r node-clone --meta -p target-role -v Stopped
cluster_idle
power_cycle
expect_shares "by the probes alone"
say "ok"
