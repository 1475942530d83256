#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: it keeps a guest's keys, no promise of who runs and writes
#
# What a TPM holds, made by a real swtpm, outlives every end of its VM: a stop in
# the cluster, the source's part of a move where the nodes share the directory,
# unprotect and protect.  The password of its display is in its vault, and in no copy that a
# node keeps of the XML; those go with the VM.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

SWTPM=/var/lib/libvirt/swtpm

kept() { # NODE WHEN
    on "$1" sh -c "test -s $SWTPM/*/tpm2/tpm2-00.permall" ||
        die "the TPM's state is gone: $2"
}

# As the advice for VMs with a TPM has it.
share_directory() {
    local n
    mkdir -p "$QM_LAB_DIR/shared/swtpm"
    chmod 711 "$QM_LAB_DIR/shared/swtpm"
    for n in $NODES; do
        on "$n" mkdir -p "$SWTPM"
        on "$n" mount --bind "$SHARED/swtpm" "$SWTPM"
    done
}

moved() {
    local there=n2
    [[ $(vm_node vm1) != n2 ]] || there=n1
    vm_remember vm1
    vm_move vm1 "$there"
    guest_wait_ticks vm1 3 60 || die "vm1 is silent"
    [[ $(guest_boot_id vm1) == "${VM_BOOT[vm1]}" ]] || die "vm1 was rebooted"
    kept "$there" "after a move"
    not_tried_too_early "$there"
    say "moved to $there"
}

# swtpm lets only one into the directory: a target that tries it while the source
# still has it costs ten seconds of pause.
not_tried_too_early() { # TARGET
    local log=/var/log/quickmig/quickmig.log pause
    on "$1" grep -q 'receive: .*left to migrate_from' $log ||
        die "$1 did not see that the TPM is in use"
    pause=$(on "$1" sed -n 's/.*guest runs, paused for \([0-9]*\) ms.*/\1/p' \
        $log | tail -n 1)
    [[ $pause -lt $(patient 6000) ]] || die "a pause of $pause ms"
    say "paused for $pause ms"
}

powered_off() {
    on n1 crm_resource -r vm1 -p stop_action -v poweroff
    cluster_idle
    ask_cluster crm_resource -r vm1 --meta -p target-role -v Stopped
    cluster_idle
    [[ $(vm_record vm1 state) == OFF ]] || die "not off"
    kept n1 "after the VM was powered off"
    say "powered off"
}

# To plain libvirt and back: the definition that goes takes nothing with it.
handed_over() {
    local xml
    on n1 quickmig unprotect vm1 || die "unprotect"
    xml=$(on n1 virsh dumpxml --inactive vm1) || die "it is not libvirt's"
    grep -q "persistent_state='yes'" <<<"$xml" || die "virsh undefine would lose it"
    on n1 quickmig protect vm1 --vault "${VM_VAULT[vm1]}" --stopped --force ||
        die "protect"
    kept n1 "after unprotect and protect"
}

PASSWORD=sesame42

set_password() {
    local display="<graphics type='vnc' autoport='yes' passwd='$PASSWORD'/>"
    on n1 quickmig vault show vm1 --xml |
        sed "s|</devices>|$display&|" >"$QM_LAB_DIR/password.xml"
    grep -q "$PASSWORD" "$QM_LAB_DIR/password.xml" || die "no password"
    on n1 quickmig vault edit vm1 --xml "$QM_LAB_DIR/password.xml" ||
        die "vault edit"
}

kept_copies() {
    on n1 find /run/quickmig/survey -name 'vm1.*'
}

no_password_kept() {
    on n1 rm -f /run/quickmig/survey/vm1.xml # else read anew in a minute
    on n1 quickmigd --survey
    on n1 test -s /run/quickmig/survey/vm1.xml || die "the survey saw no vm1"
    is_false on n1 grep -rl -D skip "$PASSWORD" /run/quickmig /var/log/quickmig ||
        die "the display's password was kept"
    on n1 crm --force configure delete vm1 >/dev/null 2>&1 || die "delete"
    cluster_idle
    on n1 quickmigd --survey
    [[ -z $(kept_copies) ]] || die "left of a deleted VM: $(kept_copies)"
    say "no copy has the display's password"
}

cluster_up 2
share_directory
node_daemons_up
# With a TPM's tables the guest's kernel, started without firmware of its own,
# finds neither disks nor power button.
vm_create vm1 lun -- --tpm
set_password
vm_start vm1
moved
powered_off
handed_over
no_password_kept
say "ok"
