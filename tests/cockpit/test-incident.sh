#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: a failover on the page
# timeout: 600
#
# The page adds a receiver, and shows a node failure during and after its failover, in
# another time zone.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../cluster/lib.sh"
# shellcheck source=tests/cluster/tools.sh
. "$(dirname "$0")/../cluster/tools.sh"
# shellcheck source=tests/cluster/webhook.sh
. "$(dirname "$0")/../cluster/webhook.sh"
# shellcheck source=tests/cockpit/browser.sh
. "$(dirname "$0")/browser.sh"

cluster_up 2
page_built
webhook_up
qcow2_define n2 web --memory 96
on n2 virsh -q start web
protect n2 web
page receiver "$HOOK/page"
notified /page 'test message from n1'
lab fencing slow 10
{ lab_wait_until 60 test -e "$QM_LAB_DIR/watching" && lab kill n2; } &
page incident web "$QM_LAB_DIR/watching"
wait $!
says "n2 failed at"
page past 'Failed over.*[0-9] (s|min)'
[[ $SAID == "Protected (–);"*"Failed over ("[0-9]* && $SAID != *Booted* ]] ||
    die "the history is not: protected, and failed over with a downtime"
prints 'no new incidents' on n1 quickmig incidents || die "it is not acknowledged"
