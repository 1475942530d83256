#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: it needs Debian unstable, which changes
# timeout: 3000
#
# A cluster goes from Debian 13 to unstable node by node, with its VMs running.
# Afterwards they move by every method, and with every tool.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/direct.sh
. "$(dirname "$0")/direct.sh"

OLD=trixie NEW=sid
VMS='vm1 vm2'

dest_of() { # RELEASE
    echo "$QM_BUILD/$1/dest"
}

build_for() { # RELEASE
    env -u CC "QM_SRC=$QM_SRC" "QM_BUILD=$QM_BUILD/$1" "QM_DEST=$(dest_of "$1")" \
        "$QM_SRC/tests/lab/release" "$1" "$QM_SRC/tests/build.sh" programs >/dev/null ||
        die "cannot build for $1"
}

all_intact() {
    local vm
    cluster_idle
    for vm in $VMS; do vm_same_boot "$vm"; done
}

move() { # VM NODE [OPTION...]
    say "quickmig move $*"
    on "$2" quickmig move "$@" || die "$1 has not moved to $2"
    vm_wait_node "$1" "$2"
    vm_same_boot "$1"
}

upgrade() { # NODE
    say "--- $1 gets $NEW"
    on "$1" quickmig drain "$1" --yes || die "$1 is not drained"
    all_intact
    lab pacemaker "$1" stop
    lab kill "$1"
    lab start "$1" --release "$NEW" --overlay "$(dest_of "$NEW")"
    direct_up
    on "$1" quickmig undrain "$1" --stay
    lab_wait_until 60 daemon_runs "$1" || die "no quickmigd on $1"
    cluster_idle
    { on "$1" quickmig doctor --json || true; } | jq -e --arg node "$1" \
        '[.findings[] | select(.check == "migration-test" and .subject == $node)] == []' ||
        die "doctor doubts migration on $1"
    move vm1 "$1"
    move vm2 "$1"
}

# QEMU 11.1 may refuse the state of a virtio disk with smaller queues from 10.0.
portable_vm() { # NAME lun|file PARAMETER...
    vm_create "$@"
    sed -i "s/<driver name='qemu'/& queue_size='1024'/" "$QM_LAB_DIR/$1.xml"
    on n1 quickmig vault edit "$1" --xml "$QM_LAB_DIR/$1.xml"
}

# Whether or not the new QEMU takes it.
keeps_memory() { # VM NODE
    local out=$QM_LAB_DIR/out
    say "$1 has the default queues"
    if on "$2" quickmig move "$1" "$2" >"$out" 2>&1; then
        vm_wait_node "$1" "$2"
    else
        grep 'aborted the migration.*load of migration failed' "$out" ||
            die "no reason: $(<"$out")"
    fi
    cluster_idle
    vm_same_boot "$1"
    ask_cluster crm_resource -r "$1" --meta -p target-role -v Stopped
    cluster_idle
}

# n1 is new, the others are old.
there_and_back() {
    local out=$QM_LAB_DIR/out
    move vm1 n2
    move vm2 n2
    say "a VM with the new QEMU's machine type cannot go back"
    vm_create fresh file
    ask_cluster crm_resource --move -r fresh -N n1 --force
    vm_start fresh
    ask_cluster crm_resource --clear -r fresh
    vm_remember fresh
    is_refused on n1 quickmig move fresh n2 2>"$out" || die "it has moved"
    grep -i 'machine type' "$out" || die "no reason: $(<"$out")"
    ask_cluster crm_resource --move -r fresh -N n2 --force
    cluster_idle
    ask_cluster crm_resource --clear -r fresh
    vm_wait_node fresh n1
    vm_same_boot fresh
    ask_cluster crm_resource -r fresh --meta -p target-role -v Stopped
    cluster_idle
}

by_tool() { # NODE COMMAND...
    say "${*:2}"
    on n1 "${@:2}"
    vm_wait_node vm1 "$1"
    all_intact
}

every_method() {
    local node
    move vm1 n1 --mode live
    move vm1 n2 --mode quick
    move vm1 n3 --mode direct
    by_tool n1 crm resource move vm1 n1
    on n1 crm resource clear vm1
    by_tool n2 pcs resource move vm1 n2
    on n1 crm node standby n2
    all_intact
    [[ $(vm_node vm1) != n2 ]] || die "vm1 stays in spite of crm's standby"
    on n1 crm node online n2
    node=$(vm_node vm1)
    on n1 pcs node standby "$node"
    all_intact
    [[ $(vm_node vm1) != "$node" ]] || die "vm1 stays in spite of pcs' standby"
    on n1 pcs node unstandby "$node"
    say "the node of vm1 fails"
    lab kill "$(vm_node vm1)"
    vm_other_boot vm1
}

if [[ -n ${QM_RELEASE:-} ]]; then
    echo "skipped: it chooses the releases itself"
    exit 77
fi
build_for "$OLD"
build_for "$NEW"
LAB_UP_OPTIONS=(--release "$OLD")
QM_DEST=$(dest_of "$OLD") cluster_up 3
node_daemons_up
direct_up
portable_vm vm1 lun "migration_uri=$MIGRATION_URI" mode=live
portable_vm vm2 file "migration_uri=$MIGRATION_URI" mode=direct
vm_create plain file stop_action=poweroff
for vm in $VMS plain; do
    vm_start "$vm"
    vm_remember "$vm"
done
upgrade n1
keeps_memory plain n1
there_and_back
upgrade n2
upgrade n3
[[ $(fence_count 'n.') == 0 ]] || die "a node was fenced"
every_method
say "ok"
