#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: no promise of safety
# timeout: 500
#
# A VM that is down says why, all of it, and what to do.  It starts although
# Pacemaker has forgotten that its node was fenced, as long as a node has noted
# it; and, where a host and its management board have lost power together, after
# an administrator's word.  All of it with a corosync.conf that names no node.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

NOTES=/var/lib/quickmig/nodes

knows_boot() { # NODE OF
    on "$1" grep -qs '^id=' "$NOTES/$2"
}

has_noted() { # NODE OF
    on "$1" grep -qsx witnessed=true "$NOTES/$2"
}

# says NODE PATTERN: below "vm1 is down:"
says() {
    OUT=$(on "$1" quickmig status vm1 2>&1 | sed -n '/^vm1 is down:/,$p')
    grep -q -- "$2" <<<"$OUT"
}

status_says() { # NODE PATTERN
    lab_wait_until 60 says "$1" "$2" ||
        die "status: no \"$2\": $(on "$1" quickmig status vm1 2>&1)"
}

doctor_says() { # NODE PATTERN
    OUT=$(on "$1" quickmig doctor 2>&1) || true
    grep -q -- "$2" <<<"$OUT" || die "doctor: no \"$2\": $OUT"
}

others() { # NODE: those that are not it
    local n
    for n in $NODES; do [[ $n == "$1" ]] || echo "$n"; done
}

# As crmsh up to 4.6 writes corosync.conf.
nameless_nodes() {
    local from to
    from=$(vm_node vm1)
    to=$(others "$from" | head -n 1)
    say "--- moved, and drained, by names that corosync does not know"
    ! on n1 corosync-cmapctl -g nodelist.node.0.name >/dev/null 2>&1 ||
        die "it knows them"
    vm_remember vm1
    on n1 quickmig move vm1 "$to" --yes || die "not moved"
    vm_wait_node vm1 "$to"
    on n1 quickmig drain "$to" --yes || die "not drained"
    on n1 quickmig undrain "$to" --stay || die "not undrained"
    cluster_idle
    [[ $(vm_node vm1) != "$to" ]] || die "it is still on $to"
    vm_same_boot vm1
}

# Kept from starting until the history is gone, and the notes are, too.
forgotten_fencing() {
    local dead n live
    dead=$(vm_node vm1)
    live=$(others "$dead" | head -n 1)
    say "--- $dead dies, and Pacemaker's history is cleaned"
    vm_remember vm1
    for n in $(others "$dead"); do
        lab_wait_until 60 knows_boot "$n" "$dead" || die "$n knows no boot"
        on "$live" cibadmin --create --scope constraints --xml-text \
            "<rsc_location id='ban-$n' rsc='vm1' node='$n' score='-INFINITY'/>"
    done
    lab kill "$dead"
    for n in $(others "$dead"); do
        lab_wait_until 60 has_noted "$n" "$dead" || die "$n has noted nothing"
    done
    cluster_idle
    status_says "$live" 'no node may run it'
    on "$live" stonith_admin --cleanup --history "$dead" >/dev/null
    for n in $(others "$dead"); do
        on "$n" mv "$NOTES" "$NOTES.away"
        on "$live" cibadmin --delete --xml-text "<rsc_location id='ban-$n'/>"
    done
    cluster_idle
    say "nobody can prove it:"
    for n in $(others "$dead"); do
        status_says "$live" "start on $n: .*$dead is lost, but was not fenced \
since .*--confirm $dead; VM vm1 is RUNNING on $dead"
    done
    echo "$OUT"
    doctor_says "$live" "vm1: it is down: .*was not fenced since"
    for n in $(others "$dead"); do
        on "$n" sh -c "rm -rf $NOTES && mv $NOTES.away $NOTES"
    done
    on "$live" crm_resource --cleanup -r vm1 >/dev/null 2>&1
    cluster_idle
    vm_other_boot vm1
    lab start "$dead"
    cluster_idle
}

no_power() {
    local dead live
    dead=$(vm_node vm1)
    live=$(others "$dead" | head -n 1)
    say "--- $dead and its management board lose power"
    vm_remember vm1
    lab fencing fail
    lab kill "$dead"
    status_says "$live" "$dead, which ran it, is lost and cannot be fenced"
    echo "$OUT"
    status_says "$live" "fix: stonith_admin --confirm $dead"
    grep -q '^vm1 .* DOWN ' <<<"$(on "$live" quickmig status vm1)" ||
        die "status shows it running"
    doctor_says "$live" "vm1: it is down: $dead"
    doctor_says "$live" "stonith_admin --confirm $dead"
    lab_wait_until 40 on "$live" sh -c "quickmig events | grep 'fencing-failed .*--confirm $dead'" ||
        die "no event says so"
    on "$live" stonith_admin --confirm "$dead" >/dev/null
    cluster_idle
    vm_other_boot vm1
}

LAB_UP_OPTIONS=(--nameless)
cluster_up 3
node_daemons_up
vm_create vm1 lun -- --ip 10.77.0.101
vm_start vm1
nameless_nodes
forgotten_fencing
no_power
say "ok"
