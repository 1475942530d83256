#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# shares: a cluster of three nodes
# timeout: 600
#
# A disk or a vault belongs to one VM, however it is spelled.  The newcomer is
# refused at protect, edit, attach and start, and the owner notices nothing.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

refused() { # REASON ARGUMENT...
    local said
    if said=$(on n1 quickmig "${@:2}" 2>&1); then die "accepted: ${*:2}"; fi
    say "$said"
    [[ $said == *"$1"* ]] || die "expected: $1"
}

add_resource() { # ID VAULT
    configure "$(primitive "$1" VirtualMachine vault="$2" -- \
        target-role=Stopped -- start=180s stop=300s monitor=30s)"
    cluster_idle
}

commands_refuse() {
    say "protect, vault create, vault edit and attach"
    vm_create new file --
    lab vm-xml new --disk-url "$ALIAS" >"$QM_LAB_DIR/edited.xml"
    refused "$TAKEN" vault edit new --xml "$QM_LAB_DIR/edited.xml"
    refused "disk vdb is already disk vda of VM web" \
        attach new --disk "$ALIAS" --force
    refused "disk vdb is already the vault of VM web" \
        attach new --disk "${VM_VAULT[web]}" --force
    refused "the vault is already disk vda of VM web" \
        vault create "$ALIAS" --xml "$QM_LAB_DIR/new.xml" --force
    lab vm-xml clone --disk-url "$ALIAS" >"$QM_LAB_DIR/clone.xml"
    on n1 virsh -q define "$QM_LAB_DIR/clone.xml"
    on n1 mkdir "$SHARED/clone"
    refused "$TAKEN" protect clone --vault "$SHARED/clone" --force
    on n1 virsh -q undefine clone
}

plain_vm_wins() {
    say "a VM that libvirt runs without the cluster"
    install -m 666 /dev/null "$QM_LAB_DIR/shared/plain.img"
    truncate -s 1M "$QM_LAB_DIR/shared/plain.img"
    ln -s plain.img "$QM_LAB_DIR/shared/link.img"
    lab vm-xml plain --disk-file "$SHARED/plain.img" >"$QM_LAB_DIR/plain.xml"
    on n1 virsh -q create --paused "$QM_LAB_DIR/plain.xml"
    lab vm-xml new --disk-file "$SHARED/link.img" >"$QM_LAB_DIR/edited.xml"
    refused "disk vda is already disk vda of VM plain" \
        vault edit new --xml "$QM_LAB_DIR/edited.xml"
    on n1 virsh -q destroy plain
}

start_refuses() {
    say "a vault that was created outside the cluster"
    on n1 env CIB_file=/dev/null quickmig vault create "$SHARED/clone" \
        --xml "$QM_LAB_DIR/clone.xml"
    add_resource clone "$SHARED/clone"
    refused "$TAKEN" start clone
    vm_is_gone clone || die "the clone runs"
}

second_resource() {
    say "a second resource with the same vault"
    add_resource twin "${VM_VAULT[web]/10.78.0.254/10.77.0.253}"
    with_all refused "resource web already manages this VM" start twin
    on n1 cibadmin --delete --xml-text '<primitive id="twin"/>'
    cluster_idle
}

stopped_owner_wins() {
    say "the owner is shut down"
    on n1 quickmig poweroff web
    refused "$TAKEN" start clone
    on n1 quickmig start web
    vm_other_boot web
}

TAKEN="disk vda is already disk vda of VM web"
cluster_up 3
vm_create web lun --
vm_start web
vm_remember web
ALIAS=$(lab lun url web-disk)
ALIAS=${ALIAS/10.78.0.254/10.77.0.253} # the target's second portal
commands_refuse
plain_vm_wins
start_refuses
second_resource
vm_same_boot web
[[ $(vm_record web generation) == 1 ]] || die "web was stopped in between"
with_all stopped_owner_wins
on n1 quickmig stop clone
say "ok"
