#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 900
#
# A move does not harm its guest: what cannot work is refused, node attributes
# do not interrupt it, files keep their owner, and a reboot is a failure.
#
#   test-move-safety.sh [STEP...]
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

choose_nodes() {
    FROM=$(vm_node web)
    TO=$([[ $FROM == n1 ]] && echo n2 || echo n1)
}

fails_with() { # PATTERN ARGUMENT...
    is_refused on n3 quickmig "${@:2}" >"$OUT" 2>&1 || die "$2 succeeded: $(<"$OUT")"
    grep "$1" "$OUT" || die "$2: $(<"$OUT")"
}

# Returns when migrate_to runs.
begin_slow_move() { # SECONDS
    local seen
    seen=$(log_count "$FROM" 'RUNNING -> SAVING')
    lab slow-qemu "$TO" "$1"
    ask_cluster crm_resource --move -r web -N "$TO"
    lab_wait_until 60 log_count_exceeds "$FROM" 'RUNNING -> SAVING' "$seen" || die "no move"
}

end_slow_move() { # NODE
    vm_wait_node web "$1"
    lab slow-qemu "$TO" 0
    ask_cluster crm_resource --clear -r web
    cluster_idle
}

refusals() {
    local seen
    seen=$(log_count "$FROM" migrate_to)
    fails_with 'quickmig set web migration_uri=' move web "$TO" --mode direct
    lab share fill
    fails_with 'too little\|no space' plan web "$TO"
    fails_with 'too little\|no space' move web "$TO"
    with_all fails_with 'too little\|no space' drain "$FROM" --yes
    lab share free
    [[ $(log_count "$FROM" migrate_to) == "$seen" ]] || die "Pacemaker was asked"
    vm_same_boot web
}

has_attribute() { # NODE NAME
    local state
    state=$(on n3 cibadmin --query --xpath "//node_state[@uname='$1']") || return 2
    grep -q "name=\"$2\"" <<<"$state"
}

# A survey gives way to a migration for a minute, unless it lacks this file.
# quickmigd's own survey may write it again.
hurried_survey_has_ended() { # PID
    on n3 rm -f /run/quickmig/survey/bans
    ! kill -0 "$1" 2>/dev/null
}

# A stopped QEMU holds the migration for up to a minute.
attributes() {
    local survey
    wait_for_cluster 60 has_attribute n3 quickmig-facts || die "n3 publishes nothing"
    on n3 attrd_updater --name quickmig-rating-gone --update 1
    on n3 attrd_updater --name quickmig-facts --delete
    begin_slow_move 3
    lab_wait_until 30 on "$TO" pkill -STOP qemu-system || die "no QEMU on $TO"
    on n3 cibadmin --query --xpath //transient_attributes >"$OUT.before"
    on n3 quickmigd --survey &
    survey=$!
    lab_wait_until 30 hurried_survey_has_ended $survey || die "the survey does not end"
    wait $survey
    with_all doctor_is_answered
    on n3 cibadmin --query --xpath //transient_attributes | diff "$OUT.before" - ||
        die "attributes changed during the migration"
    on "$TO" pkill -CONT qemu-system
    end_slow_move "$TO"
    wait_for_cluster 15 has_attribute n3 quickmig-facts || die "an update was lost"
    wait_for_cluster 15 is_false has_attribute n3 quickmig-rating-gone ||
        die "a deletion was lost"
}

doctor_is_answered() {
    on n3 quickmig doctor --all >"$OUT" || true
    grep -q n1 "$OUT" || die "$(<"$OUT")"
    is_false grep 'run quickmig doctor there' "$OUT" || die "a node did not answer"
}

# If the VM has taken the same route before, Pacemaker 2.1.5 follows an aborted
# transition with a start.  A paused guest is saved before QEMU runs there.
start_adopts() {
    local killed
    vm_move web "$TO"
    vm_move web "$FROM"
    killed=$(log_count "$TO" "stopped quickmigd's worker")
    on "$FROM" virsh -q suspend web
    on "$TO" pkill -STOP -x quickmigd
    lab slow-qemu "$TO" 10
    ask_cluster crm_resource --move -r web -N "$TO"
    lab_wait_until 60 on "$FROM" pgrep -f 'VirtualMachine migrate_to' || die "no move"
    on n3 attrd_updater --name disturbance --update 1
    on "$TO" pkill -CONT -x quickmigd
    end_slow_move "$TO"
    on n3 attrd_updater --name disturbance --delete
    grep -E '(start|migrate_from) done' "$(log_of "$TO")" | tail -n 1
    [[ $(log_count "$TO" "stopped quickmigd's worker") == "$killed" ]] ||
        die "the restore was killed"
    on "$TO" virsh -q resume web
    vm_same_boot web
}

owners() {
    stat -c '%n %U' "$QM_LAB_DIR"/images/{overlay.qcow2,plugged.img}
}

# After a failed restore, libvirt spares the file systems that it knows to be
# shared.  bindfs is not among them.
file_owners() {
    local before node dir=$SHARED/bound
    for node in $NODES; do
        on "$node" mkdir -p "$dir" "$QM_LAB_DIR/images"
        on "$node" bindfs --xattr-none -o attr_timeout=0 "$QM_LAB_DIR/images" "$dir"
    done
    on "$FROM" virsh -q snapshot-create-as web --disk-only --no-metadata \
        --diskspec "vda,file=$dir/overlay.qcow2"
    on "$FROM" truncate -s 8M "$dir/plugged.img"
    on "$FROM" virsh -q attach-disk web "$dir/plugged.img" vdb --live --cache none
    before=$(owners)
    begin_slow_move 6
    lab_wait_until 30 on "$TO" pgrep qemu-system || die "no QEMU on $TO"
    on n3 quickmig cancel web
    end_slow_move "$FROM"
    lab_wait_until 60 is_false on "$TO" pgrep -f 'quickmigd --receive' || die "it goes on"
    [[ $(owners) == "$before" ]] || die "after a cancelled migration: $(owners)"
    on n3 quickmig move web "$TO"
    [[ $(owners) == "$before" ]] || die "after a migration: $(owners)"
    wait_for_cluster 15 is_false has_attribute "$FROM" quickmig-moving-web ||
        die "it is still shown as moving"
    on "$TO" virsh -q blockcommit web vda --active --wait --pivot
    on "$TO" quickmig vault edit web --from-running
    on "$TO" quickmig vault show web --xml >"$OUT"
    grep plugged.img "$OUT" || die "vdb is not in the vault"
    is_false grep relabel "$OUT" || die "quickmig's labels are in the vault"
    vm_same_boot web
}

reboot_fails() {
    local move
    lab slow-qemu "$TO" 5
    fails_with 'web was rebooted instead of migrated' move web "$TO" --no-precopy &
    move=$!
    lab_wait_until 60 on "$TO" pgrep qemu-system || die "no QEMU on $TO"
    on "$FROM" pkill -KILL qemu-system
    wait $move
    lab slow-qemu "$TO" 0
    vm_other_boot web
}

cluster_up 3
OUT=$QM_LAB_DIR/out
share_up
vm_create web file stop_action=poweroff -- --live-safe --port
vm_start web
vm_remember web
for node in $NODES; do
    on "$node" quickmigd
done
[[ $# -gt 0 ]] ||
    read -ra steps <<<"refusals attributes $(with_all echo start_adopts file_owners reboot_fails)"
for step in "$@" "${steps[@]}"; do
    say "--- $step"
    cluster_idle
    choose_nodes
    "$step"
done
say "ok"
