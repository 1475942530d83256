#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# timeout: 900
#
# With no option given, a guest waits for storage that fails, from the moment that it is
# protected.  It sees no I/O error, resumes in the same QEMU, and gets its clock set.
#
# usage: test-storage-errors.sh [STEP]...
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/pools.sh
. "$(dirname "$0")/pools.sh"

GUEST=(--memory 96 --fill 4 --agent --live-safe)

qemu_pid() {
    on "$HOST" cat "/run/libvirt/qemu/$VM.pid"
}

watch_guest() { # NAME
    VM=$1 HOST=$(vm_node "$1")
    PID=$(qemu_pid)
    vm_remember "$VM"
}

has_written() { # SEQUENCE
    [[ $(guest_synced "$VM") -gt $1 ]]
}

saw_no_error() {
    is_false grep -a DISKERR "$(guest_console "$VM")" || die "the guest saw an I/O error"
}

resumed_in_place() {
    lab_wait_until 40 has_written "$(guest_synced "$VM")" || die "the guest does not write"
    saw_no_error
    vm_same_boot "$VM"
    [[ $(qemu_pid) == "$PID" ]] || die "QEMU was replaced"
    omits "fail-count-$VM" on n1 cibadmin --query --scope status || die "an action failed"
}

ask_agent() { # COMMAND [ARGUMENTS]
    on "$HOST" virsh -q qemu-agent-command "$VM" --timeout 2 \
        "{\"execute\":\"$1\"${2:+,\"arguments\":$2}}"
}

clock_is_right() {
    local before time
    before=$(now_wall_ms)
    time=$(ask_agent guest-get-time | jq -e .return) || return 1
    ((time / 1000000 > before - 1500))
}

clock_is_set() {
    LAB_POLL=1 lab_wait_until 20 clock_is_right || die "the guest's clock stays behind"
}

has_event() { # TYPE
    on n1 quickmig events --json | jq -e --arg vm "$VM" --arg type "$1" \
        '[.. | objects | select(.type? == $type and .subject? == $vm)] | length > 0' >/dev/null
}

has_retried_twice() {
    log_count_exceeds "$HOST" "$VM.*it retries the request" 1 || [[ $(qemu_pid) != "$PID" ]]
}

keeps_waiting() {
    lab_wait_until 40 has_retried_twice || die "the guest does not retry"
    [[ $(qemu_pid) == "$PID" ]] || die "QEMU was replaced"
}

is_reported() {
    LAB_POLL=2 lab_wait_until 60 has_event vm-stalled || die "there is no event"
}

has_met_error() {
    paused_by_disk "$HOST" "$VM" || grep -aq DISKERR "$(guest_console "$VM")"
}

waits() {
    lab_wait_until 30 has_met_error || die "the guest's requests do not fail"
    saw_no_error
}

# As virt-install defines a disk: without a cache mode or an error policy.
protect_running() { # NAME SED_SCRIPT [OPTION...] of vm-xml
    VM=$1
    lab vm-xml "$1" "${GUEST[@]}" "${@:3}" | sed "s/ cache='none'//; $2" >"$QM_LAB_DIR/$1.xml"
    on n1 virsh -q "define $QM_LAB_DIR/$1.xml; start $1"
    guest_wait_ticks "$1" 5 60 || die "$1 does not tick"
    vm_remember "$1"
    ends n1 0 quickmig protect "$1" --force --dry-run
    PREVIEW=$OUT
    ends n1 0 quickmig protect "$1" --force
    say "$OUT $ERR"
    [[ $(vm_node "$1") == n1 ]] || die "$1 has left its node"
    vm_same_boot "$1"
    omits "cli-.*$1" on n1 cibadmin --query --scope constraints || die "a constraint is left"
    watch_guest "$1"
}

protect_on_share() {
    [[ ${VM:-} != web ]] || return 0
    vm_disk_create web file >/dev/null
    protect_running web '' --disk-file "$SHARED/web.img"
}

has_noticed_loss() {
    log_count_exceeds n1 'locked again' 0 || grep -aq DISKERR "$(guest_console web)"
}

