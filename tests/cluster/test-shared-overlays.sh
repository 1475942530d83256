#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: unit/shared_paths_test has the rules
# timeout: 600
#
# A VM on a libvirt volume, with its vault on a LUN and a copy of its template
# on each node.  The pool's file system looks local, as one on DRBD does.  An
# overlay in that pool counts as shared; a volume of a node's own pool does not.
# A changed image below the overlay still prevents a boot.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/tools.sh
. "$(dirname "$0")/tools.sh"

IMAGES=/var/lib/libvirt/images

create_storage() {
    local node
    chmod 777 "$QM_LAB_DIR/shared"
    qemu-img create -q -f qcow2 -u -F raw -b "$IMAGES/template.img" \
        "$QM_LAB_DIR/shared/web.qcow2" 64M
    for node in $NODES; do
        on "$node" truncate -s 64M "$IMAGES/template.img" "$IMAGES/data.img"
        on "$node" virsh -q "pool-define-as shared dir --target $SHARED
            pool-define-as own dir --target $IMAGES
            pool-start shared; pool-start own"
    done
}

create_vm() {
    lab vm-xml web --disk-file "$SHARED/web.qcow2" --live-safe --memory 96 |
        sed -e "s/type='raw' cache/type='qcow2' cache/" \
            -e "s/<disk type='file'/<disk type='volume'/" \
            -e "s|file='$SHARED/web.qcow2'|pool='shared' volume='web.qcow2'|" \
            >"$QM_LAB_DIR/web.xml"
    on n1 quickmig protect web --xml "$QM_LAB_DIR/web.xml" --force \
        --vault "$(vm_lun web-vault 512M)"
    cluster_idle
    guest_wait_ticks web 3 60 || die "the guest does not tick"
    BOOT=$(guest_boot_id web)
}

migrates() {
    move_away web
    guest_wait_ticks web 3 60 || die "the guest is silent"
    [[ $(guest_boot_id web) == "$BOOT" ]] || die "the guest was rebooted"
}

local_volume() {
    local xml=$QM_LAB_DIR/disk.xml
    say "--- a volume of a node's own pool"
    echo "<disk type='volume'><driver name='qemu' type='raw'/>
        <source pool='own' volume='data.img'/><target dev='vdb'/></disk>" >"$xml"
    refuses 4 'own/data.img does not seem to be on shared storage' \
        at web quickmig attach web --xml "$xml"
}

overlay() {
    say "--- an overlay in the shared pool"
    at web virsh -q snapshot-create-as web --disk-only --no-metadata \
        --diskspec "vda,file=$SHARED/overlay.qcow2"
    eventually "it is not recorded" prints overlay.qcow2 vm_record web disks_now
    migrates
    fail_over web
    guest_wait_boot web "$BOOT" 90 || die "the guest has not booted"
    prints overlay.qcow2 at web virsh domblklist web || die "not on the overlay"
}

start_is_refused() { # FILE
    prints "base image .*/$1 has changed" on "$HERE" quickmig start web ||
        die "the change of $1 is not reported"
    cluster_idle
    vm_is_gone web || die "web runs"
    on "$HERE" quickmig vault edit web --noted-disks
    on "$HERE" quickmig start web
}

changed_base() {
    local node
    HERE=$(vm_node web)
    say "--- the template changes on the node that recorded it"
    for node in $NODES; do
        [[ $node == "$HERE" ]] || ask_cluster crm_resource --ban -r web -N "$node"
    done
    on "$HERE" quickmig poweroff web
    on "$HERE" touch "$IMAGES/template.img"
    start_is_refused template.img
    say "--- the volume changes, and the VM starts on another node"
    on "$HERE" quickmig poweroff web
    touch "$QM_LAB_DIR/shared/web.qcow2"
    ask_cluster crm_resource --clear -r web
    ask_cluster crm_resource --ban -r web -N "$HERE"
    start_is_refused web.qcow2
}

cluster_up 3
node_daemons_up
create_storage
create_vm
local_volume
overlay
changed_base
say ok
