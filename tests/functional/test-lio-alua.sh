#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 120
# all: unit/paths has what a target may say
#
# Two portal groups of LIO that are not equally good (ALUA): a disk goes by the one
# that the target prefers, follows when that changes, and leaves one in standby.
export QM_TARGET=lio
# shellcheck source-path=SCRIPTDIR source=gate-functions.sh
. "${QM_SRC:?the source directory}/tests/functional/gate-functions.sh" || exit 1
# shellcheck source-path=SCRIPTDIR source=paths-functions.sh
. "$QM_SRC/tests/functional/paths-functions.sh" || exit 1
begin "$@"
mkdir -p "$QM_STATE_DIR"
device=$LIO_CORE/iblock_1/lun
second=$LIO_FABRIC/$IQN/tpgt_2
lio "mkdir $device/alua/second" "write $device/alua/second/tg_pt_gp_id 1" \
    "mkdir $second" "mkdir $second/lun/lun_1" "link $second/lun/lun_1/disk $device" \
    "write $second/lun/lun_1/alua_tg_pt_gp second" "mkdir $second/np/$PORTAL1" \
    "write $second/attrib/authentication 0" \
    "write $second/attrib/generate_node_acls 1" \
    "write $second/attrib/cache_dynamic_acls 1" \
    "write $second/attrib/demo_mode_write_protect 0" "write $second/enable 1" ||
    fail "no second group"

# 0: optimized, 1: not, 2: standby
group_is() { # default_tg_pt_gp|second STATE
    lio "write $device/alua/$1/alua_access_state $2" || fail "$1 is not $2"
}

goes_by() {
    control '{"do":"status"}' | jq -e --arg p "$1" \
        '.paths[] | select(.portal == $p and .state == "used")' >/dev/null
}

works() {
    io "write -P $1 0 4k" "read -P $1 0 4k" >out 2>&1 || fail "$(<out)"
    is_false grep -q failed out || fail "$(<out)"
}

step "the portal that was named is second best"
group_is default_tg_pt_gp 1
gate ""
await_discovery # the emulated target may be too slow for the first login
stop
gate ""
ready
goes_by "$PORTAL1" || fail "$(control '{"do":"status"}')"
works 0x61

step "the one that is used is put into standby"
group_is default_tg_pt_gp 0
group_is second 2
works 0x62
goes_by "$PORTAL0" || fail "$(control '{"do":"status"}')"
[[ $(other state) == *"keys=1:"* ]] || fail "$(other state)"

step "the target changes its mind"
group_is second 0
group_is default_tg_pt_gp 1
wait_until 45 goes_by "$PORTAL1" || fail "it has not followed"
works 0x63
logged "the target prefers another path" || fail "not logged"
stop
CLEANUP=()
echo PASS
