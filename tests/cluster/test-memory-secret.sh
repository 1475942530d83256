#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# timeout: 420
#
# With no set-up and no quickmigd, a guest's memory is never readable on the
# storage: after a move, a stop, a vault move or its removal.  It survives the
# loss of all power, and lost keys cost nothing but the memory.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
KEY=/var/lib/quickmig/node.key

# The kernel's banner is in the guest's memory, but on no disk and in no XML.
memory_is_readable() {
    grep -rqaF 'Linux version' "$QM_LAB_DIR/luns" "$QM_LAB_DIR/shared"
}

expect_secret() {
    is_false memory_is_readable || die "the memory is readable $*"
}

save() {
    vm_remember vm1
    on n1 quickmig stop vm1 || die "stop"
    cluster_idle
    [[ $(vm_record vm1 state) == SAVED ]] || die "not saved"
}

move() { # NODE
    vm_remember vm1
    vm_move vm1 "$1"
    vm_same_boot vm1
}

other_node() {
    [[ $(vm_node vm1) == n1 ]] && echo n2 || echo n1
}

moves_and_stops() {
    say "--- a move, a stop, and no power anywhere"
    move "$(other_node)"
    expect_secret "after a move"
    on n1 crm_resource -r vm1 -p compress -v zstd
    cluster_idle
    save
    expect_secret "after a stop"
    lab kill n1 &
    lab kill n2 &
    wait
    lab start n1 &
    lab start n2 &
    wait
    cluster_idle 120
    vm_start vm1
    vm_same_boot vm1
    on n1 crm_resource -r vm1 -p compress -v none
    cluster_idle
}

# Without the attribute, the other node looks like one of 0.5.0.
save_in_the_clear() {
    local other
    other=$(other_node)
    on n1 crm_attribute --node "$other" --name quickmig-image-format --delete
    save
    memory_is_readable || die "nothing found: this test would prove nothing"
    grep -q "NOT encrypted, because $other" "$QM_LAB_DIR"/nodes/*/log/quickmig/*.log ||
        die "not logged"
    on n1 crm_attribute --node "$other" --name quickmig-image-format --update 3
}

earlier_release() {
    say "--- an image in the clear is erased once its guest runs"
    save_in_the_clear
    vm_start vm1
    lab_wait_until 90 is_false memory_is_readable || die "no monitor has erased it"
    vm_same_boot vm1
    say "--- such an image is discarded"
    save_in_the_clear
    on n1 quickmig discard vm1 --yes || die "discard"
    expect_secret "after discard"
    vm_start vm1
}

loss_is_reported() {
    [[ $(on "$(vm_node vm1)" quickmig events) == *'memory could not be restored'* ]]
}

lost_keys() {
    say "--- one key is lost, then all are"
    save
    on n1 rm "$KEY"
    on n1 crm_resource --move -r vm1 -N n1 >/dev/null 2>&1
    vm_start vm1
    vm_same_boot vm1
    [[ $(vm_node vm1) == n2 ]] || die "it runs on a node without the key"
    log_count_exceeds n1 'start it on n2' 0 || die "n1 does not name n2"
    on n1 crm_resource --clear -r vm1 >/dev/null 2>&1
    save
    on n1 crm_resource --cleanup -r vm1 >/dev/null
    cluster_idle
    node_daemons_up # for the event
    on n1 rm "$KEY"
    on n2 rm "$KEY"
    vm_start vm1
    vm_other_boot vm1
    lab_wait_until 30 loss_is_reported || die "no event"
    on n1 crm_resource --cleanup -r vm1 >/dev/null
    cluster_idle
}

# As an earlier release leaves it: also far behind the image, and in the areas of
# the UEFI variables and the TPM state.
plant() { # LUN
    local kib
    for kib in 2700 4000 $((511 * 1024)); do
        printf 'Linux version' |
            dd of="$(lab lun path "$1")" bs=1K seek="$kib" conv=notrunc status=none
    done
}

leaves_nothing() {
    local url
    say "--- vault move, and remove"
    url=$(lab lun create second 512M)
    plant vm1-vault
    on "$(vm_node vm1)" quickmig vault move vm1 --vault "$url" || die "vault move"
    expect_secret "after vault move"
    cluster_idle
    save_in_the_clear
    plant second
    on n1 quickmig remove vm1 --yes || die "remove"
    expect_secret "after remove"
}

cluster_up 2
vm_create vm1 lun compress=none stop_action=save -- --ip 10.77.0.101 \
    --live-safe --memory 128 --fill 16
vm_start vm1
moves_and_stops
earlier_release
lost_keys
leaves_nothing
say "ok"
