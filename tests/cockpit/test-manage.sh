#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: a VM's details, placement and disks on the page
# timeout: 900
#
# The page shows a VM of another node, changes its placement, moves its disk, and acts
# on several VMs.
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
vm_create web lun -- --live-safe --memory 96
vm_create db lun -- --live-safe --memory 96
vm_start web
vm_start db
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
say "ok"
