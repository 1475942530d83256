#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# shares: a cluster of three nodes
# all: no promise of safety
# timeout: 500
#
# A guest that somebody paused stays paused when it is moved, or stopped and
# started, and "quickmig status" says so; a start continues one that was left
# paused.  After a restore the guest's clock is right, set through its agent.  A
# guest that shuts itself down is booted again, and counts as one failure, or it
# stays off.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

is_paused() { # yes|no
    local node state
    node=$(vm_node vm1)
    [[ -n $node ]] || die "vm1 does not run"
    state=$(on "$node" virsh -q domstate vm1 | head -n 1)
    [[ $1 == yes && $state == paused || $1 == no && $state == running ]] ||
        die "vm1 on $node is $state"
}

status_says() { # TEXT
    grep -q "$1" <<<"$(on n1 quickmig status --wide vm1)"
}

# How many ms the guest's clock is behind this host's.
behind() {
    local node answer now
    node=$(vm_node vm1)
    answer=$(on "$node" virsh -q qemu-agent-command vm1 \
        '{"execute":"guest-get-time"}') || die "no answer"
    now=$(now_wall_ms)
    echo $((now - $(jq .return <<<"$answer") / 1000000))
}

clock_is_right() {
    local late
    late=$(behind)
    say "the guest's clock is $late ms behind"
    [[ $late -lt 1000 && $late -gt -1000 ]] || die "the clock is wrong"
}

clock() {
    say "--- stopped for 5 s"
    # Also wrong before: an emulated guest may take its time to boot.
    vm_remember vm1
    on n1 crm resource stop vm1
    cluster_idle
    sleep 5 # what the clock would miss
    on n1 crm resource start vm1
    cluster_idle
    vm_same_boot vm1
    grep -q 'clock: set' "$QM_LAB_DIR/nodes/$(vm_node vm1)"/log/quickmig/*.log ||
        die "the clock was not set"
    clock_is_right
}

paused() {
    local from to=n1
    from=$(vm_node vm1)
    [[ $from != n1 ]] || to=n2
    say "--- paused on $from"
    vm_remember vm1
    on "$from" virsh -q suspend vm1
    lab_wait_until 60 status_says 'RUNNING (paused)' ||
        die "status: $(on n1 quickmig status --wide vm1)"
    vm_move vm1 "$to"
    is_paused yes
    status_says 'RUNNING (paused)' || die "status: $(on n1 quickmig status --wide vm1)"
    say "--- and moved back"
    vm_move vm1 "$from"
    is_paused yes
    on n1 crm resource stop vm1
    cluster_idle
    status_says 'SAVED (paused)' || die "status: $(on n1 quickmig status --wide vm1)"
    on n1 crm resource start vm1
    cluster_idle
    is_paused yes
    on "$(vm_node vm1)" virsh -q resume vm1
    vm_same_boot vm1
    lab_wait_until 60 status_says 'RUNNING  ' ||
        die "status: $(on n1 quickmig status --wide vm1)"
}

# Pacemaker thinks that it is stopped: then nobody waits for it to stay paused.
left_paused() {
    local node
    node=$(vm_node vm1)
    say "--- left paused, then started"
    # Nor does a monitor see it.
    on n1 crm_resource -r vm1 --meta -p maintenance -v true
    cluster_idle
    on "$node" virsh -q suspend vm1
    agent "$node" vm1 start || die "start"
    is_paused no
    on n1 crm_resource -r vm1 --meta -d maintenance
    cluster_idle
    vm_same_boot vm1
}

power_button() {
    local node
    node=$(vm_node vm1)
    vm_remember vm1
    on "$node" virsh -q shutdown vm1 --mode acpi
}

fail_count() {
    on n1 crm_mon -1rf | sed -n 's/.*vm1:.*fail-count=\([^ ]*\).*/\1/p'
}

# As doc/guides/policies.md has it.
shut_down_from_inside() {
    local node i
    say "--- shut down from inside: twice it is booted there, then elsewhere"
    node=$(vm_node vm1)
    on n1 crm_resource -r vm1 --meta -p migration-threshold -v 3
    cluster_idle
    for i in 1 2 3; do
        power_button
        vm_other_boot vm1
        cluster_idle
        if [[ $i -lt 3 ]]; then
            [[ $(fail_count) == "$i" ]] || die "fail count $(fail_count), not $i"
            [[ $(vm_node vm1) == "$node" ]] || die "failure $i moved it"
        fi
    done
    [[ $(vm_node vm1) != "$node" ]] || die "it stays after three failures"
    on n1 crm_resource --cleanup -r vm1
    on n1 crm_resource -r vm1 --meta -d migration-threshold
    cluster_idle
}

is_off() {
    vm_is_gone vm1 && [[ $(vm_record vm1 state) == OFF ]]
}

monitor_is_first() {
    local node pid before line='waiting for quickmigd to notify'
    say "--- the same, and a monitor finds it before quickmigd does"
    vm_start vm1
    vm_other_boot vm1
    vm_remember vm1
    node=$(vm_node vm1)
    before=$(log_count "$node" "$line")
    pid=$(on "$node" pgrep -ox quickmigd)
    on "$node" kill -STOP "$pid"
    power_button
    lab_wait_until 60 log_count_exceeds "$node" "$line" "$before" || die "no monitor waits"
    on "$node" kill -CONT "$pid"
    lab_wait_until 60 is_off || die "vm1 is $(vm_record vm1 state)"
    cluster_idle
    is_off || die "it was booted again"
    [[ -z $(fail_count) ]] || die "that is counted: $(fail_count)"
}

stays_off() {
    say "--- shut down from inside, and to stay off"
    on n1 crm_resource -r vm1 -p on_guest_shutdown -v stop
    cluster_idle
    power_button
    lab_wait_until 60 is_off || die "vm1 is $(vm_record vm1 state)"
    cluster_idle
    is_off || die "it was booted again"
    [[ -z $(fail_count) ]] || die "that is counted: $(fail_count)"
    monitor_is_first
    say "--- a crash is another matter"
    vm_start vm1
    vm_other_boot vm1
    vm_remember vm1
    on "$(vm_node vm1)" virsh -q destroy vm1
    vm_other_boot vm1
    cluster_idle
}

cluster_up 3
node_daemons_up
vm_create vm1 lun -- --ip 10.77.0.101 --agent
vm_start vm1
if [[ $# -gt 0 ]]; then # some of them, by hand
    for step; do $step; done
    exit
fi
clock
paused
left_paused
shut_down_from_inside
stays_off
say "ok"
