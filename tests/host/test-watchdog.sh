#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 3000
# all: it boots three emulated hosts, and one of them twice again
#
# Fencing by watchdog on three nodes, as doc/guides/sbd.md sets it up: behind a BMC, and
# alone.  Also the loss of one of two Corosync links.

# shellcheck source=tests/host/trio.sh
. "${QM_SRC:?the source directory}/tests/host/trio.sh" || exit 1
isolate "$@"

n2_reports() { # TYPE
    at n1 host_waits 200 "grep -qP '\\t$1\\tn2\\t' /var/lib/quickmig/events/log" ||
        fail "no event $1: $(on n1 quickmig events)"
}

one_link_fails() {
    step "n2 loses link 0"
    cable cut n2 0
    n2_reports link-down
    at n2 host_doctor
    host_finds links || fail "the doctor does not see it"
    cable plug n2 0
    n2_reports link-up
    works n1 quickmig events
    echo "$OUT"
    [[ $OUT == *'link 0 to n1, link 0 to n3'* && $OUT != *fenced* ]] || fail "wrong events"
    same_boot n2
}

# With the guide's parameters.
add_level() {
    works n1 crm configure load update - <<'CRM'
primitive board stonith:fence_board params pcmk_host_list="n1 n2" power_timeout=15 pcmk_off_retries=1
primitive watchdog stonith:fence_watchdog
fencing_topology n2: board watchdog
CRM
    settled
}

power_loss() {
    touch "$TMPDIR/silent"
    kill -KILL "${PAIR_PID[n2]}"
}

remove_level() {
    works n1 cibadmin --delete --xml-text '<fencing-topology/>'
    works n1 crm --force configure delete watchdog
    remove_board
}

# The guest keeps running, and only the watchdog card can end it.
freeze() {
    works n2 pkill -STOP '^(sbd|corosync|pacemaker)'
}

trio_ready
turn_watchdog_on
add_level
trio_protect
doctor_accepts_fencing
one_link_fails
fails_over "host and BMC lose power" power_loss
grep silent "$TMPDIR/board.log" || fail "the BMC was not tried"
n2_returns
remove_level
doctor_accepts_fencing
fails_over "a frozen host" freeze
n2_returns

# Pacemaker accepts this wait, which ends before the reset.
works n1 crm_attribute --name stonith-watchdog-timeout --update 10s
settled
fails_over "a partition, with too short a wait" cable cut n2 0 1
works n1 quickmig events
echo "$OUT"
[[ $OUT == *'n2 was fenced'* ]] || fail "the fencing is not reported"
OUT=$(on n1 quickmig drain n3 --yes 2>&1)
[[ $OUT == *'be reset with their guests'* ]] || fail "drain does not warn: $OUT"
disk_is_intact
