#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# shares: a cluster of three nodes
# timeout: 900
#
# Cockpit's page in a browser, on a node of a real cluster: a VM whose name looks
# like HTML is moved with the wizard, and its guest runs on.  With --all also: start
# and stop; no mouse, a narrow window, axe's rules for screen readers; a node that
# cannot have the VM, and why; a move is cancelled; a node is drained and taken back;
# a node's death is seen as soon as the cluster sees it; a VM is rebooted, protected,
# and sent to a host outside of the cluster; the doctor's advice is followed; a drain
# is stopped; a failover is verified; a failed start is one problem; a refused move is
# overridden; lost quorum is named; 200 VMs on three pages cost little.
# QM_PICTURES=DIR: pictures of the page go there.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../cluster/lib.sh"
# shellcheck source=tests/cluster/many-vms.sh
. "$(dirname "$0")/../cluster/many-vms.sh"
# shellcheck source=tests/lab/ssh.sh
. "$(dirname "$0")/../lab/ssh.sh"
# shellcheck source=tests/cockpit/browser.sh
. "$(dirname "$0")/browser.sh"
NAME='<b>x<b> & "y"'

# What people type is a name, not HTML.
rename() {
    python3 - "$QM_LAB_DIR/vm1.xml" "$NAME" <<'PYTHON'
import html, sys
path, name = sys.argv[1:]
text = open(path).read()
open(path, "w").write(text.replace("<name>vm1</name>", f"<name>{html.escape(name)}</name>"))
PYTHON
    on n1 quickmig vault edit vm1 --xml "$QM_LAB_DIR/vm1.xml" >/dev/null ||
        die "no such name"
}

other_than() { # NODE...
    local node
    for node in n1 n2 n3; do
        [[ " $* " == *" $node "* ]] || {
            echo $node
            return
        }
    done
}

undisturbed() {
    guest_wait_ticks vm1 3 60 || die "the guest is silent"
    [[ $(guest_boot_id vm1) == "$BOOT" ]] || die "it was rebooted"
    [[ $(vm_copies "$NAME") == 1 ]] || die "$(vm_copies "$NAME") copies"
}

moved() {
    local to
    to=$(other_than "$(vm_node vm1)")
    say "--- moved with the wizard to $to"
    page row "$NAME"
    says "$NAME"
    page move "$NAME" "$to"
    says "$NAME runs on $to"
    vm_wait_node vm1 "$to"
    undisturbed
}

verified() {
    say "--- the failover is rehearsed"
    page verify "$NAME"
    says "Unknown"
    says "passed on"
    undisturbed
}

start_failed() {
    local kernel
    say "--- a start that fails on every node"
    VAULT_SIZE=256M vm_create typo lun -- --memory 96 --fill 8
    kernel=$(sed -n 's,.*<kernel>\(.*\)</kernel>.*,\1,p' "$QM_LAB_DIR/typo.xml")
    cp "$kernel" "$QM_LAB_DIR/shared/kernel"
    sed -i "s,<kernel>[^<]*,<kernel>$SHARED/kernel," "$QM_LAB_DIR/typo.xml"
    on n1 quickmig vault edit typo --xml "$QM_LAB_DIR/typo.xml" >/dev/null
    rm "$QM_LAB_DIR/shared/kernel"
    is_refused on n1 quickmig start typo || die "it starts"
    page problems typo
    says "1 problem"
    says "$SHARED/kernel"
    [[ $SAID != *Booted* && $SAID != *"$(vm_record typo uuid)"* ]] ||
        die "it says Booted, or the UUID"
    on n1 cibadmin --delete --xpath "//primitive[@id='typo']"
    cluster_idle
}

