#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: it needs a build with crash points
# timeout: 1200
#
# quickmig vault move between a LUN and a pool, killed at each of its crash
# points (tests/crash/points).  There is never a second valid vault, repeating
# the command finishes the move, and only a node failure reboots the guest.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/pools.sh
. "$(dirname "$0")/pools.sh"

valid_vaults() {
    local vault count=0
    for vault in "$LUN" "$POOLED"; do
        ! on "$(any_node)" quickmig vault show "$vault" >/dev/null 2>&1 ||
            count=$((count + 1))
    done
    echo "$count"
}

is_managed_at() { # VAULT
    cluster_idle
    [[ $(vault_of db) == "$1" && $(valid_vaults) == 1 ]] || die "not at $1"
    OUT=$(on "$(any_node)" crm_resource -r db --query-xml)
    is_false grep -E 'maintenance|quickmig-vault-from' <<<"$OUT" || die "$OUT"
}

# Sets HERE, TO and the command's options, WHERE.
killed() { # POINT process|node
    say "--- $1, $2"
    HERE=$(vm_node db) TO=$LUN WHERE=(--vault "$LUN")
    [[ $(vault_of db) != "$LUN" ]] || TO=$POOLED WHERE=(--pool vms)
    vm_remember db
    on "$HERE" sh -c "echo $1 quickmig $2 >/run/quickmig/crash"
    on "$HERE" quickmig vault move db "${WHERE[@]}" || :
    tail -n 1 "$QM_LAB_DIR/nodes/$HERE/log/quickmig/crash.log" | grep -q "$1" ||
        die "$1 was not reached"
}

process_killed() { # POINT
    killed "$1" process
    [[ $(valid_vaults) -le 1 ]] || die "two valid vaults"
    guest_wait_ticks db 5 60 || die "the guest does not run"
    ends "$HERE" 0 quickmig vault move db "${WHERE[@]}"
    is_managed_at "$TO"
    vm_same_boot db
}

is_fenced() { # NODE FENCINGS before
    [[ $(fence_count "$1") -gt $2 ]]
}

# Before the commit the repeated command only gives the VM back to Pacemaker.
node_killed() { # POINT
    local fencings other before
    other=$(other_node db) before=$(vault_of db)
    fencings=$(fence_count "$(vm_node db)")
    killed "$1" node
    lab_wait_until 90 is_fenced "$HERE" "$fencings" || die "$HERE is not fenced"
    [[ $(valid_vaults) -le 1 ]] || die "two valid vaults"
    if [[ $1 == vault-copied ]]; then
        ends "$other" 4 quickmig vault move db "${WHERE[@]}"
        is_managed_at "$before"
    else
        ends "$other" 0 quickmig vault move db "${WHERE[@]}"
        is_managed_at "$TO"
    fi
    vm_other_boot db
    lab start "$HERE"
    cluster_idle
}

# A gate reads the vault before it reserves its LUN again.
gates_follow() {
    local synced
    vm_remember db
    lab target restart
    synced=$(guest_synced db)
    lab_wait_until 60 eval "[[ \$(guest_synced db) -gt $((synced + 10)) ]]" ||
        die "the guest does not write"
    vm_same_boot db
}

use_crash_points
cluster_up 3
ends n1 0 quickmig pool add vms "$SHARED/vaults"
VAULT_SIZE=300M vm_create db lun -- --memory 96 --fill 8
vm_start db
LUN=${VM_VAULT[db]}
vm_remember db
ends "$(vm_node db)" 4 quickmig vault move db --vault "${LUN/:3260/}"
ends "$(vm_node db)" 0 quickmig vault move db --json
POOLED=$(jq -r .vault <<<"$OUT")
is_managed_at "$POOLED"
gates_follow
mapfile -t CASES < <(grep '^vaultmove' "$QM_SRC/tests/crash/points")
for row in "${CASES[@]}"; do
    read -r _ _ _ point _ kills <<<"$row"
    process_killed "$point"
    [[ $kills != *+n* ]] || node_killed "$point"
done
gates_follow
vm_move db "$(other_node db)"
vm_same_boot db
say "ok"
