#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: sim/advice pastes most fixes
# timeout: 600
#
# The fixes of doctor that need a real libvirt or real gates work when they are pasted.
# Arguments: the steps to run.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/tools.sh
. "$(dirname "$0")/tools.sh"

LAN=5ec2e700-0000-4000-8000-000000000003

# Otherwise the next monitor would repair it before doctor looks.
unwatched() { # true|false
    on n1 crm_resource -r quickmigd-clone --meta -p target-role \
        -v "$([[ $1 == true ]] && echo Stopped || echo Started)"
    on n1 cibadmin --modify --xml-text "<op id='web-monitor-10s' interval='$(
        [[ $1 == true ]] && echo 1h || echo 10s)'/>"
    cluster_idle
}

gate_pid() {
    at web quickmig status --json web | jq -e '.vms[0].gates[0].pid | select(. > 1)'
}

dead_gate() {
    vm_remember web
    unwatched true
    at web kill -KILL "$(gate_pid)"
    follow "$(vm_node web)" gates 'is not running'
    unwatched false
    vm_same_boot web
}

fenced_gate() {
    unwatched true
    on n1 "$QM_BUILD/tests/functional/lun-tool" "$(lab lun url web-disk)" 77 register 0x1234 clear 0x1234 drop
    eventually "the gate is not fenced" has_fix "$(vm_node web)" gates 'is fenced'
    follow "$(vm_node web)" gates 'is fenced'
    unwatched false
    guest_wait_ticks web 2 60 || die "web does not tick"
}

second_copy() {
    local other
    other=$(other_node web)
    vm_remember web
    on "$other" virsh -q create "$QM_LAB_DIR/copy.xml"
    follow "$other" definitions 'a second copy'
    cluster_idle
    vm_same_boot web
}

# First as if somebody had copied it there, then as if its removal had failed.
left_working_copy() {
    local state=/var/lib/quickmig/working-copies
    vm_remember web
    at web virsh dumpxml web --inactive | sed 's,<name>,<title>stale</title>&,' >"$QM_LAB_DIR/left.xml"
    at web cp -a $state $state.old
    move_away web
    unwatched true
    on "$LEFT" virsh -q define "$QM_LAB_DIR/left.xml"
    follow "$LEFT" definitions 'still has its working copy'
    on "$LEFT" virsh -q define "$QM_LAB_DIR/left.xml"
    on "$LEFT" cp -aT $state.old $state
    follow "$LEFT" definitions 'still has its working copy'
    follow "$LEFT" definitions 'did not reach its vault'
    unwatched false
    vm_same_boot web
}

local_snapshot() {
    vm_remember web
    at web virsh -q snapshot-create-as web --disk-only --no-metadata \
        --diskspec vda,file=/var/lib/libvirt/images/web.overlay
    eventually "the snapshot is not noted" has_fix n1 snapshots
    follow "$(vm_node web)" snapshots
    vm_same_boot web
}

local_disk() {
    at web truncate -s 8M /var/lib/libvirt/images/local.img
    at web virsh -q attach-disk web /var/lib/libvirt/images/local.img vdb --live
    eventually "the disk is not noted" has_fix n1 snapshots
    follow "$(vm_node web)" snapshots
}

crashed_guest() {
    on n1 quickmig set web on_guest_crash=preserve
    vm_remember web
    eventually "web has no agent" at web virsh -q qemu-agent-command web '{"execute":"guest-ping"}'
    at web virsh -q qemu-agent-command web --timeout 3 '{"execute":"lab-halt"}' || true # unanswered
    LAB_POLL=2 lab_wait_until 60 has_fix n1 guest-health halted || die "the crash is not found"
    follow n1 guest-health halted
    vm_other_boot web
}

foreign_owner() {
    on n1 chown nobody /etc/iscsi/initiatorname.iscsi
    follow n1 permissions 'does not belong to root'
}

# As a survey finds it there.
follow_on_other_node() { # TEXT
    local other
    other=$(other_node web)
    on "$other" quickmigd --survey
    eventually "not found: $1" has_fix "$other" failover "$1"
    LAB_POLL=2 follow "$other" failover "$1"
}

missing_network() {
    local node other
    other=$(other_node web)
    for node in $NODES; do
        on "$node" ip link add br7 up type bridge
        on "$node" tee /run/lan.xml >/dev/null <<<"<network><name>lan</name><uuid>$LAN</uuid>
            <forward mode='bridge'/><bridge name='br7'/></network>"
    done
    at web virsh -q 'net-define /run/lan.xml; net-start lan; net-autostart lan'
    at web virsh -q attach-interface web network lan --config
    eventually "the edit is not stored" stored web "network=.lan"
    follow_on_other_node 'network lan is not defined'
    on "$other" virsh -q net-destroy lan
    follow_on_other_node 'network lan is not active'
    on "$other" ip link del br7
    follow_on_other_node 'no bridge br7'
    at web virsh -q detach-interface web network --config
    eventually "the edit is not stored" is_false stored web "network=.lan"
}

boot_with() { # DEVICE
    on n1 quickmig poweroff web
    sed "s|</devices>|$1&|" "$QM_LAB_DIR/web.xml" |
        on n1 quickmig vault edit web --no-check --xml /dev/stdin
    on n1 quickmig start web
}

# A start would activate a pool of type dir by itself.
inactive_pool() {
    local node
    for node in $NODES; do
        on "$node" sh -ec 'mkdir /run/pool; truncate -s 1M /run/pool/cd
            mkfs.ext4 -qd /run/pool /run/pool.img 8M
            virsh -q "pool-define-as p fs --source-dev /run/pool.img --target /run/pool; pool-start p"'
    done
    boot_with "<disk type='volume'><source pool='p' volume='cd'/><target dev='vdb'/><readonly/></disk>"
    on "$(other_node web)" sh -c 'virsh -q pool-destroy p && umount /run/pool' # libvirt leaves a loop mount
    follow_on_other_node 'storage pool p is not active'
    boot_with ''
    for node in $NODES; do on "$node" virsh -q 'pool-destroy p; pool-undefine p'; done
}

lone_node() {
    vm_remember web
    lab kill n1
    lab kill n2
    lab start n1 --no-wait
    LAB_POLL=2 lab_wait_until 90 has_fix n1 failures 'no quorum' || die "the quorum is not missed"
    follow n1 failures 'no quorum'
    vm_other_boot web
    lab start n2
    cluster_idle
}

started_outside() {
    local other
    other=$(other_node web)
    on n1 quickmig poweroff web
    on "$other" virsh -q create "$QM_LAB_DIR/copy.xml"
    guest_wait_ticks copy 2 60 || die "the copy does not tick"
    follow "$other" definitions 'started outside the cluster'
}

cluster_up 2
vm_lun web-disk 64M >/dev/null
lab vm-xml web --disk-url "$(lab lun url web-disk)" --spare --agent >"$QM_LAB_DIR/web.xml"
sed 's,/console/web\.log,/console/copy.log,' "$QM_LAB_DIR/web.xml" >"$QM_LAB_DIR/copy.xml"
on n1 quickmig protect web --xml "$QM_LAB_DIR/web.xml" --vault "$(vm_lun web-vault 512M)"
cluster_idle
guest_wait_ticks web 2 60 || die "web does not tick"
[[ $# -gt 0 ]] || set -- second_copy left_working_copy local_snapshot local_disk dead_gate \
    fenced_gate crashed_guest foreign_owner missing_network inactive_pool lone_node \
    started_outside
for step; do
    say "--- $step"
    "$step"
done
say "ok"
