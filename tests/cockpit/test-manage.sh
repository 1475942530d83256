#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: a VM's details, placement and disks on the page
# timeout: 900
#
# The page shows a VM of another node, changes its placement, moves its disk, and acts
# on several VMs.  It states the pauses of protect and unprotect, and warns of a VM that
# cannot be saved.  A migration's progress never goes back, and its cancel is not red.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../cluster/lib.sh"
# shellcheck source=tests/cluster/tools.sh
. "$(dirname "$0")/../cluster/tools.sh"
# shellcheck source=tests/cockpit/browser.sh
. "$(dirname "$0")/browser.sh"

cluster_up 2
page_built
node_daemons_up
on n1 quickmig pool add vms "$SHARED/vaults"
cat >"$QM_LAB_DIR/bound.xml" <<XML
<domain type='qemu'>
  <name>bound</name><memory unit='MiB'>32</memory><os><type arch='x86_64'>hvm</type></os>
  <cpu><model>qemu64</model><feature policy='require' name='invtsc'/></cpu>
  <devices>
    <disk type='file'><source file='$SHARED/bound.img'/><target dev='vda'/></disk>
  </devices>
</domain>
XML
on n1 truncate -s 1M "$SHARED/bound.img"
on n1 virsh -q define "$QM_LAB_DIR/bound.xml"
page restartOnly
says "invtsc"
on n1 virsh -q undefine bound
vm_create web lun compress=none -- --live-safe --memory 96 --ip 10.77.0.101
vm_create db lun stop_action= -- --live-safe --memory 96
vm_start web
vm_start db
[[ $(vm_node web) == n1 ]] || vm_move web n1
lab limit n1 "$((90 / ${QM_PATIENCE:-3}))mbit" storage
page cancel web n2
lab limit n1 none storage
cluster_idle
page move web n2
says "web runs on n2"
page power db Stop Start
says "db would be shut down, because a change of disk vda could go unnoticed"
says "db would be booted"
page place web n2 db
says "The placement of web is changed"
vm_wait_node web n2
page details web
for text in "1 vCPU" "vda: " "Priority 5" "Home node n2" "Keep apart from db" "Start after db" \
    "snapshots on n2" "http://n2:$PORT/machines#/vm?name=web"; do
    says "$text"
done
url=$(lab lun create other "$(stat -c %s "$(lab lun path web-disk)")")
echo data | dd of="$(lab lun path other)" conv=notrunc status=none
page moveDisk web "$url"
says "holds data"
[[ $SAID != *--* ]] || die "it names a command-line option"
stored web :other/ || die "the disk was not moved"
page all "Power off"
says "web,db"
says "web is off"
says "db is off"
page power web Unprotect
says "web is a libvirt VM on n1"
on n1 virsh -q start web
guest_wait_ticks web 3 60 || die "web does not tick"
page protect web "$(lab lun create new-vault 256M)"
says "web is protected, and runs on n1. It was paused for"
page unprotect web
says "web is a libvirt VM on n1. It was paused for"
say "ok"
