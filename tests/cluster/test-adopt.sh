#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# shares: a cluster of three nodes
# timeout: 600
#
# The only running copy of a VM is adopted when its record does not expect it.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

qemu_pid() {
    on "$HERE" pgrep -f 'guest=[w]eb,'
}

# The same QEMU, owned by its node; it can move on, and has a gate afterwards.
adopted() { # PID
    local other=n1
    cluster_idle
    [[ $(qemu_pid) == "$1" ]] || die "the guest was stopped"
    [[ $(vm_record web cause) == adopted:* ]] || die "$(vm_record web cause)"
    [[ $HERE != n1 ]] || other=n2
    vm_move web "$other"
    HERE=$other
    vm_same_boot web
    [[ $(on "$HERE" virsh dumpxml web) == */quickmig/gate/* ]] || die "no gate"
}

older_cib() {
    local pid
    say "--- unprotect, then a CIB that still has the VM"
    on n1 cibadmin --query --scope resources >"$QM_LAB_DIR/resources.xml"
    on "$HERE" quickmig unprotect web
    cluster_idle
    pid=$(qemu_pid)
    on "$HERE" virsh -q undefine web
    on n1 cibadmin --replace --scope resources -x "$QM_LAB_DIR/resources.xml"
    adopted "$pid"
}

older_vault() { # COPY
    local pid
    say "--- the vault is rolled back to '$1' under the guest"
    pid=$(qemu_pid)
    rm -r "$VAULT"
    cp -a "$VAULT.$1" "$VAULT.new"
    mv "$VAULT.new" "$VAULT"
    agent "$HERE" web monitor || die "the monitor fails"
    adopted "$pid"
}

started_by_hand() {
    local pid
    say "--- started with virsh while the cluster has it saved"
    on n1 quickmig stop web
    cp -a "$VAULT" "$VAULT.saved"
    on "$HERE" virsh -q create --paused "$QM_LAB_DIR/web.xml"
    pid=$(qemu_pid)
    agent "$HERE" web monitor || die "the probe fails"
    on "$HERE" virsh -q resume web
    vm_other_boot web
    vm_remember web
    on n1 crm_resource --move -r web -N "$HERE"
    vm_start web
    adopted "$pid"
    older_vault saved
}

libvirt_of() { # NODE
    local init
    read -r init _ <"$QM_LAB_DIR/nodes/$1/pid"
    echo "qemu+unix:///system?socket=/proc/$init/root/run/libvirt/libvirt-sock"
}

virsh_migrate() { # FROM TO
    virsh -q -c "$(libvirt_of "$1")" migrate db --live --unsafe \
        "$(libvirt_of "$2")" "tcp://10.77.0.${2#n}"
}

# Only a VM without gates gets there.  A restart on its old node would be a second
# copy wherever QEMU's image locks do not reach, as on RBD.
migrate_by_hand() { # GENERATION
    local from history to=n1
    from=$(vm_node db)
    [[ $from != n1 ]] || to=n2
    virsh_migrate "$from" "$to"
    vm_wait_node db "$to"
    history=$(on n1 quickmig history db)
    [[ $(vm_record db generation) == "$1" &&
        $(grep -c adopted: <<<"$history") == $(($1 - 1)) ]] ||
        die "a second start was attempted: $history"
    # Else it would end the domain that comes back.
    lab_wait_until 20 is_false on "$from" grep -rqx resource=db /run/quickmig/local ||
        die "$from still counts db as started there"
    HERE=$to
}

hook_refuses() {
    local from to=n1 out
    from=$(vm_node db)
    [[ $from != n1 ]] || to=n2
    ! out=$(virsh_migrate "$from" "$to" 2>&1) || die "virsh has migrated it"
    [[ $out == *'use quickmig move'* ]] || die "virsh migrate: $out"
}

hooks() { # MODE
    local node
    for node in $NODES; do
        on "$node" chmod "$1" /etc/libvirt/hooks/qemu.d/quickmig
    done
}

migrated_by_hand() {
    say "--- migrated with virsh: refused, and without the hook adopted"
    node_daemons_up
    vm_create db file -- --live-safe
    vm_start db
    vm_remember db
    hook_refuses
    hooks 644
    migrate_by_hand 2
    on "$HERE" virsh -q suspend db
    migrate_by_hand 3
    on "$HERE" virsh -q resume db
    hooks 755
    vm_same_boot db
}

cluster_up 3
VAULT=$QM_LAB_DIR/shared/web
vm_create web dir --
cp -a "$VAULT" "$VAULT.off"
vm_start web
vm_remember web
HERE=$(vm_node web)
cp -a "$VAULT" "$VAULT.running"
older_cib
older_vault running
with_all older_vault off
with_all started_by_hand
migrated_by_hand
say "ok"
