#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: publishing 1,200 attributes takes minutes
# alone: three CIB managers with 200 VMs keep two processors busy
# timeout: 900
#
# All nodes lose the disk of 200 VMs, and publish a verdict and a reason for each.
# Meanwhile Pacemaker's daemons stay up, and it keeps starting and stopping VMs.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/many-vms.sh
. "$(dirname "$0")/many-vms.sh"

VMS=200

reasons() {
    on n1 cibadmin --query --scope status | grep -c 'name="quickmig-reason-many' || true
}

has_reasons() { # AT-LEAST
    [[ $(reasons) -ge $1 ]]
}

controllers() {
    local node
    for node in $NODES; do on "$node" pgrep -x pacemaker-contr; done
}

cluster_up 3
VAULT_SIZE=264M vm_create c1 lun -- --ip 10.77.0.121 --memory 96 --fill 8
vm_start c1
many_vms $VMS
before=$(controllers)
rm "$QM_LAB_DIR/shared/many.img"
for node in $NODES; do
    on "$node" quickmigd
done
lab_wait_until 120 has_reasons 1 || die "no node misses the disk"

began=$SECONDS rounds=0 slowest=0
until has_reasons $((3 * VMS)); do
    [[ $((SECONDS - began)) -lt $((200 * ${QM_PATIENCE:-3})) ]] || die "only $(reasons) reasons"
    round=$SECONDS
    on n1 quickmig stop c1 >/dev/null
    on n1 quickmig start c1 >/dev/null
    [[ $(controllers) == "$before" ]] || die "a Pacemaker controller was restarted"
    rounds=$((rounds + 1))
    slowest=$((SECONDS - round > slowest ? SECONDS - round : slowest))
done
[[ $rounds -gt 0 ]] || die "c1 was never stopped meanwhile"
echo "shown: $((3 * VMS)) reasons published in $((SECONDS - began)) s, beside $rounds stops" \
    "and starts of a VM; the slowest took $slowest s"
