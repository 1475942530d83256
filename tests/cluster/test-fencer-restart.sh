#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# timeout: 200
#
# A node still records fencing events after Pacemaker's fencer has crashed, and
# also while quickmigd is stopped.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

fencer() {
    on n1 pidof -s pacemaker-fenced
}

# libqb names a connection's buffers after both processes.
is_connected() { # FORMER-FENCER
    local pid
    pid=$(fencer) && [[ $pid != "$1" ]] &&
        on n1 grep -q "/qb-$pid-" "/proc/$(on n1 pgrep -f ^quickmig-reporter)/maps"
}

cluster_up 2
node_daemons_up
lab_wait_until 30 is_connected none || die "the reporter does not connect to the fencer"
former=$(fencer)
on n1 kill -KILL "$former"
lab_wait_until 30 is_connected "$former" || die "the reporter does not reconnect"
on n1 crm_attribute --node n1 --name standby --update on
cluster_idle
lab kill n2
lab_wait_until 90 log_count_exceeds n1 'n2 was fenced: recorded' 0 ||
    die "the fencing is not recorded"
# The status may show the fencing before the fencer reports it.
lab_wait_until 10 on n1 grep -qx witnessed=true /var/lib/quickmig/nodes/n2 ||
    die "there is no note of it"
say "ok"
