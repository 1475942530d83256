#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# shares: a cluster of three nodes
# timeout: 600
#
# A LUN that virsh gave to a running guest, by blockcopy or hot-plug, is behind
# a gate after the next move, restore or failover, with or without
# "vault edit --from-running".
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

DISK=web-disk # the LUN that vda is on

# For vm_same_boot and vm_other_boot.
vm_disk_path() {
    lab lun path "$DISK"
}

on_owner() {
    on "$(vm_node web)" "$@"
}

describe_lun() { # LUN [MORE-XML]
    local url
    url=$(lab lun url "$1")
    url=${url#iscsi://}
    echo "<disk type='network' device='disk'><driver name='qemu' type='raw'/>
        <source protocol='iscsi' name='${url#*/}'>
        <host name='${url%%:*}' port='3260'/></source>${2:-}</disk>" >"$QM_LAB_DIR/lun.xml"
}

pivot() { # NEW-LUN
    DISK=$1
    lab lun create "$DISK" 64M
    describe_lun "$DISK"
    on_owner virsh -q blockcopy web vda --xml "$QM_LAB_DIR/lun.xml" \
        --reuse-external --transient-job --wait --pivot
    guest_wait_ticks web 5 60
    vm_remember web
}

plug() { # LUN DISK
    describe_lun "$1" "<target dev='$2' bus='virtio'/>"
    on_owner virsh -q attach-device web "$QM_LAB_DIR/lun.xml" --live
}

monitor() {
    agent "$(vm_node web)" web monitor OCF_RESKEY_CRM_meta_interval=10000 ||
        die "the monitor fails"
}

move() {
    vm_move web "$([[ $(vm_node web) == n1 ]] && echo n2 || echo n1)"
}

is_defined() { # LUN
    [[ $(on n3 quickmig vault show web --xml) == *":$1/"* ]]
}

has_synced() { # BLOCKS
    (($(guest_synced web) >= $1))
}

# The guest's new writes arrive on $DISK, and QEMU opens no LUN itself.
gated() { # NUMBER-OF-DISKS
    local xml next=$(($(guest_synced web) + 3))
    xml=$(on_owner virsh dumpxml web)
    [[ $xml != *iscsi* && $(grep -c /run/quickmig/gate <<<"$xml") == "$1" ]] ||
        die "not $1 gated disks: $(grep -A1 '<source' <<<"$xml")"
    lab_wait_until 30 has_synced "$next" || die "the guest does not write"
    vm_disk_ok web "$next"
    monitor
}

forgotten_edit() {
    say "--- pivot, no edit, stop and start"
    pivot third
    on n3 quickmig stop web
    on n3 quickmig start web
    vm_same_boot web
    gated 2
}

snapshot_on_top() {
    say "--- two pivots, a snapshot on top, live move, merge"
    node_daemons_up
    pivot fourth
    lab_wait_until 20 is_defined fourth || die "quickmigd missed the pivot"
    pivot fifth
    on_owner quickmig vault edit "${VM_VAULT[web]}" --from-running
    chmod 755 "$QM_LAB_DIR/shared/web"
    on_owner virsh -q snapshot-create-as web --disk-only --no-metadata \
        --diskspec "vda,file=$SHARED/web/top.qcow2" --diskspec vdb,snapshot=no
    on n3 quickmig move web --yes "$([[ $(vm_node web) == n1 ]] && echo n2 || echo n1)"
    on_owner virsh -q blockcommit web vda --active --wait --pivot
    vm_same_boot web
    gated 2
}

not_kept() {
    say "--- another VM's LUN is not adopted; an unplugged one is dropped"
    on_owner quickmig detach web vdb
    vm_create other lun
    vm_start other
    on n3 quickmig poweroff other
    plug other-disk vdb
    ! on_owner quickmig vault edit web --from-running || die "the edit succeeds"
    ! is_defined other-disk || die "another VM's LUN was adopted"
    on_owner virsh -q detach-disk web vdb --live
    plug extra vdb
    on_owner quickmig vault edit web --from-running
    on_owner virsh -q detach-disk web vdb --live
    on_owner quickmig attach web --disk "$(lab lun url extra)"
    gated 2
    on_owner quickmig detach web vdb
}

failover() {
    say "--- pivot and hot-plug, no edit, node failure"
    plug extra vdb
    pivot sixth
    lab_wait_until 20 is_defined sixth || die "quickmigd missed the pivot"
    lab_wait_until 20 warns 'vda bypasses its gate' || die "status does not warn"
    lab kill "$(vm_node web)"
    vm_other_boot web
    cluster_idle
    gated 2
}

warns() { # TEXT
    [[ $(on n3 quickmig status web 2>&1) == *"$1"* ]]
}

cluster_up 3
vm_create web dir -- --port --live-safe
vm_start web

say "--- pivot and hot-plug, edit, move"
lab lun create extra 16M
plug extra vdb
pivot second
on_owner quickmig vault edit web --from-running
is_defined second || die "the edit missed the pivot"
is_defined extra || die "the edit missed the hot-plug"
monitor
move
vm_same_boot web
gated 2

with_all forgotten_edit
with_all snapshot_on_top
with_all not_kept
with_all failover
say ok
