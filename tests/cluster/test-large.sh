#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: hundreds of GiB take minutes to look at
# timeout: 900
#
# A guest with more memory than this machine has: QM_LARGE_GIB, 64 by default.
# Moved quick and live, stopped and started on another node, and its node dies in
# the middle of a save.  No action may fail on the way.
#
# Its kernel uses 180 MiB.  Of the rest QEMU sees one page of zeros again and
# again, which takes no memory.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

GIB=${QM_LARGE_GIB:-64}
TIMEOUT=$((60 + GIB * 14))
BASE=$((192 * 1048576 + 8192)) # see tests/lab/live-safe-kib; with a module, on any QEMU

# What libvirt makes for the memory that the XML names is not used, and must not
# be reserved: a file without a block.
sparse_memory() {
    local node
    install -d -m 777 "$QM_LAB_DIR/shared/ram"
    for node in $NODES; do
        on "$node" sh -c "echo 'memory_backing_dir = \"$SHARED/ram\"' \
            >>/etc/libvirt/qemu.conf"
        lab libvirtd "$node" restart
    done
}

# A little main memory, and one module with all the rest.
qemu_memory() {
    local arg
    echo "<qemu:commandline>"
    for arg in -object "memory-backend-ram,id=qmram,size=$BASE" \
        -machine memory-backend=qmram \
        -m "size=$((BASE / 1024))k,slots=1,maxmem=$((GIB + 1))G" \
        -object "memory-backend-ram,id=rest,size=${GIB}G,reserve=off" \
        -device pc-dimm,memdev=rest,id=module; do
        echo "<qemu:arg value='$arg'/>"
    done
    echo "</qemu:commandline>"
}

large_create() { # NAME
    local name=$1 disk
    read -ra disk <<<"$(vm_disk_create "$name" lun)"
    lab vm-xml "$name" "${disk[@]}" --memory $((GIB * 1024)) --ip 10.77.0.101 |
        sed -e 's|<vcpu|<memoryBacking><source type="file"/><access mode="shared"/></memoryBacking>&|' \
            -e 's|<cmdline>|&mem=180M |' -e '/^<\/domain>/d' \
            >"$QM_LAB_DIR/$name.xml"
    { qemu_memory && echo "</domain>"; } >>"$QM_LAB_DIR/$name.xml"
    VAULT_SIZE=$((2 * GIB + GIB / 32 + 1))G vm_vault_create "$name" lun
    configure "$(primitive "$name" VirtualMachine \
        vault="${VM_VAULT[$name]//&/&amp;}" mode=quick -- \
        allow-migrate=true target-role=Stopped -- \
        start=${TIMEOUT}s stop=${TIMEOUT}s monitor=30s \
        migrate_to=${TIMEOUT}s migrate_from=${TIMEOUT}s)"
}

no_failure() {
    local node
    for node in $NODES; do
        [[ $(on n1 crm_failcount -r vm1 -N "$node" --query -q) == 0 ]] ||
            die "vm1 has failed on $node"
    done
}

other_node() {
    [[ $(vm_node vm1) == n1 ]] && echo n2 || echo n1
}

moved() { # quick|live
    local began=$SECONDS
    on n1 crm_resource -r vm1 -p mode -v "$1"
    cluster_idle
    vm_move vm1 "$(other_node)" $TIMEOUT
    vm_same_boot vm1
    say "moved $1 after $((SECONDS - began)) s"
    no_failure
}

stopped_and_started() {
    local was began=$SECONDS
    was=$(vm_node vm1)
    ask_cluster crm_resource -r vm1 --meta -p target-role -v Stopped
    cluster_idle $TIMEOUT
    [[ $(vm_record vm1 state) == SAVED ]] || die "not saved"
    say "$GIB GiB are saved after $((SECONDS - began)) s"
    on n1 crm_standby --node "$was" --update on
    began=$SECONDS
    ask_cluster crm_resource -r vm1 --meta -p target-role -v Started
    cluster_idle $TIMEOUT
    vm_same_boot vm1
    say "restored after $((SECONDS - began)) s"
    on n1 crm_standby --node "$was" --update off
    cluster_idle
    no_failure
}

is_copied() {
    [[ $(vm_record vm1 state) == SAVING ]]
}

# Its image is not complete, which must not take long to find out.
dies_in_a_save() {
    local from to began
    from=$(vm_node vm1) to=$(other_node)
    ask_cluster crm_resource --move -r vm1 -N "$to" --force
    lab_wait_until 60 is_copied || die "it is not saved"
    guest_wait_ticks vm1 3 30 || die "it does not run on meanwhile"
    [[ $(vm_record vm1 state) == SAVING ]] || die "it is saved already"
    lab kill "$from"
    began=$SECONDS
    NODES=$to
    vm_other_boot vm1
    say "booted $((SECONDS - began)) s after its node has died in a save"
}

cluster_up 2
sparse_memory
node_daemons_up
large_create vm1
vm_start vm1
vm_remember vm1
moved quick
stopped_and_started
moved live
on n1 quickmig history vm1
dies_in_a_save
say "ok"
