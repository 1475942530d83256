#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# timeout: 200
#
# LUNs that hosts' kernels have attached, by one path and by several: who may write,
# takeovers under load, side by side and with a standby path, and a write that the
# medium holds up.
# shellcheck source-path=SCRIPTDIR source=attached-functions.sh
. "${QM_SRC:?the source directory}/tests/functional/attached-functions.sh" || exit 1
requires_built tests/functional/attached-tool
slow=$QM_BUILD/tests/functional/.libs/slow-pwrite.so
requires_built "${slow#"$QM_BUILD/"}"
isolate "$@"
cd "$TMPDIR" || exit 1
export SLOW_MARK=$TMPDIR/late SLOW_MS=5000
LD_PRELOAD=$slow attached_start
attached_lun "$TMPDIR/lun1" 64M
tgt_lun 1 2 "$TMPDIR/lun2" 8M
attach 1 2
attach 2

step "who may write"
attached 1 look take look fill A >out || fail "$(<out)"
grep -q 'holder=1 joined=2 .* paths=2 broken=0 map=node1 wwid=naa' out ||
    fail "$(<out)"
attached 2 expect conflict fill B take fill B >out || fail "$(<out)"
attached 1 expect conflict fill A expect conflict join look >out || fail "$(<out)"
grep -q 'holder=2 joined=1 ' out || fail "$(<out)"

step "a takeover under load"
attached 1 take expect conflict flood A /run/busy >old &
writer=$!
inside "until test -e /run/busy; do sleep 0.1; done"
attached 2 take fill B >out || fail "$(<out)"
wait $writer || fail "the old owner: $(<old)"
attached 2 check B >out || fail "$(<out)"
sed -n 's/.* writes, then/    &/p' old

step "takeovers of two LUNs of one adapter at the same time"
takes=$(printf ' take%.0s' {1..20})
tool="QM_RUN_DIR=/run/node2 $QM_BUILD/tests/functional/attached-tool"
inside "$tool ${VAULT[2]} 2 $takes >/run/second &
    $tool ${DEVICE[2]} 2 $takes >/run/first; wait \$!;
    grep -h ^take /run/first /run/second" >out
[[ $(grep -cx 'take: ok' out) == 40 ]] || fail "$(sort out | uniq -c)"

step "a path in ALUA standby is registered, and can write once it is active"
alua=${LIO_DEVICE[1.1]}/alua/second group=$LIO_FABRIC/$IQN/tpgt_2
lio "mkdir $alua" "write $alua/tg_pt_gp_id 1" "mkdir $group" \
    "mkdir $group/lun/lun_"{1,2} "link $group/lun/lun_1/disk ${LIO_DEVICE[1.1]}" \
    "link $group/lun/lun_2/disk ${LIO_DEVICE[1.2]}" \
    "write $group/lun/lun_1/alua_tg_pt_gp second" \
    "write $group/attrib/"{authentication,demo_mode_write_protect}" 0" \
    "write $group/attrib/"{generate_node,cache_dynamic}"_acls 1" \
    "write $group/enable 1" || fail "no second portal group"
PATH_GROUP=(2 1)
attach 3 2
lio "write $alua/alua_access_state 2" || fail "no standby"
attached 3 take look >out || fail "$(<out)"
sed -n 's/^key=.* us=/    takeover, microseconds: /p' out
grep -q 'holder=3 joined=2 ' out || fail "$(<out)"
lio "write $alua/alua_access_state 0" || fail "not active"
inside "dd if=/dev/zero of=/dev/${PATHS[3]%% *} bs=4k count=1 oflag=direct 2>&1" \
    >out || fail "$(<out)"

step "an unavailable path is left out, and joins later"
lio "write $alua/alua_access_state 3" || fail "not unavailable"
attached 3 take look >out || fail "$(<out)"
grep -q 'holder=3 joined=1 ' out || fail "$(<out)"
lio "write $alua/alua_access_state 2" || fail "no standby"
attached 3 join look >out || fail "$(<out)"
grep -q 'holder=3 joined=2 ' out || fail "$(<out)"

step "a write that comes late"
attached 1 take fill Z >old & # its kernel waits for an answer for long
wait_until 20 test -e "$TMPDIR/late.begun" || fail "no write under way"
[[ ! -e $TMPDIR/late.done ]] || fail "too slow a machine: nothing shown"
attached 2 take fill B check B >out || fail "$(<out)"
[[ -e $TMPDIR/late.done ]] || fail "it was not waited for"

step "given back"
attached 2 leave look >out || fail "$(<out)"
grep -q 'holder=0 ' out || fail "$(<out)"
CLEANUP=()
echo PASS
