#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# timeout: 1500
#
# A rolling upgrade from the last release, with running and saved guests.  VMs migrate
# both ways between old and new nodes, saved VMs resume on either, every node reads
# every vault, and a failed node's VMs boot on the other version.  With --all, three
# nodes are also upgraded and downgraded one by one, in the middle of migrations.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/direct.sh
. "$(dirname "$0")/direct.sh"
RELEASE=de75a5ee
SECRET=5ca1ab1e-0000-4000-8000-00000000beef

# With all that a package has.
new_version() {
    [[ -x $QM_DEST/usr/libexec/quickmig/set-up ]] || make -C "$QM_BUILD" \
        install-helperSCRIPTS DESTDIR="$QM_DEST" >/dev/null || die "not built"
    echo "$QM_DEST"
}

set_secret() { # NODE
    on "$1" virsh -q secret-define /dev/stdin >/dev/null <<XML
<secret ephemeral='no' private='no'><uuid>$SECRET</uuid></secret>
XML
    echo "of saved states, 32 bytes at least" | on "$1" virsh -q secret-set-value "$SECRET" \
        --file /dev/stdin --plain >/dev/null
}

# Each version has its own look at what the other one wrote.
vaults_open() {
    local vm node state seen
    for vm in "${!VM_VAULT[@]}"; do
        state=$(vm_record "$vm" state)
        for node in $NODES; do
            seen=$(on "$node" quickmig status --json --vault "${VM_VAULT[$vm]}" |
                jq -r '.vms[0].state')
            [[ $seen == "$state" ]] || die "$node sees $vm $seen, not $state"
            on "$node" quickmig history "$vm" >/dev/null ||
                die "$node cannot read the history of $vm"
        done
    done
}

# Through these nodes, with its memory.
travels() { # VM NODE...
    local vm=$1 node
    for node in "${@:2}"; do
        say "$vm: $(vm_node "$vm") -> $node"
        vm_move "$vm" "$node"
        vm_same_boot "$vm"
    done
}

# The same with the memory copied ahead, by the daemons of both versions.
travels_ahead() { # VM NODE...
    local vm=$1 node from
    for node in "${@:2}"; do
        from=$(vm_node "$vm")
        say "$vm: quickmig move $from -> $node"
        on "${NODES##* }" quickmig move "$vm" "$node" || die "quickmig move $vm $node"
        vm_wait_node "$vm" "$node"
        vm_same_boot "$vm"
    done
}

_is_saving() { # VM
    [[ $(vm_record "$1" state) == SAVING ]]
}

# NODE gets the other programs while a VM is on its way from or to it.
upgraded_in_a_move() { # VM TO NODE DESTDIR
    local from
    from=$(vm_node "$1")
    say "$1: $from -> $2, and $3 gets $(version_of "$4") meanwhile"
    lab limit "$from" 10mbit storage
    ask_cluster crm_resource --move -r "$1" -N "$2" --force
    lab_wait_until 60 _is_saving "$1" || die "$1 is not on its way"
    lab install "$3" "$4"
    _is_saving "$1" || die "the move was over too soon"
    lab limit "$from" none storage
    vm_wait_node "$1" "$2" 120
    ask_cluster crm_resource --clear -r "$1"
    cluster_idle
    vm_same_boot "$1"
    runs_version "$3" "$4"
}

version_of() { # DESTDIR
    [[ $1 == "$OLD" ]] && echo "$RELEASE" || echo "today's version"
}

# Its files are these, and quickmigd runs.
runs_version() { # NODE DESTDIR
    on "$1" cmp -s "$2/usr/sbin/quickmigd" /usr/sbin/quickmigd ||
        die "$1 does not have $(version_of "$2")"
    lab_wait_until 60 daemon_runs "$1" || die "no quickmigd on $1"
}

gets() { # NODE DESTDIR
    say "$1 gets $(version_of "$2")"
    lab install "$1" "$2"
    runs_version "$1" "$2"
    cluster_idle
}

# The step of the downgrade guide.
downgraded() { # NODE
    on "$1" crm_attribute --node "$1" --name quickmig-image-format --delete
}

saved() { # VM
    say "$1 is saved on $(vm_node "$1")"
    ask_cluster crm_resource -r "$1" --meta -p target-role -v Stopped
    cluster_idle
    [[ $(vm_record "$1" state) == SAVED ]] || die "$1 is not saved"
}

