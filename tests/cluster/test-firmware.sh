#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 900
# all: it keeps a guest's variables and keys, no promise of who runs and writes
#
# UEFI variables and a TPM's state follow their VM: in a move, through a stop and
# start elsewhere, and after its node's death, with what was written last; also
# encrypted, and also where the nodes share the files, which are never replaced.
# They go with a running guest to plain libvirt and back.  What is too large for
# the vault is said once, and the guest runs on; what cannot be read is dropped
# only if somebody says so.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

NVRAM=/var/lib/libvirt/qemu/nvram/vm1.fd
SWTPM=/var/lib/libvirt/swtpm
SEEDS_AT=548 # six of 64 bytes, in what swtpm keeps of a new TPM
SECRET=5ca1ab1e-0000-4000-8000-00000000beef

other_than() { # NODE
    [[ $1 == n2 ]] && echo n3 || echo n2
}

# --- variables: the guest's firmware leaves them alone, so they are written as
# QEMU would do it

write_variable() { # NODE TEXT
    on "$1" sh -c "printf %s '$2' | dd of=$NVRAM bs=1 seek=4096 conv=notrunc status=none"
}

has_variable() { # NODE TEXT
    on "$1" grep -qa "$2" "$NVRAM"
}

logged() { # NODE TEXT: how often
    on "$1" grep -c "$2" /var/log/quickmig/quickmig.log || true
}

_logged_more() { # NODE TEXT BEFORE
    [[ $(logged "$1" "$2") -gt $3 ]]
}

store_variable() { # TEXT
    local node before
    node=$(vm_node vm1)
    before=$(logged "$node" 'UEFI variables stored')
    write_variable "$node" "$1"
    lab_wait_until 20 _logged_more "$node" 'UEFI variables stored' "$before" ||
        die "the change did not get into the vault"
}

# --- keys: a TPM's seeds are made once, and everything in it hangs on them

seeds() { # NODE
    on "$1" sh -c "dd bs=1 skip=$SEEDS_AT count=64 status=none \
        if=\$(echo $SWTPM/*/tpm2/tpm2-00.permall) | sha256sum"
}

same_tpm() { # NODE WHEN
    [[ $(seeds "$1") == "$SEEDS" ]] || die "another TPM on $1 $2"
}

# --- steps

node_dies() {
    local from to before i
    from=$(vm_node vm1)
    before=$(logged "$from" 'quickmigd.*UEFI variables stored')
    for i in 1 2 3 4 5 6 7; do store_variable BootOrder=$i; done
    [[ $(logged "$from" 'quickmigd.*UEFI variables stored') -ge $((before + 5)) ]] ||
        die "the changes have waited for monitors"
    SEEDS=$(seeds "$from")
    vm_remember vm1
    lab kill "$from"
    guest_wait_boot vm1 "${VM_BOOT[vm1]}" 90 || die "vm1 was not booted anew"
    cluster_idle
    to=$(vm_node vm1)
    [[ $to != "$from" ]] || die "vm1 is on $to again"
    has_variable "$to" BootOrder=7 || die "the last variable is lost"
    same_tpm "$to" "after the death of $from"
    lab start "$from"
    cluster_idle
    say "it has its variables and keys on $to after the death of $from"
}

# With a TPM's tables its kernel finds no disk: nothing of that is looked at.
goes_on() {
    guest_wait_ticks vm1 3 60 || die "vm1 is silent"
    [[ $(guest_boot_id vm1) == "${VM_BOOT[vm1]}" ]] || die "vm1 was rebooted"
}

moved() {
    local from to
    from=$(vm_node vm1) to=$(other_than "$from")
    vm_remember vm1
    vm_move vm1 "$to"
    goes_on
    has_variable "$to" BootOrder=7 || die "the variable did not move"
    same_tpm "$to" "after a move"
    say "moved to $to"
}

power_off() {
    ask_cluster crm_resource -r vm1 -p stop_action -v poweroff
    ask_cluster crm_resource -r vm1 --meta -p target-role -v Stopped
    cluster_idle
}

# Off, then booted where older files are.
booted_elsewhere() {
    local from to
    from=$(vm_node vm1) to=$(other_than "$from")
    write_variable "$from" BootOrder=8 # and off at once
    power_off
    on "$to" sh -c "mkdir -p ${NVRAM%/*} && head -c 131072 /dev/zero >$NVRAM"
    ask_cluster crm_resource --move -r vm1 -N "$to" --force
    vm_start vm1
    ask_cluster crm_resource --clear -r vm1
    [[ $(vm_node vm1) == "$to" ]] || die "vm1 is not on $to"
    has_variable "$to" BootOrder=8 || die "the variable is old"
    same_tpm "$to" "after a stop on $from"
    is_false on "$to" grep 'maybe old' /var/log/quickmig/quickmig.log ||
        die "it takes them for old"
    say "booted on $to"
}