step_share_loses_locks() {
    protect_on_share
    share_cut_off n1
    lab share resume
    lab_wait_until 40 has_noticed_loss || die "the locks are not renewed"
    saw_no_error
    resumed_in_place
    [[ $PREVIEW == *'migrate the guest to another node and back'* ]] || die "$PREVIEW"
    [[ $(vm_record web 'pending | length') == 0 ]] || die "its settings count as edits"
}

is_paused_for() { # SECONDS; since PAUSED_AT
    ((SECONDS - PAUSED_AT >= $1))
}

step_share_full() {
    protect_on_share
    lab share fill
    waits
    PAUSED_AT=$SECONDS
    lab_wait_until 10 is_paused_for 4
    lab share free
    resumed_in_place
    clock_is_set
}

# It stays silent for longer than any action waits for it.
step_late_agent() {
    protect_on_share
    ask_agent guest-set-time '{"time":1000000000000000000}'
    ask_agent lab-silent "{\"ms\":$(((15 + 3 * LAB_PATIENCE) * 1000))}"
    vm_move "$VM" n2
    watch_guest "$VM"
    log_count_exceeds n2 "$VM.*clock is behind" 0 || die "the agent was not late"
    LAB_POLL=1 lab_wait_until 60 ask_agent guest-ping || die "the agent stays silent"
    clock_is_set
    ends n1 0 quickmig poweroff "$VM"
}

# No other node has the device, so protect cannot migrate the guest.
step_block_device() {
    local loop
    vm_disk_create lv file >/dev/null
    loop=$(losetup --find --show "$QM_LAB_DIR/shared/lv.img")
    exec 9<"$loop" # the kernel frees it at the last close
    losetup --detach "$loop"
    on n1 mknod -m 600 /run/lv b "$(stat -c %Hr "$loop")" "$(stat -c %Lr "$loop")"
    protect_running lv "s/<disk type='file'/<disk type='block'/; s|file='/run/lv'|dev='/run/lv'|" \
        --disk-file /run/lv
    # The flag outlasts the device's file.
    trap 'code=$?; blockdev --setrw '"$loop"'; (exit $code) && :; cluster_down' EXIT
    blockdev --setro "$loop"
    waits
    keeps_waiting
    is_reported
    blockdev --setrw "$loop"
    trap cluster_down EXIT
    resumed_in_place
    clock_is_set
    ends n1 0 quickmig poweroff lv
    exec 9<&-
}

set_read_only() { # 0|1
    on sw tgtadm --lld iscsi --mode logicalunit --op update --lun 1 \
        --tid "$(sed -n 's/^TID=//p' "$QM_LAB_DIR/luns/$VM-disk.conf")" --params "readonly=$1"
}

# The resource is written by hand.  Its limit only shortens the test.
start_on_lun() { # NAME
    [[ ${VM:-} != "$1" ]] || return 0
    vm_create "$1" lun reconnect_limit=5 -- "${GUEST[@]}"
    vm_start "$1"
    watch_guest "$1"
}

step_lun_fails_writes() {
    start_on_lun db
    set_read_only 1
    waits
    keeps_waiting
    is_reported
    set_read_only 0
    resumed_in_place
    clock_is_set
}

step_target_away() {
    start_on_lun db
    lab target kill
    PAUSED_AT=$SECONDS
    lab_wait_until 30 is_paused_for 20
    [[ $(vm_copies db) == 1 ]] || die "the guest was powered off"
    lab target start
    resumed_in_place
    ends n1 0 quickmig poweroff db
}

# QEMU does not see these requests: the gate repeats them.
step_vhost_user() {
    QM_DISK_PROTOCOL=vhost-user start_on_lun fast
    on "$HOST" virsh dumpxml fast | grep vhostuser >/dev/null || die "the disk uses NBD"
    set_read_only 1
    lab_wait_until 30 log_count_exceeds "$HOST" 'fast.*write of.*failed' 0 || die "nothing fails"
    saw_no_error
    is_reported
    set_read_only 0
    resumed_in_place
    ends n1 0 quickmig poweroff fast
}

lab_requires
cluster_up 2
share_up
on n1 quickmig pool add vms "$SHARED/vaults"
# shellcheck disable=SC2046 # a list of words
[[ $# -gt 0 ]] || set -- share_loses_locks share_full late_agent block_device lun_fails_writes \
    target_away $(with_all echo vhost_user)
for step; do
    say "--- ${step//_/ }"
    "step_$step"
done
say ok
