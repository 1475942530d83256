#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: the usual way is in functional/send-move
# timeout: 300
#
# quickmig send of a disk that lies on a template, or on a snapshot: it is one
# file afterwards, read back and compared where that is asked for.  And called on
# a third host, of a VM that runs and of one that is off.

# shellcheck source=send-functions.sh
. "$(dirname "$0")/send-functions.sh"

PATTERN='-P 7 48M 1M' # in the template, where the guest does not write

as_chain() {
    {
        on n1 mv $IMAGES/vm1-b.qcow2 $IMAGES/template.qcow2
        on n1 qemu-io -f qcow2 -c "write $PATTERN" $IMAGES/template.qcow2
        on n1 qemu-img create -q -f qcow2 -b template.qcow2 -F qcow2 \
            $IMAGES/vm1-b.qcow2
    } </dev/null >/dev/null
    cat
}

alone() { # NODE FILE: it has all that there is
    ! on "$1" qemu-img info -U "$IMAGES/$2" | grep "backing file" ||
        fail "$2 lies on another file"
    on "$1" qemu-io -r -U -c "read $PATTERN" "$IMAGES/$2" |
        grep "read 1048576" || fail "$2 lacks what the template has"
}

from_third() { # FROM TO OPTION...
    on n3 quickmig send vm1 --from "$(uri "$1")" "$(uri "$2")" "${@:3}" 2>&1 |
        tee "$QM_LAB_DIR/said"
}

NODES=3
lab_new
cleanup_fn lab down --purge
send_lab
send_vm as_chain --ip 10.77.0.101
remember

step "on a template, by copies that are compared"
send n1 n2 --verify --delete-disks || fail "not sent"
goes_on n2
nothing_left n1 template.qcow2
nothing_left n2 vm1.img vm1-b.img
alone n2 vm1-b.img

step "on a snapshot, by libvirt's own migration, from a third host"
virsh_on n2 snapshot-create-as vm1 --disk-only --no-metadata --atomic \
    --diskspec vda,snapshot=no --diskspec "vdb,file=$IMAGES/vm1-b.qcow2"
from_third n2 n1 --mode quick && fail "sent by copies"
grep "run quickmig on n2" "$QM_LAB_DIR/said" || fail "it does not say where"
virsh_on n2 autostart vm1
from_third n2 n1 --delete-disks || fail "not sent"
goes_on n1
nothing_left n1 template.qcow2 vm1.img vm1-b.qcow2
nothing_left n2 vm1-b.img
nothing_left n3
alone n1 vm1-b.qcow2
virsh_on n1 dominfo vm1 | grep "Autostart: *enable" || fail "no autostart"

step "off, from a third host"
virsh_on n1 shutdown vm1
lab_wait_until 30 is_off n1 || fail "it does not shut down"
from_third n1 n2 --offline --verify || fail "not sent"
is_off n2 || fail "it is not there, or not off"
virsh_on n1 dominfo vm1 | grep "Autostart: *disable" || fail "it would start"
[[ $(virsh_on n1 pool-list --name | xargs) == "" ]] || fail "a pool is left"
on n2 qemu-io -f qcow2 -c "write -z ${PATTERN#-P 7 }" $IMAGES/vm1-b.qcow2
virsh_on n2 start vm1
guest_wait_boot vm1 "$BOOT" || fail "it does not boot"
guest_wait_ticks vm1 10
disk_logs n2
echo "PASS"
