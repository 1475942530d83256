# shellcheck shell=bash disable=SC2034 # TGT_PID: of functions.sh
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# A target with two portals, each on a cable of its own; sourced on top of
# functions.sh, before the target is started.
#
#   PORTAL0, PORTAL1       TGT_PORTAL is the first
#   path_cut N [in|out]    nothing comes through any more, or one way only
#   path_heal N

# What the gates' keepers and lun-tool remember of portals.
export QM_STATE_DIR=/run/state

if is_lio; then
    PORTAL0=$TGT_PORTAL PORTAL1=10.99.1.2:3260

    # What comes from its machine cannot be held back here.
    path_cut() {
        tc qdisc replace dev "lio$1" root blackhole
    }

    path_heal() {
        tc qdisc del dev "lio$1" root
    }
else
    PORTAL0=10.98.0.2:3260 PORTAL1=10.98.1.2:3260
    export TGT_PORTAL=$PORTAL0

    # In a network of its own: "lo" has but one cable.
    _san_up() {
        local i
        [[ ! -e /run/netns/san ]] || return 0
        ip netns add san
        ip -n san link set lo up
        for i in 0 1; do
            ip link add "path$i" type veth peer name "port$i" netns san
            ip address add "10.98.$i.1/24" dev "path$i"
            ip -n san address add "10.98.$i.2/24" dev "port$i"
            ip link set "path$i" up
            ip -n san link set "port$i" up
        done
    }

    tgt_start() {
        requires tgtd tgtadm tc
        _san_up
        mkdir -p /run/tgtd
        ip netns exec san tgtd -f -t 16 \
            --iscsi "portal=$PORTAL0,portal=$PORTAL1" >>"$TMPDIR/tgtd.log" 2>&1 &
        TGT_PID=$!
        wait_until 10 tgt_answers || fail "tgtd: $(tail -n 5 "$TMPDIR/tgtd.log")"
    }

    path_cut() {
        [[ ${2:-} == in ]] || tc qdisc replace dev "path$1" root blackhole
        [[ ${2:-} == out ]] ||
            ip netns exec san tc qdisc replace dev "port$1" root blackhole
    }

    path_heal() {
        tc qdisc del dev "path$1" root 2>/dev/null
        ip netns exec san tc qdisc del dev "port$1" root 2>/dev/null
        return 0
    }
fi

await_discovery() {
    wait_until 30 grep -qrsF "$PORTAL1" "$QM_STATE_DIR/portals" ||
        fail "the second portal is not discovered"
}