# vm1's only other node has a resource that cannot run beside it.
overridden() {
    local from to third
    from=$(vm_node vm1)
    to=$(other_than "$from")
    third=$(other_than "$from" "$to")
    say "--- a move to $to that stops a bystander"
    configure_all "<primitive id='bystander' class='ocf' provider='pacemaker' type='Dummy'/>" "
        <rsc_location id='by-1' rsc='bystander' node='$from' score='-INFINITY'/>
        <rsc_location id='by-2' rsc='bystander' node='$third' score='-INFINITY'/>
        <rsc_location id='by-3' rsc='vm1' node='$third' score='-INFINITY'/>
        <rsc_location id='by-4' rsc='vm1' node='$from' score='10'/>
        <rsc_colocation id='by-5' rsc='bystander' with-rsc='vm1' score='-INFINITY'/>"
    cluster_idle
    page override "$NAME" "$from" "$to"
    [[ $SAID == *bystander*"|"*bystander* ]] || die "the bystander is not named twice"
    vm_wait_node vm1 "$to"
    on n1 cibadmin --delete-all --force --xpath "//constraints/*[starts-with(@id, 'by-')]"
    on n1 crm_resource --clear --resource vm1
    on n1 cibadmin --delete --xpath "//primitive[@id='bystander']"
    cluster_idle
    undisturbed
}

# After dies().
no_quorum() {
    say "--- n1 is alone"
    lab kill n3
    page blocked
    says "1 of 3 nodes"
}

# Two more, for a page that has something to show.
others() {
    say "--- started and stopped"
    VAULT_SIZE=256M vm_create mail lun mode=quick -- --memory 96 --fill 8
    VAULT_SIZE=256M vm_create web lun mode=quick -- --ip 10.77.0.102 \
        --memory 96 --fill 8
    page power web Start
    says "web runs on"
    page power mail Start
    says "mail runs on"
    page power mail Stop
    says "mail is"
    [[ $(vm_node mail) == "" ]] || die "mail runs on $(vm_node mail)"
    page row web "$NAME"
}

accessible() {
    say "--- without eyes, without a mouse, on a telephone"
    page accessible "$NAME"
}

past() {
    say "--- what has happened, and what is wrong"
    page history x
    says "Moved"
    page doctor
    says "Note"
}

refused() {
    local from to
    from=$(vm_node vm1)
    to=$(other_than "$from")
    say "--- $to cannot have it"
    on n1 crm_standby -N "$to" -v on
    page refused "$NAME" "$to"
    says "standby"
    on n1 crm_standby -N "$to" -D
    cluster_idle
}

# A migration must outlast the browser's actions, also on a busy machine.
slow_down() { # NODE
    lab limit "$1" "$((90 / ${QM_PATIENCE:-3}))mbit" storage
}

cancelled() {
    local from to
    from=$(vm_node vm1)
    to=$(other_than "$from")
    say "--- a move to $to, cancelled"
    slow_down "$from"
    page cancel "$NAME" "$to"
    lab limit "$from" none storage
    says "was not moved"
    vm_wait_node vm1 "$from"
    undisturbed
}

drained() {
    local from
    from=$(vm_node vm1)
    say "--- $from is drained, and taken back"
    page drain "$from"
    says "Safe to switch off"
    [[ $(vm_node vm1) != "$from" ]] || die "it is still there"
    undisturbed
    page back "$from"
    cluster_idle
    undisturbed
}

# Corosync needs 3.6 s (token and consensus); the rest is ours.
dies() {
    local node killed seen looking ready=$QM_LAB_DIR/page/ready
    node=$(other_than n1)
    say "--- $node dies"
    page death "$node" "$ready" >"$QM_LAB_DIR/page/seen" &
    looking=$!
    lab_wait_until 60 test -e "$ready" || die "no page"
    killed=$(now_wall_ms)
    lab kill "$node"
    wait $looking || die "it was not seen"
    seen=$(($(grep -o '[0-9]*$' "$QM_LAB_DIR/page/seen") - killed))
    echo "shown: cockpit/console: a node's death is on the page after $seen ms"
    [[ $seen -le $((3600 + 1000 * LAB_PATIENCE)) ]] || die "too late: $seen ms"
}

rebooted() {
    local before
    say "--- rebooted"
    before=$(guest_boot_id web)
    page power web Reboot
    says "web was rebooted, and runs on"
    guest_wait_boot web "$before" 60 || die "web was not rebooted"
}

