#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: it waits for hosts that do not answer
# timeout: 600
#
# quickmig send when the other host fails: the link is cut while disks are
# copied, and while memory is; its storage gets full.  The guest goes on here, and
# the same command brings it over when all is well again.  Both by libvirt's own
# migration and by copies.

# shellcheck source=send-functions.sh
. "$(dirname "$0")/send-functions.sh"

both=(vm1.img vm1-b.qcow2)

begin() { # TEXT: slowly, until it says so
    remember
    lab limit n1 40mbit cluster
    : >"$QM_LAB_DIR/said"
    on n1 quickmig send vm1 "$(uri n2)" --delete-disks --mode "$MODE" \
        >"$QM_LAB_DIR/said" 2>&1 &
    SENDING=$!
    lab_wait_until 60 grep -q "$1" "$QM_LAB_DIR/said" || fail "no $1"
}

must_fail() { # TEXT
    ! wait "$SENDING" || fail "it went well"
    lab limit n1 none cluster
    cat "$QM_LAB_DIR/said"
    grep -q "$1" "$QM_LAB_DIR/said" || fail "it does not say: $1"
}

there_and_back() {
    send n1 n2 --delete-disks || fail "not sent"
    goes_on n2
    nothing_left n1
    nothing_left n2 "${both[@]}"
    send n2 n1 --delete-disks || fail "not sent back"
    goes_on n1
}

cut_while() { # TEXT
    step "--- $MODE, the link is cut: $1"
    begin "$1"
    lab cut n1 cluster
    must_fail "keeps running here"
    goes_on n1
    nothing_left_of_disks n1
    lab heal n1 cluster
    there_and_back
}

# Its note stays, as long as something may be left there.
nothing_left_of_disks() {
    [[ $(on "$1" ls $IMAGES | sort | xargs) == "vm1-b.qcow2 vm1.img" ]] ||
        fail "files are left on $1"
}

full() {
    step "--- $MODE, its storage gets full"
    on n2 mkdir -p $IMAGES
    on n2 mount -t tmpfs -o size=300M tmpfs $IMAGES
    begin "copying memory"
    on n2 dd if=/dev/zero of=$IMAGES/other bs=1M status=none || :
    if [[ $MODE == live ]]; then
        must_fail "storage pool .* on n2 has only .* free"
    else
        must_fail "No space left"
    fi
    goes_on n1
    nothing_left n1 "${both[@]}"
    nothing_left n2 other
    on n2 umount $IMAGES
}

send_up --ip 10.77.0.101
for MODE in live quick; do
    cut_while "copying disks"
    cut_while "copying memory"
    full
done
disk_logs n1
echo "PASS"
