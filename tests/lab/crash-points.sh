# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors

# Points QM_DEST at programs with crash points.  Call it before a node starts.
use_crash_points() {
    ! grep -q '^#define QM_CRASH_POINTS 1' "$QM_BUILD/config.h" || return 0
    export QM_SRC QM_BUILD QM_DEST
    if ! "$QM_SRC/tests/build.sh" crash >"$QM_BUILD/crash.log" 2>&1; then
        tail -n 20 "$QM_BUILD/crash.log" >&2
        echo "FAIL: cannot build the programs with crash points" >&2
        exit 1
    fi
    QM_DEST=$QM_BUILD/crash/dest
}

# What a process leaves that dies right after it has asked for a save: libvirt waits for
# the FIFO's reader with the domain locked.  No crash point hits that moment reliably.
abandon_save() { # NODE VM
    local dir disks
    dir=/run/quickmig/vm/$(on "$1" virsh -q domuuid "$2")
    mapfile -t disks < <(on "$1" virsh -q domblklist "$2" |
        awk '{ print "--diskspec=" $1 ",snapshot=no" }')
    on "$1" mkdir -p "$dir"
    on "$1" mkfifo "$dir/save-0.fifo"
    on "$1" virsh snapshot-create-as "$2" --live --no-metadata --memspec "$dir/save-0.fifo" \
        "${disks[@]}" &
    lab_wait_until 30 on "$1" sh -c 'grep -qs wait_for_partner /proc/[0-9]*/task/*/wchan'
}
