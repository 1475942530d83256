#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 2400
# all: it boots two emulated hosts
#
# A busy KVM guest, confined by AppArmor, is throttled and migrates with its memory:
# through the vault, and directly.

PAIR_VM_TYPE=kvm PAIR_VM_GUEST=busy
# shellcheck source=tests/host/pair-vm.sh
. "${QM_SRC:?the source directory}/tests/host/pair-vm.sh" || exit 1
isolate "$@"

migrates() { # FROM TO MODE
    works "$1" quickmig move web "$2" --mode "$3"
    echo "$OUT"
    on "$1" grep ' live: ' /var/log/quickmig/quickmig.log | tail -n 20
    same_boot "$2"
    works "$2" quickmig history web --json
    answers "[.entries[] | select(.from == \"SAVING\")][-1] |
        .throttle > 0 and .direct == (\"$3\" == \"direct\")"
}

vm_storage
pair_ready
allow_ssh
step "protect a KVM guest"
at n1 vm_define
works n1 virsh start web
works n1 virsh qemu-monitor-command web '{"execute":"query-kvm"}'
answers .return.enabled
works n1 sh -c 'virsh dominfo web | grep "^Security label:.*enforcing"'
remember n1
works n1 quickmig protect web --vault "$VAULT" --migration-uri 'qemu+ssh://%n/system'
works n1 crm_resource -r web -p downtime_limit -v 30
settled
HERE=$(node_of web) # a change so soon after protect may restart it
step "through the vault"
migrates "$HERE" "$(other_of "$HERE")" live
step "directly"
# At full speed, the copy converges without throttling.
works "$(other_of "$HERE")" tc qdisc add dev eth1 root tbf rate 12mbit burst 64k latency 50ms
migrates "$(other_of "$HERE")" "$HERE" direct
echo "shown: KVM: a busy guest is throttled, and migrates by both transports"
