#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: functional/status-causes has the causes, unit/reason_test the long reasons
# timeout: 400
#
# A failed start or migration has one complete reason, and is no boot in the
# history.  Maintenance mode, standby and lost quorum are named as such.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

# Longer than an exit reason, a record's cause, or an old node's job message.
DIR=/var/lib/$(printf 'long-directory-%.0s' {1..9})
KERNEL=$DIR/vmlinuz

# ends CODE NODE ARGUMENT...: OUT is what quickmig printed.
ends() {
    local code=0
    OUT=$(on "$2" quickmig "${@:3}" 2>&1) || code=$?
    [[ $code -eq $1 ]] || die "${*:3} ended with $code: $OUT"
    say "${*:3}: $OUT"
}

says() {
    [[ $OUT == *"$1"* ]] || die "no \"$1\" in: $OUT"
}

lacks() {
    [[ $OUT != *"$1"* ]] || die "\"$1\" in: $OUT"
}

property() {
    on n1 crm_attribute --type crm_config --name "$1" --update "$2"
}

kernel_on() { # NODE...
    local node
    for node in "$@"; do
        on "$node" install -D -m 644 "$REAL_KERNEL" "$KERNEL"
    done
}

start_fails() {
    local node
    say "--- a start that fails on every node"
    for node in $NODES; do on "$node" rm "$KERNEL"; done
    ends 4 n1 start vm1
    says "$KERNEL"
    lacks "domain $(vm_record vm1 uuid)"
    [[ $(grep -o "No such file" <<<"$OUT" | wc -l) -eq 1 ]] || die "not one reason"
    ends 0 n2 history vm1
    says "$KERNEL"
    lacks booted
    OUT=$(vm_record vm1 cause)
    says "No such file"
    kernel_on n1 n2 n3
    ends 0 n1 start vm1
}

# Between two periodic checks, so that the destination really tries.
move_fails() {
    local to=n1
    say "--- a migration that fails"
    [[ $(vm_node vm1) != n1 ]] || to=n2
    guest_wait_ticks vm1 3 60 || die "the guest is silent"
    vm_remember vm1
    node_daemons_up
    on $to rm "$KERNEL"
    ends 4 n3 move vm1 $to --yes
    says "$KERNEL"
    cluster_idle
    kernel_on $to
    vm_same_boot vm1
}

settings() {
    local node
    say "--- cluster settings"
    ends 0 n1 poweroff vm1
    property maintenance-mode true
    ends 4 n1 start vm1
    says "maintenance mode"
    property maintenance-mode false
    property stop-all-resources true
    ends 4 n1 start vm1
    says stop-all-resources
    for node in $NODES; do on n1 crm_standby -N "$node" -v on; done
    property stop-all-resources false
    ends 4 n1 start vm1
    says "n1, n2, n3: in standby"
    for node in $NODES; do on n1 crm_standby -N "$node" -D; done
    cluster_idle
}

has_no_quorum() {
    [[ $(on "$1" quickmig status vm1 2>&1) == *"no quorum (1 of 3"* ]]
}

quorum() {
    local owner left=n1 node
    say "--- the node that is left has no quorum"
    owner=$(vm_node vm1)
    [[ $owner != n1 ]] || left=n2
    lab fencing fail
    for node in $NODES; do [[ $node == "$left" ]] || lab kill "$node"; done
    lab_wait_until 60 has_no_quorum $left || die "$(on $left quickmig status 2>&1)"
    ends 4 $left start vm1
    says "no quorum"
    lacks capacity
    ends 6 $left doctor
    says "vm1: it is down: this partition has no quorum"
    lacks "stonith_admin --"
}

cluster_up 3
vm_create vm1 lun mode=quick -- --ip 10.77.0.101
REAL_KERNEL=$(sed -n 's,.*<kernel>\(.*\)</kernel>.*,\1,p' "$QM_LAB_DIR/vm1.xml")
sed -i "s,<kernel>[^<]*,<kernel>$KERNEL," "$QM_LAB_DIR/vm1.xml"
kernel_on n1 n2 n3
ends 0 n1 vault edit vm1 --xml "$QM_LAB_DIR/vm1.xml"
start_fails
move_fails
settings
quorum
say "ok"
