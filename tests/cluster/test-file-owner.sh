#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: owners of disk files in a migration
# timeout: 300
#
# A migration never changes the owner of a disk file on a file server, for
# which FUSE stands in here, not even for a moment.
# The guest does not write, so a file's ctime changes only with its owner.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

disk() { # TYPE FORMAT NAME SOURCE
    echo -n "<disk type='$1'><driver name='qemu' type='$2'/>$4"
    echo -n "<target dev='$3' bus='virtio'/></disk>"
}

owners() {
    stat -c '%n %u %z' "$DIR"/{web.img,base.img,top.qcow2,volume.img,own.img}
}

moves_untouched() { # NODE
    local before
    before=$(owners)
    vm_move web "$1"
    guest_wait_ticks web 3 60 || die "the guest is silent"
    [[ $(guest_boot_id web) == "$BOOT" ]] || die "the guest was rebooted"
    [[ $(owners) == "$before" ]] || die "before: $before; after: $(owners)"
}

cluster_up 2
MOUNT=/run/images
for node in $NODES; do
    on "$node" mkdir "$MOUNT"
    on "$node" bindfs -o attr_timeout=0 "$SHARED" "$MOUNT"
done
DIR=$QM_LAB_DIR/shared
vm_create web file -- --disk 0
truncate -s 8M "$DIR"/{base,volume,own}.img
qemu-img create -q -f qcow2 -b base.img -F raw "$DIR/top.qcow2"
chmod 600 "$DIR"/{web.img,base.img,top.qcow2,volume.img}
chmod 666 "$DIR/own.img"
for node in n1 n2; do on "$node" virsh -q pool-create-as images dir --target "$MOUNT"; done
more=$(disk file qcow2 vdb "<source file='$MOUNT/top.qcow2'/>"
    disk volume raw vdc "<source pool='images' volume='volume.img'/>"
    disk file raw vdd "<source file='$MOUNT/own.img'><seclabel model='dac' relabel='no'/></source>")
sed "s|$SHARED/web.img|$MOUNT/web.img|; s|</devices>|$more&|" "$QM_LAB_DIR/web.xml" |
    on n1 quickmig vault edit web --xml -
on n1 crm_resource --move -r web -N n1
vm_start web
BOOT=$(guest_boot_id web)

say "--- a file, a backing chain, a pool volume"
moves_untouched n2
[[ $(stat -c %U "$DIR/own.img") == root ]] || die "the administrator's label was ignored"

say "--- after a snapshot and its merge"
on n2 virsh -q snapshot-create-as web --disk-only --no-metadata \
    --diskspec "vda,file=$MOUNT/overlay.qcow2" --diskspec=vd{b,c,d},snapshot=no
on n2 virsh -q blockcommit web vda --active --wait --pivot
moves_untouched n1
on n1 quickmig vault edit web --from-running
[[ $(on n1 quickmig vault show web --xml | grep -o relabel | wc -l) == 1 ]] ||
    die "quickmig's labels are in the vault"

say "--- a merge into the backing file, and a copy"
on n1 virsh -q blockcommit web vdb --active --wait --pivot
cp -p "$DIR/web.img" "$DIR/copy.img"
on n1 virsh -q blockcopy web vda "$MOUNT/copy.img" --reuse-external --format raw \
    --transient-job --wait --pivot

say "--- on a local file system, libvirt creates the copy"
vm_create plain file
vm_start plain
on "$(vm_node plain)" virsh -q blockcopy plain vda "$SHARED/new.img" \
    --transient-job --wait --pivot
say ok
