#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 700
# all: each fault has a test of its own; here they come together
#
# What always holds (doc/internals/architecture.md), for a guest that writes all the time, with
# disk and vault behind two portals: its target restarts in the middle of a move; the
# fence device lies, so that the old copy runs on while another node takes over, by the
# other path; and the same while the target restarts.
#
#   QM_TARGET=lio    LIO instead of tgt
#   QM_TARGET=ceph   an RBD image and a vault in Ceph, whose daemons restart
#   QM_PATHS=1       one portal
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

FIRST=10.78.0.254:3260 SECOND=10.77.0.253:3260
PATHS=${QM_PATHS:-2} STORAGE=${QM_TARGET:-tgt}
GUEST=(--disk 20 --dirty 2 --ip 10.77.0.101)

portals() { # URL
    if [[ $PATHS == 2 ]]; then
        echo "${1/$FIRST/$FIRST,$SECOND}"
    else
        echo "$1"
    fi
}

create_storage() {
    lab vm-xml vm1 --disk-url "$(portals "$(vm_lun vm1-disk 64M)")" "${GUEST[@]}" \
        >"$QM_LAB_DIR/vm1.xml"
    VM_VAULT[vm1]=$(portals "$(vm_lun vm1-vault 512M)")
}

restart_storage() {
    lab target restart
}

if [[ $STORAGE == ceph ]]; then
    unset QM_TARGET
    PATHS=1
    # shellcheck source=tests/cluster/ceph.sh
    . "$(dirname "$0")/ceph.sh"

    create_storage() {
        ceph_up 2
        node_daemons_up # it kills the old copy, which has no gate
        rbd_xml vm1 "${GUEST[@]}" --live-safe
        VM_VAULT[vm1]=ceph://vm@$CEPH_MON/vms/vm1
    }

    restart_storage() {
        ceph_restart
    }

    old_nexus_refused() { # NODE
        [[ $(blocklist) == *"10.78.0.${1#n}:"* ]]
    }
fi

create() {
    create_storage
    on n1 quickmig vault create "${VM_VAULT[vm1]}" --xml "$QM_LAB_DIR/vm1.xml" ||
        die "no vault"
    configure "$(primitive vm1 VirtualMachine vault="${VM_VAULT[vm1]}" -- \
        allow-migrate=true target-role=Stopped -- start=180s stop=300s monitor=30s \
        migrate_to=300s migrate_from=180s)"
}

remember() {
    guest_wait_ticks vm1 5 60
    vm_remember vm1
}

record_is() { # STATE
    [[ $(on "$1" quickmig status --json --vault "${VM_VAULT[vm1]}" |
        jq -r '.vms[0].state') == "$2" ]]
}

# The move is done, or given up: the guest has its memory either way.
target_restarts_in_move() {
    local from to
    from=$(vm_node vm1)
    to=$([[ $from == n1 ]] && echo n2 || echo n1)
    say "--- the target restarts while vm1 moves from $from to $to"
    remember
    ask_cluster crm_resource --move -r vm1 -N "$to" --force
    lab_wait_until 60 record_is "$from" SAVING || die "no move"
    restart_storage
    vm_wait_node vm1 "$to" 180
    ask_cluster crm_resource --clear -r vm1
    cluster_idle
    vm_same_boot vm1
}

no_domain() { # NODE
    ! on "$1" pgrep -f "qemu-system.*guest=vm1,"
}

is_fenced() { # NODE TIMES
    [[ $(fence_count "$1") -gt $2 ]]
}

# The old node is cut off, with one path left; the others have the other one.  The
# old copy runs on until the storage refuses it.
fencing_lies() { # [COMMAND...: in the middle]
    local node other fenced all=$NODES
    node=$(vm_node vm1)
    say "--- fencing of $node lies${1:+, and meanwhile: $*}"
    remember
    fenced=$(fence_count "$node")
    NODES=${NODES/ $node/}
    lab fencing lie
    on "$node" pkill -STOP pacemaker
    [[ $PATHS == 1 ]] || for other in $NODES; do lab cut "$other" storage; done
    lab cut "$node" cluster
    lab_wait_until 90 is_fenced "$node" "$fenced" || die "nobody is fenced"
    "$@"
    guest_wait_boot vm1 "${VM_BOOT[vm1]}" 180 || die "not taken over"
    lab_wait_until 60 no_domain "$node" || die "the old copy runs on"
    vm_other_boot vm1
    old_nexus_refused "$node" vm1 || die "$node could still write"
    lab fencing honest
    lab kill "$node"
    NODES=$all
    for other in $NODES; do lab heal "$other" all; done
    lab start "$node"
    cluster_idle
    vm_disk_ok vm1 "${VM_SEQ[vm1]}"
}

cluster_up 3
create
vm_start vm1
target_restarts_in_move
fencing_lies true
fencing_lies restart_storage
echo "shown: invariants: $STORAGE, $PATHS path(s): target restarted in a move," \
    "2 takeovers from a node that lives on: no stale block, none lost"
say "ok"
