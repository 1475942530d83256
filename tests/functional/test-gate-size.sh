#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 60
#
# A LUN that grows while it is served, and one that shrinks; what clients are told
# of its blocks; one that is write-protected.

# shellcheck source-path=SCRIPTDIR source=gate-functions.sh
. "${QM_SRC:?the source directory}/tests/functional/gate-functions.sh" || exit 1
# shellcheck source-path=SCRIPTDIR source=fault-functions.sh
. "$QM_SRC/tests/functional/fault-functions.sh" || exit 1
begin "$@"
fault_start
MIB=$((1 << 20))

size() { # MiB, as a client is told
    nbdinfo --size "$NBD" | awk -v mib=$MIB '{ print $1 / mib }'
}

resize() { # JQ-CONDITION [MORE]
    control "{\"do\":\"resize\"${2:+,$2}}" >answer
    jq -e "$1" answer >/dev/null || fail "not $1: $(<answer)"
}

step "32 of its 64 MiB are there at first"
faults "9e 0 always blocks=65536"
TGT_PORTAL=$FAULTY gate ""
ready
[[ $(size) == 32 ]] || fail "$(size) MiB"
resize ".ok and .size == 32 * $MIB"

step "it grows: a client that is there learns it when it connects again"
mkfifo commands
qemu-io -f raw -t none "$NBD" <commands >client.out 2>&1 &
client=$!
exec 7>commands
echo "write -P 0x61 0 4k" >&7
wait_until 10 field_is writes 1 || fail "no write"
faults
resize ".ok and .size == 64 * $MIB"
[[ $(field clients) == 1 ]] || fail "disconnected without need"
resize ".ok and .size == 64 * $MIB" '"renew":true'
wait_until 10 field_is clients 0 || fail "still connected"
state open || fail "not open"
echo "read 0 4k" >&7 # without a reconnect delay the first ones fail
read_again() {
    echo "read -P 0x61 0 4k" >&7
    grep -q "read 4096/4096" client.out
}
wait_until 10 read_again || fail "not back: $(<client.out)"
exec 7>&-
wait "$client" || :
[[ $(size) == 64 ]] || fail "$(size) MiB"
io "write -P 0x62 60M 1M" "read -P 0x62 60M 1M" >out || fail "its new end"
is_false grep -q failed out || fail "$(<out)"

step "it shrinks: told, and served as before"
faults "9e 0 always blocks=1024"
resize '(.ok | not) and .error == "mismatch" and (.message | test("shrunk"))'
[[ $(size) == 64 ]] || fail "$(size) MiB"
faults
stop

if ! is_lio; then # it says what its disks say
    step "blocks: what a request should be made of"
    tgtadm --lld iscsi --op update --mode logicalunit --tid 1 --lun 1 \
        --params lbppbe=5 || fail "no exponent"
    gate ""
    nbdinfo --json "$NBD" >info
    grep -q 16384 info || fail "not told: $(<info)"
    stop
fi

step "write-protected: only for a disk that is read-only, too"
if is_lio; then
    tgt_lun 1 2 /run/protected 64M 512 ro
    export LUN=2
else
    tgtadm --lld iscsi --op update --mode logicalunit --tid 1 --lun 1 \
        --params readonly=1 || fail "not protected"
    gate "" # reserved: it does not tell
    tool acquire vda 5 2>out && fail "taken"
    grep -q "write-protected.*<readonly/>" out || fail "$(<out)"
    stop
    other release >/dev/null || other acquire release || fail "not released"
fi
! configuration "" | "$QM_GATE_PROGRAM" >report || fail "served"
jq -e '.error == "read-only"' report >/dev/null || fail "$(<report)"
gate '"read_only":true'
nbdinfo --json "$NBD" | jq -e '.exports[0].is_read_only' >/dev/null ||
    fail "not read-only"
io "read 0 4k" >/dev/null 2>&1 # qemu-io wants to write
qemu-io -r -f raw -c "read 0 4k" "$NBD" | grep -q "1 ops" || fail "cannot read"
stop
shown "a LUN that grows is served in its new size; one that shrinks is refused"
CLEANUP=()
echo PASS