restored_on() { # VM NODE
    say "$1 is restored on $2"
    ask_cluster crm_resource --move -r "$1" -N "$2" --force
    ask_cluster crm_resource -r "$1" --meta -p target-role -v Started
    vm_wait_node "$1" "$2"
    ask_cluster crm_resource --clear -r "$1"
    vm_same_boot "$1"
}

# Its VMs are booted by the version that is left; it comes back with the other one.
dies() { # NODE DESTDIR VM...
    local vm
    say "$1 dies with ${*:3}"
    for vm in "${@:3}"; do
        [[ $(vm_node "$vm") == "$1" ]] || die "$vm is not on $1"
        vm_remember "$vm"
    done
    lab kill "$1"
    for vm in "${@:3}"; do
        vm_other_boot "$vm"
        vm_remember "$vm"
    done
    lab start "$1" --overlay "$2"
    cluster_idle
    runs_version "$1" "$2"
}

old_cluster_up() { # NODES
    local node
    QM_DEST=$OLD cluster_up "$1"
    node_daemons_up
    for node in $NODES; do set_secret "$node"; done
    VAULT_SIZE=1G vm_create vm1 lun -- --ip 10.77.0.101 --live-safe
    vm_create vm2 dir image_secret="$SECRET" -- --ip 10.77.0.102
}

start_all_on_n1() {
    local vm
    for vm in "${!VM_VAULT[@]}"; do
        on n1 crm_resource --move -r "$vm" -N n1 --force
        vm_start "$vm"
        vm_remember "$vm"
        on n1 crm_resource --clear -r "$vm"
    done
}

migrates_directly() {
    local expected='direct migration: memory sent to n1' before
    direct_up
    before=$(log_count n2 "$expected")
    on n2 crm_resource -r vm1 -p migration_uri -v "$MIGRATION_URI"
    cluster_idle
    vm_remember vm1
    travels vm1 n2 n1
    log_count_exceeds n2 "$expected" "$before" || die "n2 does not log: $expected"
    on n2 crm_resource -r vm1 -d migration_uri
    cluster_idle
}

rolling_upgrade() (
    old_cluster_up 2
    vm_create vm3 file -- --memory 96
    start_all_on_n1
    saved vm3
    on n1 crm_resource -r node -p migration_speed -v 5000
    cluster_idle
    gets n2 "$NEW"
    on n2 grep -x 5000 /run/quickmig/migration-speed || die "n2 has lost its bandwidth limit"
    travels_ahead vm1 n2 n1
    saved vm2
    restored_on vm2 n2
    saved vm2
    restored_on vm3 n2
    saved vm3
    vaults_open
    restored_on vm2 n1
    restored_on vm3 n1
    with_all migrates_directly
    saved vm3
    dies n1 "$NEW" vm1 vm2

    say "--- all nodes are upgraded"
    restored_on vm3 n1
    travels vm1 n1
    saved vm3
    restored_on vm3 n2
    vaults_open
)

up_and_down() (
    old_cluster_up 3
    vm_create vm3 lun mode=quick -- --ip 10.77.0.103
    start_all_on_n1
    saved vm2

    say "--- up"
    upgraded_in_a_move vm3 n3 n3 "$NEW"
    vaults_open
    travels vm1 n3 n2
    travels_ahead vm1 n3 n1
    restored_on vm2 n3
    saved vm2
    restored_on vm2 n2
    travels vm3 n2
    upgraded_in_a_move vm3 n1 n2 "$NEW"
    dies n1 "$NEW" vm1 vm3
    saved vm2
    vaults_open

    say "--- down"
    restored_on vm2 n2
    gets n1 "$OLD"
    downgraded n1
    saved vm2
    vaults_open
    restored_on vm2 n1
    travels vm1 n1
    travels vm3 n3
    upgraded_in_a_move vm3 n2 n2 "$OLD"
    downgraded n2
    saved vm3
    gets n3 "$OLD"
    downgraded n3
    restored_on vm3 n3
    vaults_open
)

NEW=$(new_version)
OLD=$("$QM_SRC/tests/cluster/old-version" $RELEASE) || exit
rolling_upgrade
with_all up_and_down
echo "shown: upgrade: VMs keep their memory to and from nodes of $RELEASE"
say "ok"
