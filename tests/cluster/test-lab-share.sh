#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: it tests the lab, not quickmig
#
# The faults of "lab share" and "lab slow-qemu" do what other tests rely on.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

disk_is_free() {
    on n2 qemu-io -f raw -c "read 0 512" "$SHARED/vm.img" &&
        on n2 qemu-img resize -f raw "$SHARED/vm.img" 64M
}

lab_new
trap 'lab down --purge' EXIT
lab up --nodes 2 --no-pacemaker
share_up
read -ra disk <<<"$(vm_disk_create vm file)"
lab vm-xml vm "${disk[@]}" >"$QM_LAB_DIR/vm.xml"

say "a slow QEMU, whose locks the other node sees"
lab slow-qemu n1 5
began=$SECONDS
on n1 virsh create "$QM_LAB_DIR/vm.xml"
((SECONDS - began >= 5)) || die "QEMU was not delayed"
lab slow-qemu n1 0
guest_wait_ticks vm 5 60 || die "the guest does not tick"
is_refused disk_is_free || die "n2 does not see the lock"

say "a hang blocks one node, whose processes can be killed"
lab share hang n1
code=0
on n1 timeout 1 stat -f "$SHARED" || code=$?
[[ $code == 124 ]] || die "statfs did not block"
[[ $(on n2 ls "$SHARED") == vm.img ]] || die "n2 is affected"
lab share resume
guest_wait_ticks vm 5 60 || die "the guest does not continue"

say "locks end with the node, which mounts the share when it boots"
lab kill n1
disk_is_free || die "the lock has outlived n1"
lab start n1
on n1 findmnt -t fuse.glusterfs "$SHARED" || die "not mounted"

say "lost locks"
on n1 bash -c "exec 3>$SHARED/f; flock 3; echo a >&3
    while echo b >&3; do sleep 0.1; done; echo reopened >$SHARED/f" &
lab_wait_until 10 test -s "$QM_LAB_DIR/shared/f" || die "no writer"
is_false on n2 flock -n "$SHARED/f" true || die "not locked"
share_cut_off n1
on n2 flock -n "$SHARED/f" true || die "still locked"
lab share resume
lab_wait_until 10 on n2 grep reopened "$SHARED/f" || die "no write has failed"
wait

say "full, unmounted, off"
lab share fill
is_refused on n1 cp /bin/sh "$SHARED/sh" || die "not full"
lab share free
on n1 cp /bin/sh "$SHARED/sh"
on n2 cmp /bin/sh "$SHARED/sh"
lab share unmount n2
on n2 test ! -e "$SHARED/sh" || die "still mounted"
lab share off
on n2 test "$SHARED/sh" -ef "$QM_LAB_DIR/shared/sh" || die "not the directory"
no_failure_recorded
