#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: it needs a build with crash points
# timeout: 300
#
# The destination's QEMU loads a saved state completely, and locks its disk files,
# before the commit.  If the migration fails then, the guest still resumes on the source.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/pools.sh
. "$(dirname "$0")/pools.sh"

has_loaded() {
    on "$TO" timeout 5 virsh domstate --reason late | grep -F 'paused (migrating)'
}

# Stops the agent between libvirt's save and the commit.
load_without_commit() {
    FROM=$(vm_node late) TO=n1
    [[ $FROM != n1 ]] || TO=n2
    on "$FROM" sh -c 'echo save-returned VirtualMachine stop >/run/quickmig/crash'
    ask_cluster crm_resource --move -r late -N "$TO" --force
    lab_wait_until 60 on "$FROM" pgrep -r T -x VirtualMachine || die "the save does not end"
    AGENT=$(on "$FROM" pgrep -r T -x VirtualMachine)
    lab_wait_until 20 has_loaded || die "$TO does not finish loading before the commit"
}

recovers() {
    cluster_idle
    ask_cluster crm_resource --cleanup -r late
    ask_cluster crm_resource --clear -r late
    cluster_idle
    guest_wait_ticks late 3 60 || die "the guest is silent"
    [[ $(guest_boot_id late) == "$BOOT" ]] || die "the guest was rebooted"
}

storage_fails() {
    local before
    say "the last write fails"
    load_without_commit
    before=$(log_count "$FROM" 'rollback: the guest')
    lab share fill "$FROM"
    on "$FROM" kill -CONT "$AGENT"
    lab_wait_until 60 log_count_exceeds "$FROM" 'rollback: the guest' "$before" ||
        die "no rollback"
    lab share free "$FROM"
    is_false grep 'late.*cannot be resumed' "$(log_of "$FROM")" || die "it stayed paused"
    recovers
}

agent_is_killed() {
    say "the agent is killed"
    load_without_commit
    on "$FROM" kill -KILL "$AGENT"
    recovers
}

use_crash_points
cluster_up 2
share_up
for node in $NODES; do on "$node" quickmigd; done
vm_create late file -- --live-safe --disk 0
vm_start late
BOOT=$(guest_boot_id late)
storage_fails
agent_is_killed
say ok
