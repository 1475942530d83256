#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: a VM is sent some twenty-five times
# timeout: 900
#
# quickmig send, killed at each of its crash points (tests/crash/points): never
# two running copies, and the same command again brings the VM to the other
# host, without a restart, and leaves nothing behind.  And when the target dies at
# the one moment in which nobody knows who runs it.

# shellcheck source=send-functions.sh
. "$(dirname "$0")/send-functions.sh"
# shellcheck source=tests/lab/crash-points.sh
. "$QM_SRC/tests/lab/crash-points.sh"

both=(vm1.img vm1-b.qcow2)
HERE=n1 THERE=n2

order() { # POINT HOW
    on "$HERE" mkdir -p /run/quickmig
    # shellcheck disable=SC2016 # for the node's shell
    on "$HERE" sh -c 'echo "$0 quickmig $1" >/run/quickmig/crash' "$1" "$2"
}

taken() {
    on "$HERE" test ! -e /run/quickmig/crash
}

# A moment in which it runs nowhere is a pause, not a loss: who has its memory?
keeps() { # SIDE
    local nodes=("$HERE")
    case $1 in
    target) nodes=("$THERE") ;;
    either) nodes=("$HERE" "$THERE") ;;
    esac
    for node in "${nodes[@]}"; do
        virsh_on "$node" domstate vm1 2>/dev/null || :
    done | grep 'running\|paused' || fail "it is lost: not on ${nodes[*]}"
    ! runs_on n1 || ! runs_on n2 || fail "it runs on both"
}

again() {
    send "$HERE" "$THERE" --delete-disks || fail "the command does not mend it"
    goes_on "$THERE"
    nothing_left "$HERE"
    nothing_left "$THERE" "${both[@]}"
    read -r HERE THERE <<<"$THERE $HERE"
}

killed_at() { # MODE POINT SIDE
    local mode=$1
    shift
    step "--- $mode, killed at $1"
    remember
    order "$1" process
    ! send "$HERE" "$THERE" --delete-disks --mode "$mode" || fail "it was not killed"
    taken || fail "it did not come to $1"
    keeps "$2"
    again
}

killed_before_libvirt_saves() {
    step "--- libvirt waits for a save's reader"
    remember
    abandon_save "$HERE" vm1 || fail "libvirt does not wait"
    again
}

# On the way back, which a cancelled move takes.
cancelled_and_killed_at() { # POINT
    local pid
    step "--- cancelled, and killed at $1"
    remember
    order send-copied stop
    send "$HERE" "$THERE" --mode quick >/dev/null &
    lab_wait_until 60 taken || fail "it does not copy"
    order "$1" process
    pid=$(on "$HERE" pgrep -x quickmig)
    on "$HERE" kill -INT "$pid"
    on "$HERE" kill -CONT "$pid"
    wait $! || :
    taken || fail "it did not come to $1"
    keeps source
    again
}

# Nobody can know then who runs it.
target_dies() { # MODE
    local pid
    step "--- $1: the target dies when it was asked to run the VM"
    remember
    order send-asked stop
    on "$HERE" quickmig send vm1 "$(uri "$THERE")" --delete-disks --mode "$1" \
        >"$QM_LAB_DIR/said" 2>&1 &
    lab_wait_until 60 taken || fail "it does not come to that"
    lab kill "$THERE"
    pid=$(on "$HERE" pgrep -x quickmig)
    on "$HERE" kill -CONT "$pid"
    ! wait $! || fail "sent to a host that is dead"
    grep "it may run there" "$QM_LAB_DIR/said" || fail "it does not say so"
    ! runs_on "$HERE" || fail "it runs here"
}

# When that host is back it can be asked.
target_comes_back() {
    target_dies quick
    lab start "$THERE"
    listen "$THERE"
    on "$HERE" quickmig cancel vm1 || fail "not taken back"
    goes_on "$HERE"
    nothing_left "$HERE" "${both[@]}"
    nothing_left "$THERE"
}

# Somebody knows that it does not: and if it does, its leftovers are cleared.
target_is_lost() { # MODE
    target_dies "$1"
    on "$HERE" quickmig cancel vm1 --target-lost || fail "it does not go on"
    # libvirt ends it here before it runs there: its memory was there alone.
    if [[ $1 == live ]]; then
        guest_wait_boot vm1 "$BOOT" || fail "it does not boot"
        remember
    fi
    goes_on "$HERE"
    lab start "$THERE"
    listen "$THERE"
    again
}

use_crash_points
send_up --ip 10.77.0.101
while read -r scenario _ _ point side _; do
    [[ $# -eq 0 || " $* " == *" $point "* ]] || continue
    case $scenario:$point in
    *:send-taken-back | *:send-merged-back) cancelled_and_killed_at "$point" ;;
    sendlive:*) killed_at live "$point" "$side" ;;
    *) killed_at quick "$point" "$side" ;;
    esac
done < <(grep '^send' "$QM_SRC/tests/crash/points")
if [[ $# -eq 0 ]]; then
    killed_before_libvirt_saves
    target_comes_back
    target_is_lost quick
    target_is_lost live
fi
disk_logs "$HERE"
echo "PASS"
