#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# shares: a cluster of three nodes
# timeout: 600
#
# Disks and vaults that are restored from a backup while their VM is saved: the
# old memory never resumes.  Untouched disks raise no false alarm.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

save() { # VM
    vm_remember "$1"
    on n1 quickmig stop "$1"
    [[ $(vm_record "$1" state) == SAVED ]] || die "$1 is not saved"
}

boots_because() { # VM REASON
    local said
    said=$(on n1 quickmig start "$1" 2>&1) || die "start: $said"
    say "$said"
    [[ $said == *"without its saved memory"*"$2"* ]] || die "expected: $2"
    guest_wait_boot "$1" "${VM_BOOT[$1]}" 90 || die "$1 has resumed"
    guest_wait_ticks "$1" 3 60
}

copy() { # FROM TO: in place, as the iSCSI target keeps its files open
    dd if="$1" of="$2" bs=1M conv=notrunc status=none
}

another_node() { # VM
    if [[ $(vm_node "$1") == n2 ]]; then echo n3; else echo n2; fi
}

# Only the list of recent writes covers this block, and it was written on the
# previous node.
lun_rolled_back() {
    say "a LUN loses one write"
    on "$(vm_node db)" virsh qemu-monitor-command db --hmp \
        'qemu-io -d /machine/peripheral/virtio-disk0/virtio-backend "write 40M 4k"'
    vm_move db "$(another_node db)"
    save db
    dd if=/dev/zero of="$(vm_disk_path db)" bs=4k seek=10240 count=1 \
        conv=notrunc status=none
    boots_because db "disk vda changed after the memory was saved (other content"
}

# Leaves db saved, with the vault of its previous save.
roll_vault_back() {
    save db
    cp --sparse=always "$(lab lun path db-vault)" "$BACKUP"
    on n1 quickmig start db
    [[ $(vm_record db cause) == restored* ]] || die "a false alarm"
    LAST_NODE=$(vm_node db)
    save db
    GENERATION=$(vm_record db generation)
    copy "$BACKUP" "$(lab lun path db-vault)"
}

vault_rolled_back() {
    say "the vault is rolled back, and the VM starts on another node"
    roll_vault_back
    on n1 crm_resource --ban -r db -N "$LAST_NODE" -Q
    boots_because db "the vault was rolled back"
    on n1 crm_resource --clear -r db
    [[ $(vm_record db generation) -gt $GENERATION ]] ||
        die "a generation is used twice"
}

# As if a node of an older release had run it in between.
vault_rolled_back_unmarked() {
    local node uuid
    say "the vault is rolled back, and no node has a watermark"
    roll_vault_back
    uuid=$(vm_record db uuid)
    for node in $NODES; do
        on "$node" rm -f "/var/lib/quickmig/watermarks/$uuid"
        on "$node" attrd_updater --private -n "quickmig-watermark-$uuid" -U none
    done
    boots_because db "reserved by a later start"
}

# web's disk becomes a qcow2 overlay whose backing file the XML does not name.
create_web() {
    vm_create web file on_restore_failure=block --
    TOP=$QM_LAB_DIR/shared/web.qcow2
    qemu-img create -q -f qcow2 -b web.img -F raw "$TOP"
    qemu-img snapshot -c empty "$TOP"
    sed -i "s/web.img/web.qcow2/; s/type='raw'/type='qcow2'/" "$QM_LAB_DIR/web.xml"
    on n1 quickmig vault edit web --xml "$QM_LAB_DIR/web.xml"
    vm_start web
}

snapshot_reverted() {
    local said
    say "qemu-img reverts a snapshot, on_restore_failure=block"
    save web
    qemu-img snapshot -a empty "$TOP"
    if said=$(on n1 quickmig start web 2>&1); then die "started: $said"; fi
    say "$said"
    [[ $said == *"disk vda changed"*"quickmig discard"* ]] || die "no reason"
    vm_is_gone web || die "web runs"
    [[ $(vm_record web state) == SAVED ]] || die "its memory is not kept"
}

backing_file_changed() {
    local said
    say "one byte of a backing file changes"
    on n1 quickmig poweroff web
    on n1 crm_resource -r web -p on_restore_failure -v boot
    on n1 quickmig start web
    guest_wait_boot web "${VM_BOOT[web]}" 90
    save web
    echo | dd of="$(vm_disk_path web)" bs=1M seek=40 conv=notrunc status=none
    if said=$(on n1 quickmig start web 2>&1); then die "started: $said"; fi
    [[ $said == *"web.img has changed"*--noted-disks* ]] || die "no reason: $said"
    on n1 quickmig vault edit web --noted-disks
    if said=$(on n1 quickmig start web 2>&1); then die "started: $said"; fi
    [[ $said == *"may have changed"*"quickmig discard"* ]] || die "no reason: $said"
    on n1 quickmig discard web --yes
    on n1 quickmig start web
    guest_wait_boot web "${VM_BOOT[web]}" 90 || die "web has resumed"
}

vault_names_old_disk() {
    local said vault=$QM_LAB_DIR/shared/web
    say "the vault is rolled back to before its disk was replaced"
    on n1 quickmig poweroff web
    cp -a "$vault" "$vault.old"
    cp "$TOP" "$TOP.new"
    sed -i 's/web.qcow2/&.new/' "$QM_LAB_DIR/web.xml"
    on n1 quickmig vault edit web --xml "$QM_LAB_DIR/web.xml"
    on n1 quickmig start web
    on n1 quickmig poweroff web
    rm -r "$vault"
    mv "$vault.old" "$vault"
    if said=$(on n1 quickmig start web 2>&1); then die "started: $said"; fi
    [[ $said == *"rolled back"*"other disks"* ]] || die "no reason: $said"
    on n1 quickmig vault create "${VM_VAULT[web]}" --force \
        --xml "$QM_LAB_DIR/web.xml"
    on n1 quickmig start web
}

cluster_up 3
BACKUP=$QM_LAB_DIR/shared/backup
# This guest writes nothing by itself: its disk cannot betray a rollback.
VAULT_SIZE=240M vm_create db lun -- --disk 0
vm_start db
lun_rolled_back
vault_rolled_back
with_all vault_rolled_back_unmarked
on n1 quickmig poweroff db
create_web
snapshot_reverted
with_all backing_file_changed
with_all vault_names_old_disk
grep -h ': fingerprint: ' "$QM_LAB_DIR"/nodes/*/log/quickmig/quickmig.log
say "ok"
