#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: it waits for two outages
# timeout: 300
#
# A failed fencing is reported for its own outage, and not for the node's next one.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

has_event() { # TYPE
    on n1 quickmig events --json | jq -e --arg type "$1" 'any(.events[]; .type == $type)' >/dev/null
}

doctor_says() { # PATTERN
    [[ $(on n1 quickmig doctor 2>&1) == *"$1"* ]]
}

has_passed() { # SECONDS
    [[ $SECONDS -gt $1 ]]
}

cluster_up 2
node_daemons_up
lab fencing fail
is_refused on n1 stonith_admin --reboot n2 || die "the fencing has worked"
lab_wait_until 20 has_passed $((SECONDS + 6)) # the tolerance for different clocks
lab fencing slow 15
lab kill n2
lab_wait_until 20 doctor_says "it is unclean" || die "doctor takes the earlier failure for this one"
lab_wait_until 60 has_event node-fenced || die "the fencing is not reported"
is_false has_event fencing-failed || die "the earlier failure is reported"

lab start n2
cluster_idle
lab fencing fail
lab kill n2
lab_wait_until 40 has_event fencing-failed || die "the new failure is not reported"
doctor_says "fencing it fails" || die "doctor does not name the new failure"
say "ok"
