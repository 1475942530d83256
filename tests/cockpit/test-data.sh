#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: snapshots, backup, restore and clone on the page
# timeout: 1200
#
# The page runs the four operations on a VM of another node.  The dialogs for its power and
# for a revert show the command's preview, result and warnings.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../cluster/lib.sh"
# shellcheck source=tests/cluster/tools.sh
. "$(dirname "$0")/../cluster/tools.sh"
# shellcheck source=tests/cockpit/browser.sh
. "$(dirname "$0")/browser.sh"

cluster_up 2
page_built
qcow2_define n2 web --live-safe --memory 96
# It ignores the power button.
sed -i 's|<cmdline>|&module_blacklist=button |' "$QM_LAB_DIR/web.xml"
on n2 virsh -q define "$QM_LAB_DIR/web.xml"
on n2 virsh -q start web
protect n2 web
on n1 quickmig pool add vms "$SHARED/vaults"
on n1 quickmig set web shutdown_timeout=3
page snapshot web first memory
says "would resume from the snapshot's memory"
says "the guest has resumed"
page snapshot web second disks
says "would be powered off and booted"
says "the guest was booted"
page power web Stop Start "Shut down" Start
for text in "would be saved and stopped" "its memory is saved" "would resume from its saved memory" \
    "has resumed from" "powered off if that takes more than 3 s" "Warning alert: web is off" \
    "did not shut down in time" "would be booted" "it was booted"; do
    says "$text"
done
page past Booted
[[ $SAID == *"Saved ("*"Restored ("*"Powered off (–); Booted (–);" ]] || die "the history lacks a stop"
page data web "$SHARED/backup"
for event in 'first created' 'reverted to snapshot' 'first deleted' 'backed up' 'restored from'; do
    prints "$event" on n1 quickmig history web || die "the history lacks: $event"
done
[[ $(vm_record web-clone state) == OFF ]] || die "there is no clone"
prints bandwidth=50M on n2 quickmig schedule show || die "there is no schedule"

say "--- without Pacemaker, the page shows the error alone"
lab pacemaker n1 stop
page noCluster
[[ $SAID != *"last known state"* ]] || die "it shows a state that it has never known"
say "ok"
