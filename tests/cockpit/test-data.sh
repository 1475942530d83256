#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: snapshots, backup, restore and clone on the page
# timeout: 900
#
# The page runs the four operations on a VM of another node.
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
protect n2 web
on n1 quickmig pool add vms "$SHARED/vaults"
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
