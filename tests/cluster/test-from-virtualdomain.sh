#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# shares: a cluster of three nodes
# all: cluster/protect takes a running guest over, too
# timeout: 900
#
# VMs that ocf:heartbeat:VirtualDomain runs, in a group with others, become
# quickmig's and VirtualDomain's again without a reboot, and nothing else in the
# cluster is touched.  The commands are killed in the middle: the guest runs on,
# or the same command goes on.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

CONFIG=$SHARED/web.xml
NVRAM=/var/lib/libvirt/qemu/nvram/web.fd

ends() { # NODE CODE COMMAND...
    local node=$1 want=$2 code=0
    shift 2
    OUT=$(on "$node" "$@" 2>"$QM_LAB_DIR/err") || code=$?
    ERR=$(<"$QM_LAB_DIR/err")
    [[ $code -eq $want ]] ||
        die "$* on $node ended with $code, not $want: $OUT $ERR"
}

says() {
    grep -q -- "$1" <<<"$OUT $ERR" || die "expected \"$1\": $OUT $ERR"
}

# A VM with priority in a group, between a resource that it needs and one that
# needs it; and a constraint.
virtual_domain() {
    lab vm-xml web --disk-url "$(lab lun create web-disk 64M)" \
        --ip 10.77.0.101 --nvram "$NVRAM" >"$QM_LAB_DIR/shared/web.xml"
    VAULT=$(lab lun create web-vault 512M)
    VM_VAULT[vm-web]=$VAULT
    configure "<group id='shop'><meta_attributes id='shop-meta_attributes'>
        <nvpair id='shop-target-role' name='target-role' value='Stopped'/>
        </meta_attributes>
        $(dummy before)
        <primitive id='vm-web' class='ocf' provider='heartbeat'
            type='VirtualDomain'>
        <meta_attributes id='vm-web-meta_attributes'>
        <nvpair id='vm-web-priority' name='priority' value='7'/>
        <nvpair id='vm-web-allow-migrate' name='allow-migrate' value='true'/>
        </meta_attributes>
        <instance_attributes id='vm-web-instance_attributes'>
        <nvpair id='vm-web-config' name='config' value='$CONFIG'/>
        <nvpair id='vm-web-hypervisor' name='hypervisor' value='qemu:///system'/>
        <nvpair id='vm-web-migrateport' name='migrateport' value='49200'/>
        </instance_attributes><operations>
        <op id='vm-web-start' name='start' interval='0' timeout='120s'/>
        <op id='vm-web-stop' name='stop' interval='0' timeout='120s'/>
        <op id='vm-web-monitor' name='monitor' interval='10s' timeout='60s'/>
        </operations></primitive>
        $(dummy after)
        </group>"
    on n1 crm configure location mine shop 5: n1
    on n1 crm_resource -r shop --meta -d target-role
    cluster_idle
    guest_wait_ticks web 5 60 || die "web does not tick"
}

dummy() { # ID
    echo "<primitive id='$1' class='ocf' provider='pacemaker' type='Dummy'>
        <operations><op id='$1-monitor' name='monitor' interval='5s'/>
        </operations></primitive>"
}

# When a neighbour was started last.
started() { # ID
    on n1 cibadmin --query --xpath \
        "//lrm_resource[@id='$1']/lrm_rsc_op[@operation='start']" |
        grep -o 'last-rc-change="[0-9]*"\|call-id="[0-9]*"'
}

neighbours() {
    started before
    started after
    on n1 cibadmin --query --xpath "//group[@id='shop']/primitive" |
        grep -o '<primitive id="[^"]*"'
    on n1 cibadmin --query --xpath "//rsc_location[@id='mine']"
    on n1 crm_resource -r vm-web --meta -g priority
    on n1 crm_resource -r vm-web --meta -g allow-migrate
}

same_neighbours() {
    cluster_idle
    diff <(echo "$NEIGHBOURS") <(neighbours) || die "others were touched"
}

is_of() { # PROVIDER
    local now
    now=$(on n1 cibadmin --query --xpath "//primitive[@id='vm-web']")
    grep -q "provider=\"$1\"" <<<"$now" || die "vm-web is not $1's"
    ! grep -q 'name="maintenance"' <<<"$now" || die "vm-web is still held"
    [[ $(vm_copies web) == 1 ]] || die "$(vm_copies web) copies"
}

