#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# quickmig send: a running VM with a raw and a qcow2 disk goes to a host that is
# in no cluster with its own, and back: same boot, memory and disks intact,
# nothing left behind.  What speaks against it is told before anything is
# touched.

# shellcheck source=send-functions.sh
. "$(dirname "$0")/send-functions.sh"

both=(vm1.img vm1-b.qcow2)

refused() { # TEXT ARGUMENT...
    local text=$1
    shift
    ! send "$@" || fail "send $* succeeded"
    grep -q "$text" "$QM_LAB_DIR/said" || fail "it does not say: $text"
}

# What the tutorial has people type, in its order: the N-th command of quickmig.
tutorial() { # N FROM TO
    local words
    read -r -a words < <(sed -n 's/^    quickmig //p' "$QM_SRC/doc/guides/two-hosts.md" |
        sed -n "$1p" | sed "s|web|vm1|; s|qemu+ssh://host2/system|$(uri "$3")|")
    step "quickmig ${words[*]}"
    on "$2" quickmig "${words[@]}" 2>&1 | tee "$QM_LAB_DIR/said"
}

send_up --ip 10.77.0.101
remember

step "what speaks against it"
refused "is this host" n1 n1
refused "no storage pool nowhere" n1 n2 --pool nowhere
on n1 qemu-img create -q -f vmdk /run/blocker.vmdk 1M
on n1 chmod 644 /run/blocker.vmdk
virsh_on n1 qemu-monitor-command vm1 --hmp drive_add 0 if=none,id=b,readonly=on,file=/run/blocker.vmdk
refused "cannot be saved: QEMU: .*vmdk" n1 n2 --dry-run
virsh_on n1 qemu-monitor-command vm1 --hmp drive_del b
on n2 mkdir -p $IMAGES
on n2 touch $IMAGES/vm1.img
refused "has a file $IMAGES/vm1.img already" n1 n2 # seen when it begins
nothing_left n2 vm1.img
virsh_on n2 pool-create-as default dir --target $IMAGES
refused "has a file $IMAGES/vm1.img already" n1 n2
on n2 rm $IMAGES/vm1.img
goes_on n1
nothing_left n1 "${both[@]}"
nothing_left n2

tutorial 1 n1 n2 || fail "no plan"
grep -q "vda  $IMAGES/vm1.img (.* -> $IMAGES/vm1.img" "$QM_LAB_DIR/said" ||
    fail "it does not say where its disks go"
nothing_left n2

step "cancelled while its memory goes out"
lab limit n1 40mbit cluster
on n1 quickmig send vm1 "$(uri n2)" >"$QM_LAB_DIR/cancelled" 2>&1 &
sending=$!
lab_wait_until 60 grep -q "copying memory" "$QM_LAB_DIR/cancelled" ||
    fail "it does not come to its memory"
[[ $(on n1 cat /run/quickmig/ops/"$(on n1 ls /run/quickmig/ops)") == *$'send\nvm1' ]] ||
    fail "it is not registered as an operation"
tutorial 3 n1 n2 || fail "not cancelled"
! wait $sending || fail "it was sent all the same"
lab limit n1 none cluster
grep "keeps running here" "$QM_LAB_DIR/cancelled" || fail "it does not say so"
goes_on n1
nothing_left n1 "${both[@]}"
nothing_left n2

tutorial 4 n1 n2 || fail "not sent"
goes_on n2
nothing_left n1
nothing_left n2 "${both[@]}"
! virsh_on n1 domstate vm1 || fail "it is still defined on n1"

tutorial 2 n2 n1 || fail "not sent back"
goes_on n1
nothing_left n1 "${both[@]}"
nothing_left n2 "${both[@]}"
[[ $(virsh_on n2 domstate vm1) == "shut off" ]] || fail "no old copy on n2"
[[ $(virsh_on n2 domblklist vm1 | awk '{ print $2 }' | xargs) == \
    "$IMAGES/vm1.img $IMAGES/vm1-b.qcow2" ]] || fail "its disks on n2"
disk_logs n1
echo "PASS"
