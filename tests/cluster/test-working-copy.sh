#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# timeout: 600
#
# Edits with libvirt's tools reach the vault, and survive a move and a failover.
# The definition that a failed node keeps starts no second copy.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/tools.sh
. "$(dirname "$0")/tools.sh"

pending_is() { # JSON
    [[ $(vm_record web 'pending | tojson') == "$1" ]]
}

uses() { # cpu|memory VALUE
    [[ $(on "$(any_node)" crm_resource -r web --utilization -g "$1") == "$2" ]]
}

is_undefined() { # NODE
    local names
    names=$(on "$1" virsh -q list --all --name) && [[ $names != *web* ]]
}

rejected() { # REASON
    eventually "not rejected: $1" prints "rejected.*$1" on n1 quickmig status
}

edits() {
    say "--- virsh --config, virt-xml and virsh edit"
    at web virsh -q setvcpus web 3 --maximum --config
    at web virt-xml -q web --edit --memory 192,maxmemory=192
    at web env EDITOR="sed -i 's,<name>,<title>shop</title>&,'" \
        virsh -q edit web
    eventually "the edits are not stored" stored web '<title>shop'
    eventually "utilization does not follow" uses memory 192
    uses cpu 3 || die "the vCPUs do not follow"
    pending_is '["memory: 192 MiB instead of 160 MiB","vcpu: changed"]' ||
        die "pending: $(vm_record web pending)"
    is_false stored web urn:quickmig || die "a mark is in the vault"
}

edit_and_move() {
    say "--- an edit that only the move sees"
    # shellcheck disable=SC2016 # for the node's shell
    at web sh -c 'virsh -q setvcpus web 2 --config &&
        crm_resource --move -r web -N "$1" -Q' - "$(other_node web)"
    cluster_idle
    ask_cluster crm_resource --clear -r web
    vm_same_boot web
    prints "vcpu: 2 instead of 1" on n1 quickmig status || die "not pending"
    is_false prints from-running on n1 quickmig status ||
        die "status advises to undo the edit"
    is_undefined "$(other_node web)" || die "the source has kept its copy"
    [[ $(at web virsh -q vcpucount web --config --active) == 2 ]] ||
        die "the destination's copy lacks the edit"
}

leftover() {
    local uuid marked=$QM_LAB_DIR/leftover.xml
    say "--- a failover, and the failed node's definition"
    uuid=$(vm_record web uuid)
    at web virsh dumpxml web --inactive >"$marked"
    fail_over web
    vm_other_boot web
    prints '196608 KiB' at web virsh dominfo web || die "the old memory size"
    pending_is '[]' || die "pending after a boot: $(vm_record web pending)"
    # As if it was edited, and set to autostart, in the last moment.
    sed -i 's/>shop</>stale</' "$QM_LAB_DIR/nodes/$LEFT/etc/upper/libvirt/qemu/web.xml"
    mkdir -p "$QM_LAB_DIR/nodes/$LEFT/etc/upper/libvirt/qemu/autostart"
    ln -s ../web.xml "$QM_LAB_DIR/nodes/$LEFT/etc/upper/libvirt/qemu/autostart"
    lab start "$LEFT"
    eventually "the probe leaves the copy" is_undefined "$LEFT"
    grep -q 'web is protected by quickmig' \
        "$QM_LAB_DIR/nodes/$LEFT/log/libvirt/libvirtd.log" ||
        die "autostart was not refused"
    stored web '>shop<' || die "a stale edit was stored"
    on "$LEFT" grep -q '>stale<' "/var/lib/quickmig/rejected/$uuid.xml" ||
        die "the stale edit is not kept"
    cluster_idle
    on "$LEFT" virsh -q define "$marked"
    refuses 1 'use quickmig start' on "$LEFT" virsh start web
    [[ $(vm_copies web) == 1 ]] || die "$(vm_copies web) copies"
    say "the emergency start of quickmig(8) overrides the hook"
    on "$LEFT" sh -c "mkdir -p /run/quickmig/vm/$uuid &&
        echo \$\$ >/run/quickmig/vm/$uuid/permit && virsh -q start --paused web
        exit"
    on "$LEFT" virsh -q destroy web
    refuses 1 'use quickmig start' on "$LEFT" virsh start web
    on "$LEFT" virsh -q undefine web
}

