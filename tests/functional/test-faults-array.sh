#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 90
#
# Targets that keep to the standards, or nearly, and not as tgt does: LIO, arrays
# whose controllers change over, old ones.  The guest sees no error where the disk
# is well, and no success where a write is lost.

# shellcheck source-path=SCRIPTDIR source=gate-functions.sh
. "${QM_SRC:?the source directory}/tests/functional/gate-functions.sh" || exit 1
# shellcheck source-path=SCRIPTDIR source=fault-functions.sh
. "$QM_SRC/tests/functional/fault-functions.sh" || exit 1
begin "$@"
fault_start

# A gate that reaches its LUN through the faults.
faulty_gate() {
    TGT_PORTAL=$FAULTY gate ""
}

# Likewise another node.
faulty_other() { # LUN-TOOL STEP...
    TGT_PORTAL=$FAULTY LUN_TOOL_BULK=1 other "$@" >out || fail "$*: $(<out)"
}

first_byte() {
    head -c 1 lun1 | tr '\0' 0
}

works() { # QEMU-IO-COMMAND...
    io "$@" >out 2>&1 || fail "$*: $(<out)"
}

# QEMU flushes only what it has written.
flush_works() {
    works "write -P 0x64 0 4k" flush
}

flush_fails() {
    ! io "write -P 0x64 0 4k" flush >out 2>&1 || fail "the flush succeeded"
}

tgt_set() { # PARAMETER: of LUN 1
    tgtadm --lld iscsi --op update --mode logicalunit --tid 1 --lun 1 \
        --params "$1" || fail "cannot set $1"
}

step "LIO: no word about authentication; a target that is not there"
faults "login 0 always lio"
faulty_other info
faults "login 0 always status=0301"
faulty_other login not-found

step "an array that takes no further session says so"
for status in 0206 0302; do
    faults "login 0 always status=$status"
    faulty_other login busy
    grep -q "out of resources for another session" out || fail "$(<out)"
done

step "LIO: a registration that it denies"
faults "prout 0 1 done:2/08/00"
faulty_other acquire verify release state
faults_hit 1 || fail "not denied"
grep -q "keys=0" out || fail "registered still: $(<out)"
faults "prout 0 1 2/08/00"
faulty_other expect io acquire
shown "LIO's answers to login and registration: understood"

step "a login that takes its time"
faults "login 0 1 late=4000"
faulty_gate
faults_hit 1 || fail "more than one login"
ready
works "write -P 0x61 0 4k"

step "an error without a reason is no success"
faults "write 0 2 0/00/00"
works "write -P 0x62 0 4k"
faults_hit 2 || fail "not sent again"
[[ $(first_byte) == b ]] || fail "not written"
faults "write 0 always 0/00/00"
! io "write -P 0x63 0 4k" >out 2>&1 || fail "a write that was never done"
faults

step "an error of an earlier write: what is not flushed is written again"
two_writes() {
    qemu-io -f raw -t writeback -c "write -P 0x64 0 4k" -c "write 4k 4k" \
        -c flush "$NBD" >out 2>&1
}
faults "write 1 1 deferred:3/0c/02"
two_writes || fail "not repaired: $(<out)"
faults_hit 1 || fail "no such answer"
[[ $(first_byte) == d ]] || fail "not written"
field_is reconnects 1 || fail "not written again"

step "where that is no help the flush fails"
faults "write 1 1 deferred:3/0c/02" "flush 1 1 3/0c/02"
! two_writes || fail "the flush succeeded"
flush_works

step "likewise when it was flushed, and the session ends in between"
told=$(grep -c "flush .*3/0c/02" gate.log)
n=$(field reconnects)
faults "read 0 1 deferred:3/0c/02"
stdbuf -oL qemu-io -f raw -c "read 0 4k" -c "sleep 60000" "$NBD" >reader 2>&1 &
client=$!
# The fault counts as soon as the command is sent, but the gate needs its answer.
wait_until 10 grep -q '^read 4096/4096' reader || fail "not read: $(<reader)"
faults_hit 1 || fail "no such answer"
tgt_kill
tgt_start
luns
wait_until 15 field_over reconnects "$n" || fail "not back: $(field reason)"
kill "$client"
wait "$client" 2>/dev/null
flush_fails
[[ $(grep -c "flush .*3/0c/02" gate.log) -gt $told ]] || fail "not told"
flush_works
shown "NO SENSE, deferred errors: no write that failed counts as done"