there() {
    say "--- protect"
    vm_remember web
    ends n1 0 quickmig protect web --vault "$VAULT" --dry-run
    says "Resource vm-web changes in place"
    ends n1 4 script -qec "quickmig protect web --vault $VAULT" /dev/null <<<n
    says "not converted: migrateport=49200"
    is_of heartbeat
    ends n1 0 quickmig protect web --vault "$VAULT"
    says "is protected; it runs on n1"
    vm_same_boot web
    is_of quickmig
    same_neighbours
}

and_back() {
    say "--- unprotect"
    vm_remember web
    ends n1 0 quickmig unprotect vm-web
    says "managed by VirtualDomain again"
    vm_same_boot web
    is_of heartbeat
    same_neighbours
}

it_moves() {
    vm_remember web
    on n1 crm_resource --move -r shop -N n2 --force
    vm_wait_node vm-web n2
    vm_same_boot web
    on n1 crm_resource --clear -r shop
    cluster_idle
    [[ $(vm_node vm-web) == n1 ]] || {
        on n1 crm_resource --move -r shop -N n1 --force
        vm_wait_node vm-web n1
        on n1 crm_resource --clear -r shop
    }
    vm_same_boot web
    cluster_idle
    NEIGHBOURS=$(neighbours)
}

log_has() { # TEXT, since the mark
    tail -n "+$MARK" "$QM_LAB_DIR/nodes/n1/log/quickmig/quickmig.log" |
        grep -q "$1"
}

# The command and its helper die when the log says @1; then it is given again.
# Who needs the guest may have been restarted: Pacemaker missed it.
killed_at() { # TEXT COMMAND...
    local text=$1 pid
    shift
    say "--- killed at \"$text\": $*"
    vm_remember web
    MARK=$(($(wc -l <"$QM_LAB_DIR/nodes/n1/log/quickmig/quickmig.log") + 1))
    on n1 "$@" >"$QM_LAB_DIR/killed.out" 2>&1 &
    pid=$!
    LAB_POLL=0.02 lab_wait_until 90 log_has "$text" ||
        die "never came there: $(<"$QM_LAB_DIR/killed.out")"
    # shellcheck disable=SC2016 # for the node's shell
    on n1 sh -c 'kill -9 $(pidof quickmig quickmig-handover)' || :
    wait "$pid" || :
    [[ $(vm_copies web) -le 1 ]] || die "$(vm_copies web) copies"
    ends n1 0 "$@"
    vm_same_boot web
}

killed() {
    local there=('RUNNING -> SAVING' 'SAVING -> SAVED' 'RESTORING -> RUNNING')
    local back=('put-by: record: RUNNING -> SAVING'
        'put-by: record: SAVING -> SAVED' 'let-go: record: RESTORING -> RUNNING')
    local i
    abandon_save n1 web || die "libvirt does not wait for the save's reader"
    ends n1 0 quickmig protect web --vault "$VAULT" --dry-run
    for i in 0 1 2; do
        killed_at "take-in: record: ${there[i]}" \
            quickmig protect web --vault "$VAULT"
        is_of quickmig
        killed_at "${back[i]}" quickmig unprotect vm-web
        is_of heartbeat
    done
}

from_another_node() {
    say "--- protect, from another node"
    on n1 quickmig pool add vms "$SHARED/vaults" >/dev/null # brings quickmigd
    vm_remember web
    ends n2 0 quickmig protect web --vault "$VAULT" --dry-run
    says "Resource vm-web changes in place"
    ends n2 0 quickmig protect web --vault "$VAULT"
    says "is protected; it runs on n1"
    is_of quickmig
    ends n2 0 quickmig unprotect vm-web
    vm_same_boot web
}

role() { # ROLE
    on n1 crm_resource -r vm-web --meta -p target-role -v "$1"
    cluster_idle
}

# Off: its UEFI variables come along all the same, to another node.
off() {
    say "--- protect, of one that is off"
    role Stopped
    on n1 sh -c "printf BootOrder=7 |
        dd of=$NVRAM bs=1 seek=4096 conv=notrunc status=none"
    ends n1 0 quickmig protect web --vault "$VAULT"
    says "UEFI variables and the TPM that n1 has"
    [[ $(vm_copies web) == 0 ]] || die "it was started"
    on n1 crm_resource --move -r shop -N n2 --force
    role Started
    on n1 crm_resource --clear -r shop
    [[ $(vm_node vm-web) == n2 ]] || die "vm-web is not on n2"
    on n2 grep -qa BootOrder=7 "$NVRAM" || die "its last UEFI variable is lost"
}

cluster_up 3
virtual_domain
NEIGHBOURS=$(neighbours)
there
it_moves
and_back
killed
from_another_node
off
say "ok"