# With a disk of its own, in this host's libvirt.
protected() {
    local before
    say "--- protected"
    lab vm-xml old --disk-url "$(lab lun create old-disk 64M)" --live-safe \
        --ip 10.77.0.103 --memory 96 --fill 8 >"$QM_LAB_DIR/old.xml"
    on n1 virsh -q define "$QM_LAB_DIR/old.xml"
    on n1 virsh -q start old
    guest_wait_ticks old 3 60 || die "old does not tick"
    before=$(guest_boot_id old)
    page protect old "$(lab lun create old-vault 256M)"
    says "old is protected, and runs on n1. It was paused for"
    [[ $(guest_boot_id old) == "$before" ]] || die "it was rebooted"
    [[ $(vm_copies old) == 1 ]] || die "$(vm_copies old) copies of old"
}

# n2's libvirt is one like any other.
sent_away() {
    local before
    say "--- sent to a host outside of the cluster"
    before=$(guest_boot_id old)
    ssh_up n1 n2
    page send old "$(ssh_uri n2)"
    says "old runs on"
    on n2 virsh -q list --name | grep -qx old || die "n2 does not run it"
    guest_wait_ticks old 3 60 || die "old is silent"
    [[ $(guest_boot_id old) == "$before" ]] || die "it was rebooted"
    [[ $(vm_copies old) == 1 ]] || die "$(vm_copies old) copies of old"
    on n2 virsh -q destroy old
    on n2 virsh -q undefine old
    on n1 virsh -q undefine old
}

mended() {
    say "--- the doctor's advice"
    on n1 crm_resource --ban --resource mail --node n3
    page mend mail
    says "crm_resource --clear --resource mail"
    [[ $(on n1 cibadmin --query --scope constraints) != *cli-ban* ]] ||
        die "the constraint is left"
}

drain_stopped() {
    local from
    from=$(vm_node vm1)
    say "--- a drain of $from, stopped after the page was loaded anew"
    slow_down "$from"
    page stopDrain "$from"
    lab limit "$from" none storage
    cluster_idle
    [[ $(vm_node vm1) == "$from" ]] || die "it was moved"
    undisturbed
}

# A page that opens runs history and discover once; its two watchers stay.
_is_loaded() { # NODE
    [[ $(on "$1" pgrep -xc quickmig) == 2 ]]
}

_stop_and_start() {
    on n1 quickmig stop web >/dev/null
    on n1 quickmig start web >/dev/null
}

# What the nodes spend on it; the browser's part is the administrator's machine's.
costs_little() {
    local node vms pids=()
    say "--- 200 VMs, and a page on each node"
    many_vms 200
    vms=$(on n1 cibadmin --query --scope resources | grep -c 'type="VirtualMachine"')
    for node in n1 n2 n3; do
        PAGE_NODE=$node page watch "$vms" "$QM_LAB_DIR/page/open-$node" &
        pids+=($!)
    done
    for node in n1 n2 n3; do
        lab_wait_until 120 test -e "$QM_LAB_DIR/page/open-$node" || die "no page on $node"
        lab_wait_until 60 _is_loaded $node || die "the page on $node keeps running commands"
    done
    cheaper_than_polling "cockpit/console: 200 VMs on three pages" \
        'cockpit-ws cockpit-bridge quickmig' _stop_and_start
    rm "$QM_LAB_DIR"/page/open-n?
    wait "${pids[@]}"
    many_vms_gone
}

cluster_up 3
page_built
for node in n1 n2 n3; do
    on $node quickmigd
done
VAULT_SIZE=1G vm_create vm1 lun mode=live compress=none -- --ip 10.77.0.101 \
    --live-safe --fill 64 --dirty 5
rename
vm_start vm1
for node in n1 n2 n3; do
    on $node quickmigd --survey
done
BOOT=$(guest_boot_id vm1)
moved
with_all verified
with_all others
with_all accessible
with_all refused
with_all cancelled
with_all drained
with_all past
with_all start_failed
with_all overridden
with_all rebooted
with_all protected
with_all sent_away
with_all mended
with_all drain_stopped
with_all costs_little
with_all dies
with_all no_quorum
say "ok"
