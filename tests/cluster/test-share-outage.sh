#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 300
#
# A file server that hangs for longer than a monitor's timeout, is full, or is
# not mounted: the guest keeps its memory, and commands name the cause.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/pools.sh
. "$(dirname "$0")/pools.sh"
# shellcheck source=tests/cluster/share-outage.sh
. "$(dirname "$0")/share-outage.sh"

FULL="$SHARED (sw:/share) is full"

# As an open page does.  Nothing else happens that could make it read a vault.
watch_notices() {
    local file=$QM_LAB_DIR/watch began
    # shellcheck disable=SC2016 # for the node's shell
    on n3 sh -c 'echo $$ >/run/watch.pid; exec quickmig status --watch --json' >"$file" &
    lab_wait_until 20 grep -q web "$file" || die "status --watch shows nothing"
    lab share wedge
    began=$SECONDS
    lab_wait_until 4 grep -qF "$HUNG" "$file" || die "status --watch misses the outage"
    say "status --watch: $((SECONDS - began)) s"
    on n3 pkill -F /run/watch.pid
}

server_hangs() {
    local began=$SECONDS
    say "the server hangs, and its clients cannot be killed"
    watch_notices
    answers n2 "$HUNG" status
    answers n1 "$HUNG" doctor
    answers n3 "$HUNG" pool list
    answers n1 "$HUNG" move web n2
    await_health web no-storage
    answers n2 "cannot be saved" stop web
    answers n1 "$HUNG" vault rebuild web --force
    answers n1 "$HUNG" vault rebuild web --xml "$SHARED/web.xml"
    stays_until $((began + MONITOR_TIMEOUT + 7)) web
    lab share resume
    vm_same_boot web
}

metrics_show() { # TEXT
    on n1 quickmigd --survey
    on n1 grep -F "$1" /run/quickmig.prom
}

share_is_full() {
    local text="paused: no space for vda"
    say "the share is full"
    lab share fill
    await_health web paused
    answers n2 "$text" status
    answers n2 "$text" show web
    answers n2 "$text" doctor
    lab_wait_until 20 metrics_show "vm_stalled{resource=\"web\",reason=\"$text\"} 1" ||
        die "the metrics do not show the pause"
    lab share free
    vm_same_boot web
    with_all await_health web unknown
}

is_saved() {
    [[ $(vm_record web state) == SAVED ]]
}

stop_waits_for_space() {
    say "a stop waits for space, instead of powering the guest off"
    lab share fill
    ends n3 4 quickmig stop web
    says "its stop is postponed: $FULL"
    with_all answers n2 "quickmig poweroff web" doctor
    with_all await_health web no-storage
    with_all answers n2 "$FULL" status
    lab share free
    LAB_POLL=1 lab_wait_until 60 is_saved || die "web is not saved"
    await_no_hold
    ends n2 0 quickmig start web
    vm_same_boot web
}

poweroff_needs_no_space() {
    lab share fill
    ends n2 0 quickmig poweroff web
    vm_is_gone web || die "web still runs"
}

poweroff_ends_postponed_stop() {
    lab share free
    ends n2 0 quickmig start web
    vm_other_boot web
    lab share fill
    on n3 crm_resource -r web --meta -p target-role -v Stopped
    await_postponed web
    ends n2 4 quickmig start web
    says "its stop is postponed: $FULL"
    ends n2 0 quickmig poweroff web
    vm_is_gone web || die "web still runs"
    await_no_hold
}

space_comes_late() {
    local node stop
    say "space is freed just after a stop's save has failed"
    node=$(vm_node web)
    on "$node" sh -c 'echo rolled-back VirtualMachine stop >/run/quickmig/crash'
    lab share fill
    on n1 crm_resource -r web --meta -p target-role -v Stopped
    lab_wait_until 60 on "$node" pgrep -r T -x VirtualMachine || die "the save does not fail"
    stop=$(on "$node" pgrep -r T -x VirtualMachine)
    lab share free
    on "$node" kill -CONT "$stop"
    LAB_POLL=1 lab_wait_until 60 is_saved || die "web is not saved"
    await_no_hold
    ends n2 0 quickmig start web
    vm_same_boot web
}

waits_for_space() { # NODE VM
    log_count_exceeds "$1" "$2.*waiting for space on $SHARED" 0
}

# Its stop cannot be postponed.
full_while_node_shuts_down() {
    local node leaving
    say "the share is full while the VM's node shuts down"
    node=$(vm_node web)
    on n1 crm_resource -r web --meta -p allow-migrate -v false
    cluster_idle
    lab share fill
    lab pacemaker "$node" stop &
    leaving=$!
    lab_wait_until 30 waits_for_space "$node" web || die "the stop does not wait"
    lab share free
    wait "$leaving" || die "$node does not shut down"
    lab pacemaker "$node" start
    cluster_idle
    vm_same_boot web
}

only_vault_is_full() {
    local node
    say "a guest on a LUN is stopped while its vault's share is full"
    vm_create db dir
    vm_start db
    vm_remember db
    node=$(vm_node db)
    lab share fill
    on n1 crm_resource -r db --meta -p target-role -v Stopped
    lab_wait_until 30 waits_for_space "$node" db || die "the stop does not wait"
    lab share free
    cluster_idle
    vm_start db
    vm_same_boot db
}

not_mounted() { # NODE TEXT
    lab share unmount "$1"
    answers "$1" "$2" status
    is_false grep rebuild "$QM_LAB_DIR/answer" || die "status advises a rebuild"
    lab share mount "$1"
}

[[ ${QM_ALL:-no} == no ]] || use_crash_points
shared_cluster_up
on n1 crm_resource -r node -p metrics -v /run/quickmig.prom
vm_create web file
start_impatient web
server_hangs
share_is_full
say "the share is not mounted"
not_mounted n2 "$SHARED is not mounted on this node: mount it"
on n3 sh -c "echo 'sw:/share $SHARED nfs noauto 0 0' >>/etc/fstab"
not_mounted n3 "(sw:/share) is not mounted on this node: run mount $SHARED"
has_not_failed web
stop_waits_for_space
with_all space_comes_late
with_all full_while_node_shuts_down
with_all only_vault_is_full
with_all poweroff_needs_no_space
with_all poweroff_ends_postponed_stop
nobody_is_fenced
