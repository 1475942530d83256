#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# shares: a cluster of three nodes
# timeout: 120
#
# A disk that is a file, and a file server that keeps a dead node's locks for a
# while: the VM's start waits for them, and says so.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

# As a QEMU has locked it that nobody has heard of since.
lock() { # BYTE...
    python3 - "$DISK" "$QM_LAB_DIR/locked" "$@" <<'PYTHON' &
import fcntl, os, struct, sys, time
disk = os.open(sys.argv[1], os.O_RDONLY)
for at in sys.argv[3:]:
    fcntl.fcntl(disk, 37, struct.pack("hhqqi", fcntl.F_RDLCK, 0, int(at), 1, 0)) # F_OFD_SETLK
open(sys.argv[2], "w").close()
time.sleep(600)
PYTHON
    LOCKER=$!
    lab_wait_until 10 test -e "$QM_LAB_DIR/locked" || die "not locked"
    rm "$QM_LAB_DIR/locked"
}

waits() { # [TIMES]
    [[ $(log_count n1 'vm1.*is locked: waiting') -ge ${1:-1} ]]
}

cluster_up 3
vm_create vm1 file -- --ip 10.77.0.101
cluster_idle # Pacemaker has seen that it is off, and lets it alone
DISK=$(on n1 quickmig vault show vm1 --xml |
    sed -n "s/.*<source file=['\"]\([^'\"]*\).*/\1/p" | head -n 1)
DISK=$QM_LAB_DIR/shared/${DISK#"$SHARED/"}
[[ -s $DISK ]] || die "no disk: $DISK"

say "--- locked by a QEMU that writes"
lock 101 201
agent n1 vm1 start 2>"$QM_LAB_DIR/out" &
starting=$!
lab_wait_until 30 waits || die "it does not wait: $(<"$QM_LAB_DIR/out")"
kill "$LOCKER"
wait "$starting" || die "start: $(<"$QM_LAB_DIR/out")"
guest_wait_ticks vm1 5 60 || die "it does not tick"
agent n1 vm1 stop OCF_RESKEY_stop_action=poweroff 2>"$QM_LAB_DIR/out" ||
    die "stop: $(<"$QM_LAB_DIR/out")"

gives_way() {
    say "--- the wait gives way to the recovery of another VM"
    vm_create vm2 file
    vm_start vm2
    vm_remember vm2
    lock 101 201
    on n1 crm_resource --move -r vm1 -N n1 --quiet
    on n1 crm_resource -r vm1 --meta -p target-role -v Started
    lab_wait_until 30 waits 2 || die "it does not wait"
    on "$(vm_record vm2 owner)" pkill -KILL -f 'guest=[v]m2,'
    vm_other_boot vm2
    [[ $(log_count n1 "vm1.*continues it in the background") -eq 1 ]] || die "it kept waiting"
    kill "$LOCKER"
    guest_wait_ticks vm1 5 60 || die "it does not tick"
    on n1 quickmig poweroff vm1
}
with_all gives_way

say "--- locked for good"
lock 101 201
! agent n1 vm1 start OCF_RESKEY_CRM_meta_timeout="$(patient 15000)" \
    2>"$QM_LAB_DIR/out" || die "it has started"
grep -q "^ocf-exit-reason:.*vm1.img is still locked" "$QM_LAB_DIR/out" ||
    die "start: $(<"$QM_LAB_DIR/out")"
kill "$LOCKER"
agent n1 vm1 stop 2>"$QM_LAB_DIR/out" || die "stop: $(<"$QM_LAB_DIR/out")"
say "ok"
