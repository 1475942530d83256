#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: each case waits for the timeouts of several actions
# timeout: 1200
#
# Stops and migrations that meet an unreachable file server.  QM_STEPS selects
# some of the steps.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/direct.sh
. "$(dirname "$0")/direct.sh"
# shellcheck source=tests/cluster/pools.sh
. "$(dirname "$0")/pools.sh"
# shellcheck source=tests/cluster/share-outage.sh
. "$(dirname "$0")/share-outage.sh"

recovers() {
    nobody_is_fenced
    lab share resume
    await_no_hold
    LAB_POLL=1 lab_wait_until 60 is_running || die "web does not run again"
    cluster_idle
    vm_same_boot web
    on n3 crm_resource --clear -r web
    on n3 crm_resource --cleanup -r web
    cluster_idle
    await_health web unknown
}

is_running() {
    [[ $(vm_record web state) == RUNNING && -n $(vm_node web) ]]
}

# Runs COMMAND, and starts the outage when NODE logs PATTERN.
outage_at() { # NODE PATTERN COMMAND...
    local before
    before=$(log_count "$1" "$2")
    on n3 "${@:3}" &
    LAB_POLL=0.01 lab_wait_until 30 log_count_exceeds "$1" "$2" "$before" ||
        die "$1 does not log $2"
    lab share wedge
    wait
}

standby_of_cut_node() {
    lab share wedge "$here"
    await_health web no-storage
    answers "$there" "$HUNG" status
    on n3 crm_standby -N "$here" -v on
    await_postponed web
    recovers
    [[ $(vm_node web) != "$here" ]] || die "web has not left $here"
    on n3 crm_standby -N "$here" -v off
}

during_copy() {
    outage_at "$here" "RUNNING -> SAVING" crm_resource --move -r web -N "$there"
    cluster_idle
    recovers
}

during_precopy() {
    local output=$QM_LAB_DIR/move.out
    outage_at "$here" "RUNNING -> SAVING" \
        sh -c "quickmig move web $there --timeout $(patient 30) 2>$output"
    grep -F "is waiting: $HUNG" "$output" || die "move names no server: $(<"$output")"
    cluster_idle
    recovers
}

after_commit() {
    outage_at "$here" "SAVING -> SAVED" crm_resource --move -r web -N "$there"
    cluster_idle
    recovers
}

during_direct() {
    direct_up
    on n3 crm_resource -r web -p migration_uri -v "$MIGRATION_URI"
    on n3 crm_resource -r web -p mode -v direct
    cluster_idle
    during_copy
}

during_stop() {
    outage_at "$here" "RUNNING -> SAVING" \
        crm_resource -r web --meta -p target-role -v Stopped
    cluster_idle
    on n3 crm_resource -r web --meta -p target-role -v Started
    recovers
}

# The way out if the server stays unreachable for one node.
poweroff_is_obeyed() {
    share_cut_off "$here"
    await_health web no-storage
    ends "$there" 0 quickmig poweroff web
    says "its vault says RUNNING until the next start"
    vm_is_gone web || die "web still runs"
    ends "$there" 0 quickmig start web
    vm_other_boot web
    nobody_is_fenced
    lab share resume
}

# The same after a standby has asked for a stop.
poweroff_after_postponed_stop() {
    share_cut_off "$here"
    await_health web no-storage
    on n3 crm_standby -N "$here" -v on
    await_postponed web
    ends "$there" 0 quickmig poweroff web
    vm_is_gone web || die "web still runs"
    ends "$there" 0 quickmig start web
    vm_other_boot web
    lab share resume
    on n3 crm_standby -N "$here" -v off
    await_no_hold
}

shared_cluster_up
vm_create web file -- --live-safe
# As protect does: quickmigd stops after the VM.
on n1 cibadmin --create --scope constraints --xml-text "<rsc_order id='web-node'
    first='web' first-action='stop' then='node-clone' then-action='stop'
    symmetrical='false'/>"
start_impatient web
for step in ${QM_STEPS:-during_copy after_commit during_stop during_precopy \
    standby_of_cut_node during_direct poweroff_is_obeyed \
    poweroff_after_postponed_stop}; do
    cluster_idle
    here=$(vm_node web)
    there=$(other_node web)
    say "$step: web is on $here"
    "$step"
done
