#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: move-disk, attach and resize with Ceph RBD
# timeout: 900
#
# A disk moves from a LUN to a new RBD image, and another image is attached and
# grown.  Each has QEMU as its recorded client when the command returns.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/ceph.sh
. "$(dirname "$0")/ceph.sh"
# shellcheck source=tests/cluster/tools.sh
. "$(dirname "$0")/tools.sh"

with_image() { # IMAGE TARGET QUICKMIG-ARGUMENT...
    rbd_disk "$1" "$2" | on "$(other_node web)" quickmig "${@:3}" --xml -
    [[ $(rbd_clients "$1" | wc -l) == 1 ]] || die "$1 is not fenced"
}

cluster_up 2
node_daemons_up
ceph_up 1
vm_create web lun -- --live-safe --memory 96 --port
vm_start web
boot=$(guest_boot_id web)
with_image system vda move-disk web vda
rbd create vms/data --size 16M
with_image data vdb attach web
on "$(other_node web)" quickmig resize web vdb 32M
prints 'size 32 MiB' rbd info vms/data || die "the image has not grown"
move_away web
guest_wait_ticks web 10 60 || die "web does not tick"
[[ $(guest_boot_id web) == "$boot" ]] || die "web was rebooted"
synced=$(guest_synced web)
on n1 quickmig poweroff web
rbd export --no-progress vms/system "$QM_LAB_DIR/system.img"
disk_log_check "$QM_LAB_DIR/system.img" --min-seq "$synced" || die "the image lacks writes"
say "ok"