step "a path that is not ready: the guest waits"
errors=$(field errors)
for answer in 2/04/0a 2/04/0b 2/04/0c 2/04/14; do
    faults "write 0 4 $answer"
    works "write -P 0x65 0 4k"
    faults_hit 4 || fail "$answer: not sent five times"
done
[[ $(field errors) == "$errors" ]] || fail "seen as errors"
shown "ALUA transition, standby, unavailable: the guest waits, no error"

is_hit() {
    [[ $(fault_count) -gt 0 ]]
}

step "a change-over that takes long: asked now and then"
faults "write 0 always 2/04/0a"
io "write -P 0x65 0 4k" >out 2>&1 &
client=$!
wait_until 10 is_hit || fail "not asked once"
sleep 2 # how long it takes
asked=$(fault_count)
faults
wait "$client" || fail "$(<out)"
is_false grep -q failed out || fail "$(<out)"
[[ $asked -ge 2 && $asked -le 50 ]] || fail "asked $asked times in 2 s"

step "pings without an answer, while other answers come: no lost session"
n=$(field reconnects)
faults "ping 0 always late=60000"
wait_until 10 is_hit || fail "no ping"
sleep 7 # longer than silence is believed in
works "write -P 0x66 0 4k"
field_is reconnects "$n" || fail "the session was given up"
faults

step "somebody resets the LUN: the gate asks, and goes on"
n=$(field reconnects)
for answer in 6/29/00 6/29/03 6/2f/00 b/29/03 status=40; do
    faults "write 0 1 $answer"
    works "write -P 0x61 0 4k" "write -P 0x66 0 4k"
    faults_hit 1 || fail "$answer: not answered"
    [[ $(first_byte) == f ]] || fail "$answer: not written"
    field_is reconnects $((++n)) || fail "$answer: no new session"
    state open || fail "$answer: not open"
done
faults

step "truly, and under load"
dd if=/dev/urandom of=source bs=1M count=64 status=none
qemu-img convert -n -r 24M -f raw -O raw source "$NBD" >convert.out 2>&1 &
copy=$!
for _ in 1 2 3; do
    other reset >out || fail "no reset: $(<out)"
    wait_until 10 field_is reconnects $((++n)) || fail "not noticed"
done
wait "$copy" || fail "the client saw an error: $(<convert.out)"
cmp source lun1 || fail "something was lost"

step "another takes it: fenced"
io "read 0 4k" "sleep 8000" >/dev/null 2>&1 &
client=$!
wait_until 10 field_over client_pid 0 || fail "no client"
other acquire >out || fail "takeover: $(<out)"
wait "$client" 2>/dev/null
[[ $? == 137 ]] || fail "the client was not killed"
state fenced || fail "not fenced"
stop
shown "LUN reset by somebody: the gate asks who holds it, the guest goes on;" \
    "taken by another: fenced"

step "a target without SYNCHRONIZE CACHE (16)"
faults "91 0 always 5/20/00"
faulty_gate
ready
works "write -P 0x61 0 4k" flush

step "without any: only if it has no cache"
faults "flush 0 always 5/20/00"
flush_fails
stop
tgt_set "mode_page=8:0:18:0x10:0:0xff:0xff:0:0:0xff:0xff:0xff:0xff:0x80:0x14:0:0:0:0:0:0"
faulty_gate
ready
works "write -P 0x62 0 4k" flush
stop
shown "no command to flush: success only if the target has no write cache"

resets() { # MIN MAX
    local n
    n=$(fault_count)
    [[ $n -ge $1 && $n -le $2 ]] || fail "$n resets"
}

step "tgt forgets a reset: sent again"
faults "reset 0 1 late=60000" "reset 0 always late=1"
faulty_other acquire
resets 2 9

step "others: the first answer counts, not one that comes sooner"
tgt_set vendor_id=ACME
faults "reset 0 1 late=2500" "reset 0 always late=1"
began=$(date +%s%3N)
faulty_other acquire
[[ $(($(date +%s%3N) - began)) -ge 2400 ]] || fail "it did not wait"
resets 1 1
shown "a takeover waits for the answer that counts"
CLEANUP=()
echo PASS
