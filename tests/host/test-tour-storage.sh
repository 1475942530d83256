#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 1800
# all: it boots two emulated hosts
#
# The tour (tour.sh): disks, clones, vaults, pools and definitions.

# shellcheck source=tests/host/tour.sh
. "${QM_SRC:?the source directory}/tests/host/tour.sh" || exit 1
isolate "$@"

disks() {
    qm n2 attach web --disk "$MOUNT/data.qcow2" --size 16M
    mark n1 1 vdb
    qm n2 resize web vdb 32M
    works n1 virsh domblkinfo web vdb
    [[ $OUT =~ Capacity:\ +33554432 ]] || fail "not resized: $OUT"
    qm n2 move-disk web vdb "$MOUNT/moved.qcow2"
    [[ $(image_of n1 vdb) == "$MOUNT/moved.qcow2" ]] || fail "the disk has not moved"
    has_mark n1 1 vdb
    runs_on n1
}

clones() {
    qm n1 clone web copy
    works n1 qemu-io -r -c 'read -P 1 8M 64k' "$(jq -r '.disks[1]' <<<"$OUT")"
    qm n1 remove copy --yes
    works n1 test ! -e "$(jq -r .vault <<<"$OUT")"
    runs_on n1
}

lun() {
    vm_storage
    qm n2 attach web --disk "iscsi://10.0.2.2/$IQN:web/1"
    mark n1 2 vdc
    qemu-io -r -f raw -c 'read -P 2 8M 64k' "$TMPDIR/web.img" || fail "the LUN lacks the write"
}

vaults() {
    qm n2 pool add new "$MOUNT/new"
    qm n2 vault move web --pool new
    answers .changed
    works n1 rm -r "$(jq -r .vault <<<"$OUT")"
    qm n1 vault rebuild web
    answers '.changed and .state == "RUNNING"'
    qm n2 pool remove vms
    qm n2 pool list
    answers '[.pools[].name] == ["new"]'
    runs_on n1
}

# The guest has no driver for hot-unplugging.
while_off() {
    local write=(qemu-io -f raw -c 'write 0 4k' "iscsi://127.0.0.1/$IQN:web/1")
    qm n2 shutdown web
    works n1 grep -a ^SHUTDOWN "$(vm_console)"
    is_refused "${write[@]}" || fail "the LUN is not reserved"
    qm n2 release web
    "${write[@]}" || fail "the LUN is still reserved"
    qm n2 detach web vdc
    qm n2 vault set-cpu web --baseline
    answers '.changed and (.nodes | length) == 2'
    works n2 sh -c 'quickmig vault show web --xml | sed "s|</name>|&<title>one</title>|" >one.xml
        sed "s|>one<|>two<|" one.xml >two.xml'
    qm n2 edit web --xml one.xml
    answers .changed
    qm n2 vault edit web --xml two.xml
    answers .changed
}

lost_resource() {
    works n2 crm configure delete web
    settled
    qm n2 pool recover
    answers '.vms[0].result == "protected"'
    qm n2 unprotect web --stopped
    works n2 virsh dumpxml web
    [[ $OUT == *'<title>two<'* && $OUT != *"'vdc'"* ]] || fail "the definition: $OUT"
    works n2 mkdir "$MOUNT/by-hand"
    qm n2 vault create "$MOUNT/by-hand" --xml two.xml
    qm n1 vault show "$MOUNT/by-hand"
    answers '.vm == "web"'
}

tour disks clones lun vaults while_off lost_resource
