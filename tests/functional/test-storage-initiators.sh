#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 60
#
# Which iSCSI initiator a session gets, and the guards around libiscsi: its
# environment variables, and the answers of a target that it mishandles.
# shellcheck source-path=SCRIPTDIR source=storage-functions.sh
. "${QM_SRC:?the source directory}/tests/functional/storage-functions.sh"
# shellcheck source-path=SCRIPTDIR source=fault-functions.sh
. "$QM_SRC/tests/functional/fault-functions.sh"
begin "$@"
unset LUN_TOOL_BULK
# Memory that libiscsi uses after it was freed is garbage.
export MALLOC_PERTURB_=165 GLIBC_TUNABLES=glibc.malloc.tcache_count=0

MIB=1048576
tgt_start
TGT_UNTUNED=1 target "$TMPDIR/lun1" 64M
fault_start
URL=iscsi://$FAULTY/$IQN/1

step "short sessions use libiscsi, whatever the target's parameters"
uses libiscsi acquire write A 0 $MIB check A 0 $MIB release

# By default tgt takes 8 KiB of immediate data, and LIO 64 KiB.
step "bulk writes survive pings"
expected=$(unless_lacking iscsi_force_reconnect)
! is_lio || expected=libiscsi
faults "write 0 always ping"
LUN_TOOL_BULK=1 uses "$expected" write B 0 $((4 * MIB)) check B 0 $((4 * MIB))
is_lio || grep -q "the ping was answered" "$FAULT_LOG" || fail "no ping"

step "a write that is answered before its data are sent"
faults "write 0 1 early:3/0c/00"
uses libiscsi expect io write C 0 $((128 * 1024)) write D $MIB $MIB check D $MIB $MIB

step "a tuned target gets libiscsi, and no write needs an R2T"
tgt_tune 1
faults "write 0 always ping"
LUN_TOOL_BULK=1 uses libiscsi write E 0 $((4 * MIB)) check E 0 $((4 * MIB))
faults_hit 16 || fail "not in commands of 256 KiB: $(tail -n 3 "$FAULT_LOG")"

for initiator in libiscsi builtin; do
    export QM_ISCSI_INITIATOR=$initiator
    step "$initiator: a read without data and an error without sense data fail"
    faults "read 0 1 status=00" "write 0 always status=02"
    uses $initiator expect io check E 0 4096 check E 0 4096 expect io write F 0 4096

    step "$initiator: a status counts only with response 0"
    for rule in "write 0 1 response=01" "write 0 1 torn=01" "flush 0 1 response=80"; do
        faults "$rule"
        is_refused node 1 check E 0 $MIB write E 0 4096 flush >"$TMPDIR/out" 2>&1 ||
            fail "$rule counts as completed"
        grep -q "could not carry out a command" "$TMPDIR/out" || fail "$(<"$TMPDIR/out")"
    done
    faults "flush 0 1 torn=00"
    uses $initiator flush check E 0 4096

    step "$initiator: a redirect"
    faults "login 0 always redirect"
    uses $initiator check E 0 4096
    faults_hit 1 || fail "not redirected once: $(tail -n 3 "$FAULT_LOG")"

    step "$initiator: no reconnect after the target has asked for a logout"
    faults "flush 0 1 logout"
    node 1 flush check E 0 4096 check E 0 4096 >"$TMPDIR/out" 2>&1 &&
        fail "the session continues"
    grep -q "the target ends the session" "$TMPDIR/out" || fail "$(<"$TMPDIR/out")"
done
unset QM_ISCSI_INITIATOR

step "CHAP uses libiscsi, and a wrong secret is tried only once"
tgt_account 1 joe open-sesame-12
URL=iscsi://joe@$FAULTY/$IQN/1
export LUN_TOOL_SECRET=$TMPDIR/secret
echo open-sesame-13 >"$LUN_TOOL_SECRET"
faults "login 0 always count"
node 1 login auth || fail "a wrong secret"
faults_hit 3 || fail "not the three requests of one login: $(tail -n 7 "$FAULT_LOG")"
echo open-sesame-12 >"$LUN_TOOL_SECRET"
faults
uses libiscsi check E 0 4096

step "libiscsi's environment variables have no effect"
ip link add nowhere type veth peer name nowhere2 || fail "no interface"
LIBISCSI_DEBUG=4 LIBISCSI_BIND_INTERFACES=nowhere LIBISCSI_CHAP_PASSWORD=wrong \
    uses libiscsi check E 0 4096
LIBISCSI_DEBUG=10 uses libiscsi check E 0 4096
is_false grep -E "CHAP|sesame|connect" "$TMPDIR/uses" || fail "libiscsi logs the login"

step "a challenge in base64"
faults "login 0 always base64"
uses builtin check E 0 4096
QM_ISCSI_INITIATOR=libiscsi node 1 login unsupported || fail "no fallback is needed"

if is_lio; then # tgt has no SHA-256
    step "CHAP without MD5"
    faults "login 0 always no-md5"
    uses "$(unless_lacking iscsi_set_auth)" check E 0 4096
fi
step "ok"
