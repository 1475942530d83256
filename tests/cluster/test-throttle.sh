#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: unit/throttle_plan_test and unit/converge_test have the logic
# shares: a cluster of three nodes
# timeout: 500
#
# A guest that dirties memory faster than the link is throttled instead of paused,
# with both transports, and runs at full speed again however the migration ends.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/direct.sh
. "$(dirname "$0")/direct.sh"

set_parameter() { # NAME VALUE
    ask_cluster crm_resource -r vm1 -p "$1" -v "$2"
    cluster_idle
}

# corosync and the storage's replies stay at full speed.
begin() { # [RATE]
    local rate=${1:-80mbit}
    FROM=$(vm_node vm1) TO=n1
    [[ $FROM != n1 ]] || TO=n2
    vm_remember vm1
    lab limit "$FROM" "$rate" storage
    on "$FROM" tc qdisc add dev br0 root tbf rate "$rate" burst 64k latency 20ms
    : >"$QM_LAB_DIR/nodes/$FROM/log/quickmig/quickmig.log"
}

end() {
    lab limit "$FROM" none storage
    on "$FROM" tc qdisc del dev br0 root
    cluster_idle
    vm_same_boot vm1
}

logged() { # TEXT
    grep -F "$1" "$QM_LAB_DIR/nodes/$FROM/log/quickmig/quickmig.log"
}

throttled() { # OPTION...
    local percent
    say "a busy guest is throttled: $*"
    begin
    on n3 quickmig move vm1 "$TO" "$@"
    end
    logged 'the guest is throttled by' || die "it was not throttled"
    is_false logged 'the guest is suspended'
    percent=$(on n3 quickmig history --json vm1 |
        jq '[.entries[] | select(.from == "SAVING")][-1].throttle')
    ((percent > 0)) || die "the history has no throttle"
}

_shown() {
    on n3 quickmig jobs --json | jq -e '.jobs[0].source.throttle > 0'
}

# A throttled vCPU is stopped most of the time.
_stops_seen() {
    # shellcheck disable=SC2016 # for the node's shell
    on "$FROM" sh -c 'pid=$(pgrep qemu-system) || exit 2
        for i in $(seq 50); do cat /proc/$pid/task/*/stat; done | grep ") t "'
}

killed() {
    say "kill -9 lifts the throttle"
    begin
    ask_cluster crm_attribute -n maintenance-mode -v true
    agent "$FROM" vm1 migrate_to OCF_RESKEY_CRM_meta_migrate_target="$TO" \
        OCF_RESKEY_downtime_limit=1 &
    lab_wait_until 60 _shown || die "jobs shows no throttle"
    lab_wait_until 10 _stops_seen >/dev/null || die "no vCPU is stopped"
    on "$FROM" pkill -KILL -f 'quickmig/VirtualMachine migrate_to'
    wait || true
    is_false _stops_seen
    guest_wait_ticks vm1 20 30 || die "the guest does not run"
    lab limit "$FROM" none storage
    agent "$FROM" vm1 start
    ask_cluster crm_attribute -n maintenance-mode -v false
    end
}

stays() { # OPTION...
    local output
    say "on_downtime_exceeded=cancel leaves it where it is: $*"
    set_parameter on_downtime_exceeded cancel
    set_parameter max_throttle 0
    set_parameter downtime_limit 20
    begin 32mbit # even a guest that gets little CPU time dirties more
    output=$(is_refused on n3 quickmig move vm1 "$TO" "$@" 2>&1) || die "it was moved"
    grep 'the downtime would exceed 20 ms' <<<"$output" || die "no reason: $output"
    end
    [[ $(vm_node vm1) == "$FROM" ]] || die "it has left $FROM"
    is_false logged 'the guest is suspended'
    is_false logged 'the guest is throttled'
}

planned() {
    say "plan measures the dirty rate"
    on n3 quickmig plan vm1 "$FROM"
    on n3 quickmig plan vm1 "$FROM" --json |
        jq -e '.dirty_rate > 10e6 and .expected_throttle > 0' || die "not predicted"
    lab_wait_until 10 log_count_exceeds "$(vm_node vm1)" "measurement of vm1 done" 0 ||
        die "the log does not name the VM"
}

cluster_up 3
for node in $NODES; do on "$node" quickmigd; done
VAULT_SIZE=1G vm_create vm1 lun -- --live-safe --memory 192 --fill 32 --dirty 60
vm_start vm1
throttled --mode live
planned
with_all killed
if wants_all direct; then
    direct_up
    set_parameter migration_uri "$MIGRATION_URI"
    throttled --mode direct
    stays --mode direct
    stays --mode live
    for node in $NODES; do on "$node" pkill -x sshd; done
fi
say "ok"