# To plain libvirt with its memory, and back.
out_and_in() {
    local node out
    node=$(vm_node vm1)
    vm_remember vm1
    out=$(on "$node" quickmig unprotect vm1 2>&1) || die "unprotect: $out"
    goes_on
    has_variable "$node" BootOrder=8 || die "libvirt has an old variable"
    same_tpm "$node" "under libvirt"
    out=$(on "$node" quickmig protect vm1 --vault "${VM_VAULT[vm1]}" 2>&1) ||
        die "protect: $out"
    goes_on
    has_variable "$node" BootOrder=8 || die "the variable is old"
    same_tpm "$node" "after unprotect and protect"
    cluster_idle
    say "out and in again, running"
}

# Where the vault keeps them; the memory that was saved before lies behind.
in_the_clear() { # TEXT
    grep -qaF "$1" <(dd if="$(lab lun path vm1-vault)" bs=1M skip=2 count=2 \
        status=none)
}

encrypted() {
    local n
    in_the_clear BootOrder=8 || die "nothing to be found: that proves nothing"
    for n in $NODES; do
        on "$n" virsh -q secret-define /dev/stdin >/dev/null <<XML
<secret ephemeral='no' private='no'><uuid>$SECRET</uuid></secret>
XML
        printf 'a secret of 32 bytes, or of more' | on "$n" virsh -q \
            secret-set-value "$SECRET" --file /dev/stdin --plain >/dev/null
    done
    ask_cluster crm_resource -r vm1 --set-parameter image_secret -v "$SECRET"
    cluster_idle
    store_variable BootOrder=9
    ! in_the_clear BootOrder= || die "UEFI variables are in the clear"
    say "encrypted"
}

# As swtpm's directory and that of the variables on a file system that no one
# would take for a shared one.  The node dies before anybody has stored anything.
shared() {
    local n from to
    from=$(vm_node vm1)
    power_off
    mkdir -p "$QM_LAB_DIR/shared/nvram"
    on "$from" cp "$NVRAM" "$SHARED/nvram/"
    for n in $NODES; do
        on "$n" mkdir -p "${NVRAM%/*}"
        on "$n" mount --bind "$SHARED/nvram" "${NVRAM%/*}"
    done
    vm_start vm1
    from=$(vm_node vm1)
    store_variable BootOrder=A
    vm_remember vm1
    write_variable "$from" BootOrder=B
    lab kill "$from"
    guest_wait_boot vm1 "${VM_BOOT[vm1]}" 90 || die "vm1 was not booted anew"
    cluster_idle
    to=$(vm_node vm1)
    has_variable "$to" BootOrder=B || die "an older copy took a shared file's place"
    say "shared files stay as they are"
}

# The secret is lost: no boot where the last state is not at hand, until somebody
# gives up what is encrypted with it.
given_up() {
    local n from to out
    from=$(vm_node vm1) to=$(other_than "$from")
    ! out=$(on "$from" quickmig vault edit vm1 --new-firmware 2>&1) ||
        die "dropped while the VM runs: $out"
    grep -q 'stop it first' <<<"$out" || die "$out"
    power_off
    on "$to" sh -c "rm -rf $SWTPM/* $NVRAM*"
    for n in $NODES; do on "$n" virsh -q secret-undefine "$SECRET"; done
    ! out=$(agent "$to" vm1 start OCF_RESKEY_image_secret="$SECRET" 2>&1) ||
        die "booted with new keys, and nobody has asked for it"
    grep -q -- '--new-firmware' <<<"$out" || die "no way out is told: $out"
    ask_cluster quickmig vault edit vm1 --new-firmware
    ask_cluster crm_resource -r vm1 --delete-parameter image_secret
    ask_cluster crm_resource --move -r vm1 -N "$to" --force
    vm_start vm1
    ask_cluster crm_resource --clear -r vm1
    [[ $(vm_node vm1) == "$to" ]] || die "vm1 is not on $to"
    ! has_variable "$to" BootOrder= || die "the variables are not new"
    [[ $(seeds "$to") != "$SEEDS" ]] || die "the keys are not new"
    say "given up, and begun anew on $to"
}

too_large() {
    local node
    node=$(vm_node vm1)
    on "$node" sh -c "head -c 3000000 /dev/urandom >>$NVRAM"
    lab_wait_until 20 _logged_more "$node" 'WARNING: UEFI variables' 0 ||
        die "nobody says that they are too large"
    on "$node" sh -c "head -c 1000 /dev/urandom >>$NVRAM"
    lab_wait_until 20 _looked_again "$node" || die "it was not looked at again"
    [[ $(logged "$node" 'WARNING: UEFI variables') == 1 ]] || die "said again"
    guest_wait_ticks vm1 3 60 || die "vm1 is silent"
    say "too large, and said so once"
}

# The note has the size that the file has now.
_looked_again() { # NODE
    # shellcheck disable=SC2016 # for the node's shell
    on "$1" sh -c 'grep -qx "size=$(stat -c %s "$1")" /run/quickmig/vm/*/firmware' \
        - "$NVRAM"
}

cluster_up 3
node_daemons_up
vm_create vm1 lun -- --tpm --nvram "$NVRAM"
vm_start vm1
node_dies
moved
booted_elsewhere
out_and_in
encrypted
given_up
shared
too_large
say "ok"
