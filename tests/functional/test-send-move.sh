#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 240
#
# quickmig send: a running VM with a raw and a qcow2 disk goes to a host that is
# in no cluster with its own, and back: same boot, memory and disks intact,
# nothing left behind.  What speaks against it is told before anything is
# touched.  The copy that stays on the source cannot start.

# shellcheck source=send-functions.sh
. "$(dirname "$0")/send-functions.sh"
# shellcheck source=tests/lab/crash-points.sh
. "$QM_SRC/tests/lab/crash-points.sh"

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

use_crash_points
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
[[ $(virsh_on n2 domblklist vm1 | awk '{ print $2 }' | xargs) == \
    "$IMAGES/vm1.img $IMAGES/vm1-b.qcow2" ]] || fail "its disks on n2"
cannot_start n2
is_false is_blocked n1 || fail "the block has been sent along"
refused "outdated copy" n2 n1 --offline
refused "virsh undefine it there" n1 n2

# In both modes the guest may run at the destination from this point on.
interrupted() { # MODE POINT
    step "--- $1, killed at $2"
    on n1 sh -c "echo $2 quickmig process >/run/quickmig/crash"
    ! send n1 n2 --mode "$1" || fail "it was not killed"
    is_blocked n1 || fail "the old copy could start"
}

drop_old_copy() { # NODE
    virsh_on "$1" undefine vm1
    on "$1" rm "${both[@]/#/$IMAGES/}"
}

drop_old_copy n2
interrupted quick send-asked
on n2 sh -ec "ln $IMAGES/*memory* /var/lib/memory; grep -q 'Linux version' /var/lib/memory"
on n1 quickmig cancel vm1 || fail "not taken back"
on n2 sh -c 'tr -d "\0" </var/lib/memory | cmp - /dev/null' || fail "its memory is left on n2"
is_false is_blocked n1 || fail "the VM cannot boot again"
goes_on n1
interrupted live send-resumed
cannot_start n1
send n1 n2 || fail "not completed"
cannot_start n1
goes_on n2

step "as a script"
drop_old_copy n1
on n2 quickmig send vm1 "$(uri n1)" --script >"$QM_LAB_DIR/script"
on n2 sh "$QM_LAB_DIR/script" || fail "the script failed"
cannot_start n2
goes_on n1
disk_logs n1

step "off, and the old copy is started on purpose"
drop_old_copy n2
send n1 n2 --offline || fail "not sent"
cannot_start n1
is_false is_blocked n2 || fail "the block has been sent along"
virsh_on n1 dumpxml vm1 | sed '/<sysinfo/,/<.sysinfo>/d' | virsh_on n1 define /dev/stdin
virsh_on n1 start vm1 --paused || fail "the old copy is lost"
echo "PASS"