rejections() {
    local uuid
    say "--- edits that cannot be stored"
    uuid=$(vm_record web uuid)
    at web virsh -q setmaxmem web 2G --config
    rejected 'enlarge the vault'
    at web grep -q 2097152 "/var/lib/quickmig/rejected/$uuid.xml" ||
        die "the edit is not kept"
    prints 196608 at web virsh dumpxml web --inactive || die "it is not undone"
    at web sh -c 'virsh dumpxml web --inactive | sed "s/pc-q35-[0-9.]*/pc-q35-99.0/" |
        virsh -q define /dev/stdin' && rejected 'q35-99'
    at web virt-xml -q web --edit target=vda --disk source.name=iqn.2026-01.x:y/1
    rejected 'disk vda is in use'
    is_false stored web 'q35-99|x:y' || die "a rejected edit is stored"
    at web truncate -s 8M /var/lib/libvirt/images/local.img
    at web virsh -q attach-disk web /var/lib/libvirt/images/local.img vdb --config
    rejected 'not on shared storage'
    say "the running domain's XML, defined again, keeps its LUN"
    at web sh -c 'virsh dumpxml web | sed s/shop/store/ | virsh -q define /dev/stdin'
    eventually "the edit is not stored" stored web '>store<'
    stored web "protocol=.iscsi" || die "the vault names the gate"
    is_false prints rejected on n1 quickmig status || die "still reported"
}

conflict() {
    say "--- libvirt and quickmig edit at once"
    on n1 crm_resource -r quickmigd-clone --meta -p target-role -v Stopped
    on n1 crm_resource -r web --meta -p maintenance -v true
    cluster_idle
    on n1 quickmig vault show web --xml | sed s/store/vault/ >"$QM_LAB_DIR/new.xml"
    refuses 4 'changed by someone else' at web env TMPDIR="$SHARED" \
        EDITOR="virsh -q desc web --config --title libvirt && cp $QM_LAB_DIR/new.xml" \
        quickmig vault edit web
    stored web '>libvirt<' || die "libvirt's edit is lost"
    at web sh -c "grep -q '>vault<' $SHARED/quickmig-*.xml" || die "the text is not kept"
    say "the same, too late for quickmig to see it"
    # Without the node's note, vault edit does not look at libvirt's definition.
    at web virsh -q desc web --config --title late
    at web mv /run/quickmig/local /run/quickmig/hidden
    at web env EDITOR="cp $QM_LAB_DIR/new.xml" quickmig vault edit web
    at web mv -T /run/quickmig/hidden /run/quickmig/local
    on n1 crm_resource -r web --meta -d maintenance
    on n1 crm_resource -r quickmigd-clone --meta -d target-role
    cluster_idle
    rejected 'at the same time'
    stored web '>vault<' || die "quickmig's edit is lost"
}

administrator_sizes() {
    say "--- utilization that an administrator has set stays"
    on n1 crm_resource -r web --utilization -p cpu -v 7
    at web virt-xml -q web --edit --vcpus 4
    at web virt-xml -q web --edit --memory 208,maxmemory=208
    eventually "utilization does not follow" uses memory 208
    uses cpu 7 || die "the administrator's value is gone"
}

last_edit() {
    say "--- an edit right before the guest ends"
    vm_remember web
    at web sh -c 'virsh -q desc web --config --title last && virsh -q destroy web'
    vm_other_boot web
    cluster_idle
    stored web '>last<' || die "the edit is lost"
    at web virsh -q undefine web
    eventually "no new copy" prints 'Persistent: +yes' at web virsh dominfo web
    vm_remember web
    on n1 quickmig stop web
    for node in $NODES; do
        is_undefined "$node" || die "$node has a definition of a stopped VM"
    done
}

cluster_up 3
vm_lun web-disk 64M >/dev/null
lab vm-xml web --disk-url "$(lab lun url web-disk)" --spare >"$QM_LAB_DIR/web.xml"
on n1 quickmig protect web --xml "$QM_LAB_DIR/web.xml" \
    --vault "$(vm_lun web-vault 512M)"
cluster_idle
guest_wait_ticks web 5 60 || die "web does not tick"
vm_remember web
edits
edit_and_move
leftover
with_all rejections
with_all conflict
with_all administrator_sizes
with_all last_edit
say "ok"
