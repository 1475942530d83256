#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 900
# all: the simulated cluster has these cases, except the last
#
# A save and a restore give way to a failover, unless the save makes room for it.  A failed
# start is retried, killed commands are finished, and one node of two starts the VMs after
# a power failure.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

start_on() { # NODE VM KIND
    vm_create "$2" "$3" compress=none -- --tick 1000 --disk 1000
    on "$1" crm_resource --move -r "$2" -N "$1" --quiet
    vm_start "$2"
    on "$1" crm_resource --clear -r "$2"
    vm_remember "$2"
}

logged() { # PATTERN
    [[ $(log_count "$DC" "$1") -gt 0 ]]
}

is_saving() {
    on "$DC" sh -c 'ls /run/quickmig/vm/*/save-*.fifo'
}

# The DC survives: a new one would not wait for the stop.
save_gives_way() {
    local stop began
    lab limit "$DC" 8mbit storage
    on "$DC" quickmig stop big &
    stop=$!
    lab_wait_until 30 is_saving || die "big is not being saved"
    lab kill "$OTHER"
    began=$SECONDS
    lab_wait_until 60 logged "web.*cold boot" || die "web does not fail over"
    echo "shown: failover during a save: $((SECONDS - began)) s"
    logged "its stop is postponed: it gives way" || die "the save has not given way"
    lab limit "$DC" none storage
    wait "$stop" || die "quickmig stop fails"
    [[ $(vm_record big state) == SAVED ]] || die "big is not saved"
    vm_other_boot web
}

is_loading() {
    on "$DC" pgrep -f 'guest=[b]ig,.*-incoming'
}

restore_gives_way() {
    local start
    vm_remember web
    lab limit "$DC" 8mbit storage
    on "$DC" quickmig start big &
    start=$!
    lab_wait_until 30 is_loading || die "big is not being restored"
    on "$DC" pkill -KILL -f 'guest=[w]eb,'
    vm_other_boot web
    logged "continues it in the background" || die "the restore has not given way"
    lab limit "$DC" none storage
    wait "$start" || die "quickmig start fails"
    vm_same_boot big
    on "$DC" quickmig stop big
}

has_resumed_twice() {
    [[ $(log_count "$DC" "big.*guest runs, paused") -eq 2 ]]
}

failed_start() {
    lab libvirtd "$DC" stop
    on "$DC" crm_resource -r big --meta -p target-role -v Started
    lab_wait_until 120 logged "start of big failed" || die "big starts without libvirt"
    cluster_idle
    # Pacemaker's history keeps only this later failure.
    on "$DC" crm_resource --fail -r big --node "$DC"
    lab libvirtd "$DC" start
    LAB_POLL=1 lab_wait_until 60 has_resumed_twice || die "big stays down"
    vm_same_boot big
}

cib_has() { # TEXT
    [[ $(on "$DC" cibadmin --query) == *"$1"* ]]
}

cib_lacks() { # TEXT
    local cib
    cib=$(on "$DC" cibadmin --query) && [[ $cib != *"$1"* ]]
}

killed_commands() {
    vm_remember web
    lab libvirtd "$DC" freeze
    on "$DC" quickmig reboot web &
    lab_wait_until 30 cib_has web-reboot-stopped || die "web is not being rebooted"
    on "$DC" pkill -KILL -f 'quickmig [r]eboot'
    lab libvirtd "$DC" thaw
    LAB_POLL=1 lab_wait_until 120 logged "finishing an interrupted reboot" || die "web stays down"
    vm_other_boot web
    cib_lacks web-reboot- || die "the reboot's settings are left"
    is_false logged "cannot remove the settings" || die "a removal has failed"
}

killed_move() {
    vm_remember web
    lab start "$OTHER"
    cluster_idle
    lab limit "$DC" 8mbit storage
    on "$DC" quickmig move web "$OTHER" --mode quick &
    lab_wait_until 60 cib_has cli-prefer-web || die "web is not being moved"
    on "$DC" pkill -KILL -f 'quickmig [m]ove'
    lab limit "$DC" none storage
    vm_wait_node web "$OTHER"
    LAB_POLL=1 lab_wait_until 120 cib_lacks cli-prefer-web || die "the constraint is left"
    cluster_idle
    [[ $(vm_node web) == "$OTHER" ]] || die "web has moved back"
    vm_same_boot web
}

kill_other() {
    vm_remember web
    : >"$QM_LAB_DIR/fence.log"
    lab kill "$OTHER"
    lab_wait_until 60 grep -q "$OTHER" "$QM_LAB_DIR/fence.log" || die "$OTHER was not fenced"
}

# The ban keeps web's start out of the first transition, as a failed start would.
save_after_fencing() {
    local stop began
    on "$DC" crm_resource --ban -r web -N "$DC" --quiet
    lab limit "$DC" 8mbit storage
    kill_other
    on "$DC" quickmig stop big &
    stop=$!
    lab_wait_until 30 is_saving || die "big is not being saved"
    on "$DC" crm_resource --clear -r web
    began=$SECONDS
    lab_wait_until 30 logged "gives way: the recovery of web" || die "the save has not given way"
    echo "shown: a save gives way to a stalled failover: $((SECONDS - began)) s"
    vm_other_boot web
    lab limit "$DC" none storage
    wait "$stop" || die "quickmig stop fails"
}

# A busy DC runs one action at a time, so the save precedes the fencing.
save_makes_room() {
    local before node vm
    on "$DC" quickmig start big
    lab start "$OTHER"
    cluster_idle
    on "$DC" quickmig move web "$OTHER"
    for node in n1 n2; do
        on "$DC" crm_attribute --node "$node" --utilization --name slots --update 1
    done
    for vm in big web; do
        on "$DC" crm_resource -r "$vm" --utilization -p slots -v 1
    done
    on "$DC" crm_resource -r web --meta -p priority -v 10
    on "$DC" crm_attribute --name batch-limit --update 1
    on "$DC" crm_attribute --name placement-strategy --update utilization
    cluster_idle
    before=$(log_count "$DC" "gives way")
    lab limit "$DC" 24mbit storage
    kill_other
    vm_other_boot web
    [[ $(log_count "$DC" "gives way") == "$before" ]] || die "the save has given way"
    [[ $(vm_record big state) == SAVED ]] || die "big is not saved"
    lab limit "$DC" none storage
    on "$DC" crm_attribute --name batch-limit --delete
}

advice() {
    grep -om 1 'corosync-cmapctl [^#]*' <<<"$(on "$DC" quickmig status 2>&1 || true)"
}

one_returns() {
    vm_remember web
    lab kill "$DC"
    : >"$QM_LAB_DIR/fence.log"
    lab start "$DC" --no-wait
    LAB_POLL=1 lab_wait_until 60 advice || die "status names no command"
    on "$DC" sh -c "$(advice)"
    vm_other_boot web
    grep -q "$OTHER" "$QM_LAB_DIR/fence.log" || die "$OTHER was not fenced"
}

cluster_up 2
node_daemons_up
DC=$DC_LAST OTHER=$(tr 12 21 <<<"$DC_LAST")
start_on "$DC" big lun
start_on "$OTHER" web file
for step in save_gives_way restore_gives_way failed_start killed_commands killed_move \
    save_after_fencing save_makes_room one_returns; do
    say "--- $step"
    $step
done
