#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# One guest on RBD in the lab.  Prints a JSON object with medians in ms: from the
# fencing of its node to its first completed write, under quickmig and under
# ocf:heartbeat:VirtualDomain; and the downtime of a live migration, on Ceph and
# on iSCSI.  same_disk: both agents give QEMU the same options for the disk.
#
#   ceph.sh [ROUNDS]
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../cluster/lib.sh"
# shellcheck source=tests/cluster/pools.sh
. "$QM_SRC/tests/cluster/pools.sh"
# shellcheck source=tests/cluster/ceph.sh
. "$QM_SRC/tests/cluster/ceph.sh"
ROUNDS=${1:-5}
exec 3>&1 >&2

median() { # COMMAND...: sets MS
    local values=() i
    for ((i = 0; i < ROUNDS; i++)); do
        "$@"
        values+=("$MS")
    done
    say "$*: ${values[*]}"
    MS=$(printf '%s\n' "${values[@]}" | sort -n | sed -n "$(((ROUNDS + 1) / 2))p")
}

is_above() { # NUMBER COMMAND...
    [[ $("${@:2}") -gt $1 ]]
}

failover() {
    local node fencings began
    node=$(vm_node web) fencings=$(fence_count "$node")
    vm_remember web
    lab kill "$node"
    LAB_POLL=0.02 lab_wait_until 60 is_above "$fencings" fence_count "$node"
    began=$(now_wall_ms)
    # The new boot first reports the end of the log that it has found.
    lab_wait_until 120 eval "[[ \$(guest_field web boot) != ${VM_BOOT[web]} ]]"
    lab_wait_until 120 is_above "$(guest_synced web)" guest_synced web
    MS=$(($(now_wall_ms) - began))
    lab start "$node"
    cluster_idle
}

downtime() { # VM
    ends n1 0 quickmig move "$1" "$(other_node "$1")" --mode live
    MS=$(sed -n 's/.*paused for \([0-9]*\) ms.*/\1/p' <<<"$OUT")
    [[ -n $MS ]] || die "no downtime in ms: $OUT"
    cluster_idle
}

disk_options() {
    on "$(vm_node web)" pgrep -af guest=web, | grep -o -- '-blockdev [^ ]*' ||
        die "QEMU has no disk"
}

cluster_up 3
ceph_up 1
rbd_vm n1 web --memory 96 --fill 8 --live-safe
on n1 virsh dumpxml --inactive web >"$QM_LAB_DIR/web.xml"
on n1 virsh -q undefine web
on n1 crm configure primitive web ocf:heartbeat:VirtualDomain \
    params config="$QM_LAB_DIR/web.xml" hypervisor=qemu:///system \
    op start timeout=120s op stop timeout=120s op monitor interval=10s timeout=30s
cluster_idle
median failover
THEIRS=$MS OPTIONS=$(disk_options)
ends n1 0 quickmig pool add vaults "ceph://vm@$CEPH_MON/vms"
ends "$(vm_node web)" 0 quickmig protect web
on n1 crm_resource -r web --meta -p allow-migrate -v true
median failover
OURS=$MS SAME=false
[[ $(disk_options) != "$OPTIONS" ]] || SAME=true
median downtime web
ON_CEPH=$MS
on n1 quickmig poweroff web
vm_create lun lun -- --memory 96 --fill 8 --live-safe
vm_start lun
median downtime lun
echo "{\"first_write\": {\"VirtualDomain\": $THEIRS, \"quickmig\": $OURS}," \
    "\"downtime\": {\"ceph\": $ON_CEPH, \"iscsi\": $MS}, \"same_disk\": $SAME}" >&3
