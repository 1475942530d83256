#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 240
#
# A gate that serves the guest's queues itself, with a real QEMU and a guest that
# checks all that it reads: it is stopped and goes on, its memory is copied while
# it runs, its gate dies, its target restarts, its LUN grows, is full, is taken.

# shellcheck source-path=SCRIPTDIR source=gate-functions.sh
. "${QM_SRC:?the source directory}/tests/functional/gate-functions.sh" || exit 1
# shellcheck source-path=SCRIPTDIR source=guest-functions.sh
. "$QM_SRC/tests/functional/guest-functions.sh" || exit 1
# shellcheck source-path=SCRIPTDIR source=fault-functions.sh
. "$QM_SRC/tests/functional/fault-functions.sh" || exit 1
guest_build
begin "$@"
cleanup_fn tail -n 5 console qemu.out
guest_initrd "$QM_SRC/tests/functional/disk-init.c"

status_is() {
    [[ $(qmp query-status | jq -r .status) == "$1" ]]
}

migrated() {
    [[ $(qmp query-migrate | jq -r .status) == completed ]]
}

# Through what lets the storage fail.
serve() {
    TGT_PORTAL=$FAULTY gate '"serial":"first","discard":true'
    ready
}

fault_start
faults "9e 0 always blocks=65536" # half of it, at first

step "a guest reads what it wrote"
serve
guest_start
guest_goes_on 60
[[ $(field client_pid) == "$GUEST" && $(field protocol) == vhost-user ]] ||
    fail "who is connected?"

step "stopped and resumed"
qmp stop || fail "not stopped"
[[ $(field in_flight) == 0 && $(field waiting) == 0 ]] ||
    fail "requests of a guest that stands still: $(control '{"do":"status"}')"
qmp cont || fail "not resumed"
guest_goes_on

step "its gate dies, and the next one finishes what was under way"
pid=$(field pid)
kill -KILL "$pid"
wait_until 5 gone "$pid" || fail "the gate runs on" # until then it has its lock
serve
guest_goes_on

step "the target restarts"
tgt_kill
tgt_start
luns
wait_until 20 field_over reconnects 0 || fail "not back"
guest_goes_on

step "stopped while its writes are held back"
tool drain vda || fail "cannot drain"
wait_until 10 field_over waiting 0 || fail "no write waits"
qmp stop || fail "not stopped"
[[ $(field waiting) == 0 ]] || fail "not given back"
tool open vda || fail "cannot open"
qmp cont || fail "not resumed"
guest_goes_on

step "its memory is copied while it writes, and it goes on in another QEMU"
qmp migrate-set-parameters '{"max-bandwidth":200000000,"downtime-limit":300}' >/dev/null
qmp migrate '{"uri":"exec:cat >state"}' || fail "cannot be saved"
wait_until 60 migrated || fail "not saved: $(qmp query-migrate)"
kill "$GUEST"
wait "$GUEST"
wait_until 5 field_is client_pid 0 || fail "a client is left"
guest_start -incoming "exec:cat state"
wait_until 30 status_is running || fail "not continued: $(<qemu.out)"
guest_goes_on

step "the LUN grows: the guest sees it while it runs"
guest_says "SIZE 33554432" || fail "not 32 MiB: $(tail -n 2 console)"
faults
control '{"do":"resize"}' | jq -e .ok >/dev/null || fail "not measured"
wait_until 30 guest_says "SIZE 67108864" || fail "$(tail -n 2 console)"

step "the storage is full: the guest waits, and sees no error"
faults "write 0 always 7/27/07"
wait_until 30 field_over errors 0 || fail "no error"
qmp stop || fail "cannot be stopped meanwhile"
[[ $(field waiting) == 0 ]] || fail "not given back"
qmp cont || fail "not resumed"
faults
guest_goes_on

step "another node takes the LUN: the guest is ended, and nothing comes late"
other acquire write B 0 67108864 flush check B 0 67108864 ||
    fail "the other cannot write"
wait "$GUEST" 2>/dev/null
[[ $? == 137 ]] || fail "the guest runs on"
wait_until 5 state fenced || fail "not fenced"
wait_until 5 field_is client_pid 0 || fail "a client is left"
[[ $(tr -d B <lun1 | wc -c) == 0 ]] || fail "a late write"
stop
[[ ! -e $VHOST ]] || fail "its socket is left"
CLEANUP=()
echo PASS
