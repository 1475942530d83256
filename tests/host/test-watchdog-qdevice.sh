#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 3000
# all: it boots three emulated hosts, and one of them twice again
#
# Fencing by watchdog alone, on two nodes with a quorum device on n3.  Once SBD has a disk,
# a node that is cut off keeps running, and Pacemaker's report of a fencing must not count.

# shellcheck source=tests/host/trio.sh
. "${QM_SRC:?the source directory}/tests/host/trio.sh" || exit 1
isolate "$@"
DISK=/dev/vdd

on_members() { # SCRIPT
    local first
    on n1 sh -ec "$1" &
    first=$!
    if ! on n2 sh -ec "$1" || ! wait $first; then fail "this fails: $1"; fi
}

# The server is on link 0, so a node that is cut off loses it, too.  It has to be
# patient with heartbeats: a busy host's time passes more slowly than an idle one's.
use_quorum_device() {
    local device='device {\nmodel: net\nvotes: 1\nnet {\nhost: 10.1.0.3\ntls: off\nalgorithm: ffsplit\n}\n}'
    remove_board
    on_both on_host systemctl stop pacemaker corosync
    works n3 sh -c 'echo "COROSYNC_QNETD_OPTIONS=\"-s off -S dpd_interval_coefficient=6\"" \
        >>/etc/default/corosync-qnetd && systemctl start corosync-qnetd'
    on_members "sed -zi 's/ node {\n  name: n3[^}]*}\n//; s/corosync_votequorum\n/&$device\n/' \
            /etc/corosync/corosync.conf
        CIB_file=/var/lib/pacemaker/cib/cib.xml cibadmin --delete --xml-text '<node id=\"3\"/>'
        systemctl enable corosync-qdevice"
    # shellcheck disable=SC2034 # for pair.sh
    NODES=(n1 n2) PAIR_MEMBERS='n1 n2'
    cleanup_fn at n3 host_end
    on_members 'systemctl start pacemaker corosync-qdevice'
    at n1 _pair_is_one || fail "no cluster: $(on n1 crm_mon --one-shot 2>&1)"
}

add_disk() {
    pair_on n2
    settled
    works n1 quickmig cluster stop --yes
    works n1 sbd -d $DISK -1 10 -4 20 create
    on_members "systemctl stop pacemaker corosync
        echo SBD_DEVICE=$DISK >>/etc/default/sbd"
    on_members 'systemctl start pacemaker corosync-qdevice'
    at n1 _pair_is_one || fail "no cluster: $(on n1 crm_mon --one-shot 2>&1)"
    works n1 quickmig cluster start
}

# With "freeze", n2 keeps its guest however long n1 takes.
unarmed_watchdog() {
    step "a partition, with a disk that no fence device uses"
    works n1 crm_attribute --name no-quorum-policy --update freeze
    works n1 crm configure location on-n2 "$VM" 10000: n2
    works n1 quickmig start "$VM"
    remember n2
    at n1 host_doctor
    host_finds sbd || fail "the doctor does not see it"
    works n1 quickmig status "$VM"
    [[ $OUT == *'would not reset a failed node'* ]] || fail "status does not show it: $OUT"
    cable cut n2 0 1
    at n1 host_waits 300 "grep -q 'its sbd has a disk' $LOG" ||
        fail "n1 does not refuse: $(on n1 tail $LOG)"
    [[ $(leases_ended) -eq $FAILOVERS ]] || fail "the lease was ended"
    same_boot n2
}

# As the guide's pcs command does it.
shorten_timeouts() {
    local values
    values=$(grep -om 1 'timeout=[0-9]* sync_timeout=[0-9]*' "$QM_SRC/doc/$PAGE" |
        sed 's/=/: /g; s/ sync/\\nsync/') || fail "the guide has no timeouts"
    on_members "sed -i 's/^votes: 1/&\n$values/' /etc/corosync/corosync.conf"
}

trio_ready
use_quorum_device
shorten_timeouts
turn_watchdog_on
trio_protect
doctor_accepts_fencing
fails_over "two nodes, a partition" cable cut n2 0 1
n2_returns
fails_over "two nodes, power loss" kill -KILL "${PAIR_PID[n2]}"
disk_is_intact
add_disk
unarmed_watchdog
