#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 1800
# all: it boots two emulated hosts
#
# The tour (tour.sh): the commands for hosts without a cluster.

# shellcheck source=tests/host/tour.sh
. "${QM_SRC:?the source directory}/tests/host/tour.sh" || exit 1
isolate "$@"

IMAGES=/var/lib/libvirt/images

local_pools() {
    on_both on_host virsh -q pool-create-as default dir --target $IMAGES || fail "no pool"
}

sends() {
    allow_ssh
    qm n1 move-disk web vda $IMAGES/web.qcow2 --force
    qm n1 unprotect web
    runs_on n1
    mark n1 1
    qm n1 send web qemu+ssh://n2/system --yes --delete-disks --pool default
    runs_on n2
    has_mark n2 1
    mark n2 2
    qm n2 send web qemu+ssh://n1/system --yes --delete-disks --pool default --live
    runs_on n1
    has_mark n1 2
}

# For a conversion, virt-v2v boots a Linux, which hangs a host whose KVM is emulated.
# functional/import converts.
imports() {
    works n2 qemu-img create -f vmdk other.vmdk 64M
    qm n2 import other.vmdk other --network default=br0 --force --dry-run
    answers '.vm == "other" and .dry_run'
}

tour local_pools imports sends
