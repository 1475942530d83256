#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 90
#
# Blocks that a guest gives back: thin storage has them again.  Zeroes need not be
# sent.  A gate that has lost its LUN, and does not know it yet, takes no block
# from the new owner, on a target that asks for no reservation there.

# shellcheck source-path=SCRIPTDIR source=gate-functions.sh
. "${QM_SRC:?the source directory}/tests/functional/gate-functions.sh" || exit 1
# shellcheck source-path=SCRIPTDIR source=fault-functions.sh
. "$QM_SRC/tests/functional/fault-functions.sh" || exit 1
begin "$@"
fault_start

# As QEMU opens a disk with <driver discard='unmap'>.
guest() { # QEMU-IO COMMAND...
    local args=() c
    for c in "$@"; do
        args+=(-c "$c")
    done
    qemu-io -f raw -d unmap "${args[@]}" "$NBD" >out 2>&1 && ! grep -q failed out
}

allocated() { # FROM TO: MiB of the LUN's file
    local n
    n=$(du -m lun1 | cut -f 1)
    [[ $n -ge $1 && $n -le $2 ]] || fail "$n MiB are allocated, not $1 to $2"
}

offers() { # JQ-CONDITION
    nbdinfo --json "$NBD" | jq -e ".exports[0] | $1" >/dev/null ||
        fail "not $1: $(nbdinfo --json "$NBD")"
}

step "a thick LUN: nothing to give back; zeroes are written"
gate ""
ready
offers "(.can_trim | not) and .can_zero and (.can_fast_zero | not)"
guest "write -P 0x61 0 4M" "write -z 1M 2M" "read -P 0x61 0 1M" \
    "read -P 0 1M 2M" "read -P 0x61 3M 1M" "discard 0 4M" || fail "$(<out)"
allocated 4 4
stop

step "a thin one has its blocks back"
tgt_thin 1 1
gate ""
ready
offers ".can_trim and .can_zero and .can_fast_zero"
head -c 64M /dev/urandom >source
nbdcopy source "$NBD" || fail "nbdcopy"
allocated 64 64
guest "discard 8M 40M" || fail "$(<out)"
allocated 24 24
cmp -n $((8 << 20)) source lun1 || fail "too much at its begin"
cmp -i $((48 << 20)) source lun1 || fail "too much at its end"
[[ $(field discarded_bytes) == $((40 << 20)) ]] || fail "not counted"
guest "write -z -u 0 4M" "read -P 0 0 4M" || fail "$(<out)"
allocated 20 20
guest "write -z 4M 2M" "read -P 0 4M 2M" || fail "$(<out)"
allocated 20 20

step "mixed with writes, many at a time"
cp lun1 expected
args=()
for ((i = 0; i < 64; i++)); do
    args+=(-c "aio_write -P $((i + 1)) ${i}M 256k"
        -c "aio_write -z -u $((i * 1024 + 256))k 256k")
    [[ $((i % 8)) -gt 0 ]] || args+=(-c "discard $((i * 1024 + 512))k 512k")
done
qemu-io -f raw -d unmap -t none "${args[@]}" -c aio_flush "$NBD" >out 2>&1 ||
    fail "$(<out)"
is_false grep -q failed out || fail "$(grep failed out)"
python3 - <<'PYTHON' || fail "the LUN is not as it should be"
with open("expected", "rb") as file:
    disk = bytearray(file.read())
for i in range(64):
    disk[i << 20:(i << 20) + (256 << 10)] = bytes([i + 1]) * (256 << 10)
    disk[(i << 20) + (256 << 10):(i << 20) + (512 << 10)] = bytes(256 << 10)
    if i % 8 == 0:
        disk[(i << 20) + (512 << 10):(i + 1) << 20] = bytes(512 << 10)
with open("lun1", "rb") as file:
    assert file.read() == disk
PYTHON
stop
shown "discard and zeroes: thin storage has its blocks back, the rest is whole"

step "a target that refuses: the guest does not see it"
TGT_PORTAL=$FAULTY gate ""
ready
faults "42 0 always 5/20/00" "93 0 always 5/24/00"
guest "write -P 0x61 0 4M" "discard 0 4M" "read -P 0x61 0 4M" || fail "$(<out)"
guest "write -z -u 0 2M" "read -P 0 0 2M" "read -P 0x61 2M 2M" || fail "$(<out)"
[[ $(field errors) == 0 ]] || fail "$(field reason)"

step "taken over while a discard is on its way: it never lands"
for command in "discard 1M 4M" "write -z -u 1M 4M"; do
    faults "write 0 1 held=3000"
    qemu-io -f raw -d unmap -c "aio_write -P 0x61 0 4k" -c "aio_write 64k 4k" \
        -c "aio_write 128k 4k" -c "aio_write 256k 4k" -c "$command" "$NBD" \
        >/dev/null 2>&1 &
    client=$!
    wait_until 10 faults_hit 1 || fail "no write"
    wait_until 10 field_is in_flight 5 || fail "$(field in_flight) requests"
    other acquire write B 0 8388608 flush || fail "no takeover"
    wait "$client" 2>/dev/null
    [[ $? == 137 ]] || fail "the client was not killed"
    wait_until 10 state fenced || fail "not fenced"
    wait_until 10 other check B 0 8388608 || fail "a late write"
    stop
    TGT_PORTAL=$FAULTY gate ""
    ready
done
shown "a former owner's discard, still on its way in a takeover: refused"
stop
CLEANUP=()
echo PASS
