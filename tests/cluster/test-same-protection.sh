#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 900
# all: it takes a VM through every way of coming to run, on each storage
#
# A VM has the same protection after protect, a migration, a restore of its memory, a cold
# boot, the restore of a backup, and a conversion from VirtualDomain.
#
#   test-same-protection.sh [lun|file|image]...
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/pools.sh
. "$(dirname "$0")/pools.sh"
# shellcheck source=tests/cluster/ceph.sh
. "$(dirname "$0")/ceph.sh"

GUEST=(--tick 1000 --disk 1000 --live-safe)

gate() { # JQ
    local node
    node=$(vm_node "$VM")
    on "$node" "$QM_BUILD/tests/functional/gate-tool" ask \
        "/run/quickmig/gate/$(on "$node" virsh -q domuuid "$VM")-vda.control" '{"do":"status"}' |
        jq -r "$1"
}

has_limit() { # SECONDS
    [[ $(gate .reconnect_limit_s) == "$1" ]]
}

error_policy() {
    on "$(vm_node "$VM")" virsh dumpxml "$VM" | grep -o "\<error_policy='[a-z]*'"
}

in_force_lun() {
    gate '"\(.state) limit=\(.reconnect_limit_s) unfenced=\(.unfenced) reserved=\(.key != "0x0")"'
    error_policy
}

in_force_file() {
    { qemu-img check -f qcow2 "$QM_LAB_DIR/shared/$VM.img" 2>&1 || true; } | grep -o 'Failed to get.*lock'
    error_policy
}

in_force_rbd() {
    echo "clients=$(rbd_clients "$VM" | wc -l)"
    error_policy
}

expect() { # WAY
    local now
    cluster_idle
    now=$("in_force_$VM" | xargs)
    [[ $now == "$EXPECTED" ]] || die "after $1, $VM has: $now"
    say "after $1: $now"
}

to_virtual_domain() {
    local node
    node=$(vm_node "$VM")
    ends "$node" 0 quickmig unprotect "$VM"
    on "$node" virsh dumpxml --inactive "$VM" >"$QM_LAB_DIR/shared/$VM.xml"
    on n1 crm_attribute --name maintenance-mode --update true
    configure "<primitive id='$VM' class='ocf' provider='heartbeat' type='VirtualDomain'>
        <instance_attributes id='$VM-ia'><nvpair id='$VM-config' name='config'
        value='$SHARED/$VM.xml'/></instance_attributes></primitive>"
    cluster_idle
    on n1 crm_attribute --name maintenance-mode --delete
    cluster_idle
}

every_way() {
    vm_remember "$VM"
    ends n1 0 quickmig protect "$VM" "$@"
    VM_VAULT[$VM]=$(vault_of "$VM")
    expect protect
    ends n1 0 quickmig move "$VM" n2
    expect "a migration"
    ends n1 0 quickmig set "$VM" stop_action=save
    ends n1 0 quickmig stop "$VM"
    ends n1 0 quickmig start "$VM"
    expect "a restore of its memory"
    ends "$(vm_node "$VM")" 0 quickmig backup "$VM" "$SHARED/backup"
    ends n1 0 quickmig poweroff "$VM"
    ends n1 0 quickmig start "$VM"
    expect "a cold boot"
    ends n1 0 quickmig poweroff "$VM"
    ends n1 0 quickmig restore "$VM" "$SHARED/backup" --yes
    ends n1 0 quickmig start "$VM"
    expect "the restore of a backup"
    to_virtual_domain
    ends "$(vm_node "$VM")" 0 quickmig protect "$VM" "$@"
    expect "a conversion"
}

lun() {
    VM=lun EXPECTED='open limit=2147483647 unfenced=false reserved=true error_policy=stop'
    plain_vm n1 lun --disk-url "$(lab lun create lun-disk 64M)" "${GUEST[@]}"
    every_way --vault "$(lab lun create lun-vault 512M)"
    say "a changed policy reaches the running gate"
    ends n1 0 quickmig set lun on_storage_loss=auto reconnect_limit=77
    lab_wait_until 20 has_limit 77 || die "the gate's limit is $(gate .reconnect_limit_s)"
    ends n1 0 quickmig poweroff lun
}

file() {
    VM=file EXPECTED='Failed to get shared write lock error_policy=stop'
    qemu-img create -q -f qcow2 "$QM_LAB_DIR/shared/file.img" 64M
    chmod 666 "$QM_LAB_DIR/shared/file.img"
    lab vm-xml file --disk-file "$SHARED/file.img" "${GUEST[@]}" |
        sed "s/type='raw'/type='qcow2'/" >"$QM_LAB_DIR/file.xml"
    on n1 virsh -q "define $QM_LAB_DIR/file.xml; start file"
    guest_wait_ticks file 5 60 || die "file does not tick"
    on n1 mkdir "$SHARED/file"
    every_way --vault "$SHARED/file" --force # the lab has no NFS
    ends n1 0 quickmig poweroff file
}

image() {
    VM=rbd EXPECTED='clients=1 error_policy=stop'
    ceph_up 1
    rbd_vm n1 rbd "${GUEST[@]}"
    ends n1 0 quickmig pool add ceph "ceph://vm@$CEPH_MON/vms"
    every_way
}

cluster_up 2
share_up
on n1 mkdir "$SHARED/backup"
[[ $# -gt 0 ]] || set -- lun file image
for step; do "$step"; done
say ok
