#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 120
#
# Two paths to a target: one fails beneath a guest that writes, then the other; a
# takeover while one of them is down, and what the old owner had sent by it; a
# start when the portal that was named is down.

# shellcheck source-path=SCRIPTDIR source=gate-functions.sh
. "${QM_SRC:?the source directory}/tests/functional/gate-functions.sh" || exit 1
# shellcheck source-path=SCRIPTDIR source=paths-functions.sh
. "$QM_SRC/tests/functional/paths-functions.sh" || exit 1
LIMIT=5000 # ms that a path may cost
begin "$@"
mkdir -p "$QM_STATE_DIR"
is_lio && tgt_listen 1 "$PORTAL1"

path_is() { # PORTAL STATE
    control '{"do":"status"}' | jq -e --arg p "$1" --arg s "$2" \
        '.paths[] | select(.portal == $p and .state == $s)' >/dev/null
}

copy() { # writes all of it, again and again, until it may stop
    dd if=/dev/urandom of=source bs=1M count=64 status=none
    rm -f enough
    (until [[ -e enough ]]; do
        qemu-img convert -n -r 32M -f raw -O raw source "$NBD" || exit 1
    done) >copy.out 2>&1 &
    COPY=$!
    wait_until 10 field_over written_bytes "$(($(field written_bytes) + 1000000))" ||
        fail "no load"
}

copied() {
    touch enough
    wait "$COPY" || fail "the client saw an error: $(<copy.out)"
    cmp source lun1 || fail "something was lost"
}

# The longest time without a write that came through, ms, until the disk goes by
# that portal.
stall_until() { # PORTAL
    local now last longest=0 n was end
    last=$(date +%s%3N)
    end=$((last + $(patient 20000)))
    was=$(field written_bytes)
    while :; do
        n=$(field written_bytes)
        now=$(date +%s%3N)
        if [[ $n != "$was" ]]; then
            [[ $((now - last)) -le $longest ]] || longest=$((now - last))
            last=$now was=$n
            ! path_is "$1" used || break
        fi
        [[ $now -lt $end ]] || fail "it does not go on: $(field reason)"
    done
    echo "$longest"
}

fails_over() { # CUT-PATH TO-PORTAL [in|out]
    local ms
    path_cut "$1" "${3:-}"
    ms=$(stall_until "$2") || fail "path $1 cut ${3:-}: $ms"
    step "path $1 cut ${3:-}: $ms ms"
    [[ $ms -lt $(patient $LIMIT) ]] || fail "it took $ms ms"
    longest=$((ms > longest ? ms : longest))
}

works_again() { # PATH PORTAL
    path_heal "$1"
    wait_until 15 path_is "$2" ready || fail "path $1 stays broken"
}

# LIO tells its portals, tgt only the one that is asked.
named=
is_lio || named="\"portals\":\"$PORTAL1\""

step "all portals are known"
longest=0
has_both() {
    path_is "$PORTAL0" used && path_is "$PORTAL1" ready
}

gate "$named"
ready
if is_lio; then
    await_discovery
    stop
    step "a portal is used although the start's discovery has timed out"
    truncate -s 0 "$QM_STATE_DIR"/portals/*
    touch -d -55min "$QM_STATE_DIR"/portals/* # what a timeout leaves
    gate ""
    ready
    await_discovery
    path_cut 0
    wait_until 30 path_is "$PORTAL1" used || fail "the gate stays on its only path"
    works_again 0 "$PORTAL0"
    stop
    gate ""
    ready
fi
has_both || fail "$(control '{"do":"status"}')"

step "each path fails in turn, under load"
copy
fails_over 0 "$PORTAL1"
wait_until 15 logged "path $PORTAL0 is broken" || fail "not seen to be broken"
works_again 0 "$PORTAL0"
fails_over 1 "$PORTAL0"
works_again 1 "$PORTAL1"
copied
logged "now uses path $PORTAL1 instead of $PORTAL0" || fail "not logged"
logged "path $PORTAL0 works again" || fail "not logged"
[[ $(other state) == *"keys=1:"* ]] || fail "old registrations: $(other state)"

if wants_all "one direction alone" && ! is_lio; then
    step "one direction alone"
    copy
    fails_over 0 "$PORTAL1" in
    sleep 4 # the gate has tried it
    works_again 0 "$PORTAL0"
    fails_over 1 "$PORTAL0" out
    works_again 1 "$PORTAL1"
    copied
fi

step "the other path breaks while nobody needs it: it is told"
path_cut 1
wait_until 20 path_is "$PORTAL1" broken || fail "not seen"
logged "path $PORTAL1 is broken" || fail "not logged"

step "a start when the named portal is down"
path_heal 1
wait_until 15 path_is "$PORTAL1" ready || fail "stays broken"
stop
path_cut 0
gate "$named"
ready
path_is "$PORTAL1" used || fail "$(control '{"do":"status"}')"
io "write -P 0x61 0 4k" | grep -q "1 ops" || fail "cannot write"

step "a takeover while a path is down: by the other one, and nothing comes late"
qemu-io -f raw -c "write -P 0x61 0 4k" -c "sleep 60000" "$NBD" >/dev/null 2>&1 &
client=$!
wait_until 5 field_over writes 1 || fail "no write"
TGT_PORTAL=$PORTAL0,$PORTAL1 other acquire write B 0 4096 flush ||
    fail "no takeover"
wait "$client" 2>/dev/null
[[ $? == 137 ]] || fail "the client was not killed"
wait_until 5 state fenced || fail "not fenced"
stop
path_heal 0

step "what was sent by the dead path is refused when that is back"
node() { # N PORTAL STEP...
    LUN_TOOL_INITIATOR=iqn.2026-01.org.example:n$1 QM_RUN_DIR=/run/node$1 \
        LUN_TOOL_BULK=1 LUN_TOOL_LIMIT=30000 \
        "$LUN_TOOL" "iscsi://$2/$IQN/1" "$1" "${@:3}"
}
node 3 "$PORTAL0" acquire write A 0 4096 touch in wait go \
    expect conflict write Z 0 4096 >old.out 2>&1 &
old=$!
wait_until 10 test -e in || fail "no owner: $(<old.out)"
path_cut 0
touch go
sleep 0.3 # it is on its way now, and gets no further
node 4 "$PORTAL1" acquire write C 0 4096 flush >new.out 2>&1 ||
    fail "no takeover: $(<new.out)"
path_heal 0
wait "$old" || fail "the late write: $(<old.out)"
[[ $(head -c 1 lun1) == C ]] || fail "a late write landed"
echo "shown: paths: one of two fails under load: the guest waits $longest ms at" \
    "most, and loses nothing"
CLEANUP=()
echo PASS
