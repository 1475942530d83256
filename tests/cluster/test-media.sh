#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: no safety guarantee depends on removable media
# shares: a cluster of three nodes
# timeout: 600
#
# A missing CD-ROM of any source type is ejected, and one that exists is kept.
# Also, a new disk file may be anywhere on the share.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/tools.sh
. "$(dirname "$0")/tools.sh"

drive() { # TARGET TYPE SOURCE
    echo -n "<disk type='$2' device='cdrom'><driver name='qemu' type='raw'/>$3"
    echo -n "<target dev='$1' bus='sata'/></disk>"
}

volume_drive() { # TARGET
    on n1 truncate -s 1M "$SHARED/isos/$1"
    drive "$1" volume "<source pool='isos' volume='$1'/>"
}

lun_drive() { # TARGET
    local url
    url=$(lab lun create "$1" 1M)
    drive "$1" network \
        "<source protocol='iscsi' name='${url#iscsi://*/}'><host name='10.78.0.254'/></source>"
}

loaded() { # TARGET...: exactly these drives have a medium
    local found
    found=$(at web virsh -q domblklist web | awk '/^ *sd/ && $2 != "-" {print $1}' | xargs)
    [[ $found == "$*" ]] || die "media are in '$found', not in '$*'"
}

set_up() {
    local drives node
    on n1 mkdir -m 755 "$SHARED/isos"
    drives=$(for target in sda sdb sdc; do volume_drive $target; done
        lun_drive sdd
        lun_drive sde)
    for node in $NODES; do
        on "$node" virsh -q pool-create-as isos dir --target "$SHARED/isos"
    done
    on n1 mkdir -m 777 "$SHARED/images"
    on n1 truncate -s 64M "$SHARED/images/web.img"
    lab vm-xml web --disk-file "$SHARED/images/web.img" --live-safe --memory 96 |
        sed "s|</devices>|$drives&|" >"$QM_LAB_DIR/web.xml"
    on n1 virsh -q define "$QM_LAB_DIR/web.xml"
    protect n1 web
    on n1 quickmig poweroff web
}

boots() {
    say "--- a volume and a LUN were deleted"
    on n1 virsh -q vol-delete --pool isos sda
    lab lun delete sdd
    on n1 quickmig start web
    guest_wait_ticks web 3 60 || die "web does not tick"
    loaded sdb sdc sde
    prints 'sda ejected' on n1 quickmig history web || die "not in the history"
}

new_directory() {
    say "--- a disk moves to a new directory"
    refuses 4 'shared storage' at web quickmig move-disk web vda /var/tmp/new/web.img
    at web mkdir -m 777 "$SHARED/fast"
    at web quickmig move-disk web vda "$SHARED/fast/web.img"
    stored web fast/web.img || die "the disk has not moved"
}

migrates() {
    local boot
    say "--- a migration, to a node that still lists a deleted volume"
    boot=$(guest_boot_id web)
    on "$(other_node web)" rm "$SHARED/isos/sdb"
    move_away web
    guest_wait_ticks web 3 60 || die "web does not tick"
    [[ $(guest_boot_id web) == "$boot" ]] || die "web was rebooted"
    loaded sdc sde
}

fails_over() {
    say "--- a failover without the pool, and with a target that hangs"
    lab target freeze
    fail_over web
    guest_wait_ticks web 3 60 || die "web does not tick"
    lab target thaw
    loaded
}

cluster_up 3
share_up
set_up
boots
new_directory
with_all migrates
for node in $NODES; do on "$node" virsh -q pool-destroy isos; done
with_all fails_over
say "ok"
