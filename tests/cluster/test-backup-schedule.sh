#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: it waits for the clock
# timeout: 1200
#
# The cluster's backup schedule, its bandwidth limit, and rehearsed restores.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/tools.sh
. "$(dirname "$0")/tools.sh"
BACKUP=$SHARED/backup COPY=quickmig-restore-test

has() { # VM CONDITION
    on n1 quickmig status --json "$1" | jq -e ".vms[0] | $2"
}

await() { # VM CONDITION
    LAB_POLL=3 lab_wait_until 120 has "$@" || die "$1 lacks $2: $(on n1 quickmig status)"
}

has_passed() { # TIME
    [[ $(date +%s) -ge $1 ]]
}

# Sets START.
schedule_soon() { # OPTION...
    START=$((($(date +%s) + 70) / 60 * 60))
    SCHEDULE=(on n1 quickmig schedule set "$BACKUP" --at "$(date -d "@$START" +%H:%M)" "$@")
    "${SCHEDULE[@]}"
}

refusals() {
    refuses 0 'No backups are scheduled' on n1 quickmig schedule show
    refuses 4 'not a directory' on n1 quickmig schedule set "$BACKUP"
    on n1 mkdir "$BACKUP"
    refuses 2 'such as 01:30' on n1 quickmig schedule set "$BACKUP" --at 24:00
    refuses 2 '1M or more' on n1 quickmig schedule set "$BACKUP" --bandwidth 100
}

one_night() {
    schedule_soon --keep-daily 7 --exclude spare --rehearse
    "${SCHEDULE[@]}" --json | jq -e '.changed == false' || die "the same schedule is a change"
    await web '.restore_test.result == "passed"'
    await off '.restore_test.result == "unconfirmed"'
    has web ".backup.time_us >= $START * 1e6" || die "the backup was early"
    has spare '.backup == null' || die "an excluded VM was backed up"
    refuses 0 'web: restore rehearsed .* answered' on n2 quickmig status web
    refuses 0 'off had a rehearsed restore' on n2 quickmig events
    [[ $(find "$QM_LAB_DIR/shared/backup" -name '*.label' | wc -l) == 2 ]] || die "repeated backups"
}

copy_runs() {
    on n1 virsh dumpxml $COPY >"$QM_LAB_DIR/copy.xml"
}

isolation() {
    on n1 quickmig restore web "$BACKUP" --rehearse &
    lab_wait_until 60 copy_runs || die "there is no copy"
    on n1 pkill -KILL -f -- '^quickmig restore .*--rehearse'
    wait $! || true
    is_false grep -E "<interface|$SHARED|console/web" "$QM_LAB_DIR/copy.xml" ||
        die "the copy has something of the original"
    eventually "the copy outlives its command" is_false copy_runs
    refuses 1 'agent does not answer' on n1 quickmig restore web "$BACKUP" --rehearse --timeout 1
    omits quickmig-restore on n1 ls /var/tmp || die "files are left"
    prints 'rehearsed restore has failed' on n2 quickmig doctor || die "doctor is silent"
    refuses 0 'web failed a rehearsed restore' on n1 quickmig events
    follow n2 backups
}

# Its node fails before the start, and is fenced only after it.
missed_night() {
    [[ $(vm_node web) == n2 ]] || move_away web
    lab fencing fail
    schedule_soon
    lab kill n2
    lab_wait_until 70 has_passed $((START + 5))
    lab fencing honest
    on n1 stonith_admin --confirm n2
    await web ".backup.time_us >= $START * 1e6"
    await spare ".backup.time_us >= $START * 1e6"
}

overdue() {
    local later=(on n1 env "LD_PRELOAD=$QM_BUILD/tests/cluster/.libs/skewed-clock.so")
    omits 'is missing' "${later[@]}" QM_SKEW_S=$((35 * 3600)) quickmig status || die "early alarm"
    prints 'was scheduled for' "${later[@]}" QM_SKEW_S=$((37 * 3600)) quickmig status web ||
        die "no alarm"
    on n1 quickmig schedule remove
    omits '"quickmig-backup' on n1 cibadmin -Q -o crm_config || die "properties are left"
}

# Only a lower bound: writing and reading back 17 MiB at 2 MiB/s.
bandwidth() {
    local began=$SECONDS
    qemu-img resize -q "$QM_LAB_DIR/shared/off.qcow2" 32M
    qemu-io -c 'write -q 1M 17M' "$QM_LAB_DIR/shared/off.qcow2"
    on n1 quickmig backup off "$BACKUP" --no-compress --bandwidth 2M
    [[ $((SECONDS - began)) -ge 15 ]] || die "the limit is ignored"
}

cluster_up 2
qcow2_define n1 web --live-safe --memory 96 --agent --ip 10.77.0.101
protect n1 web
on n1 quickmig pool add vms "$SHARED/vaults"
for vm in off spare; do
    tiny_define n2 $vm
    on n2 quickmig protect $vm --stopped --force
done
lab_wait_until 90 at web virsh qemu-agent-command web '{"execute":"guest-ping"}' || die "no agent"
for step in refusals one_night isolation bandwidth missed_night overdue; do
    say "--- ${step//_/ }"
    $step
done
say "ok"
