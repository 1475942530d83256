#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 300
# all: functional/attached has who may write
#
# A target that restarts in the middle, as two nodes' kernels have attached its LUN, one
# by two paths of multipath and one by a single path: nothing that was synced is lost;
# and a node that logs in again after it has lost the LUN writes nothing of what its
# kernel has kept for this moment.
# shellcheck disable=SC2094 # each node has a log of its own, one after the other
# shellcheck source-path=SCRIPTDIR source=attached-functions.sh
. "${QM_SRC:?the source directory}/tests/functional/attached-functions.sh" || exit 1
requires_built tests/functional/attached-tool
isolate "$@"
cd "$TMPDIR" || exit 1
mkdir -p /etc/iscsi # for a mount: the machine has our file system
attached_start
attached_target "$TMPDIR/lun1" 64M
LIO_DISKS=1 LIO_LIMIT=240 # LUNs of each session; seconds, for writes that wait
attach 1 2
attach 2
attached_daemon

tries() { # NODE STEP...
    attached "$@" >out
}

sees() { # NODE PATTERN
    tries "$1" look && grep -q "$2" out
}

# A takeover leaves out a path that is down at that moment.
takes_by() { # NODE PATHS
    tries "$1" take || fail "$(<out)"
    sees "$1" "holder=$1 joined=$2 "
}

is_busy() {
    inside "test -e /run/busy"
}

is_over() { # PROCESS
    ! kill -0 "$1" 2>/dev/null
}

for old in 1 2; do
    new=$((3 - old))
    paths=$(wc -w <<<"${PATHS[$old]}")
    step "the target restarts under node $old, which has $paths path(s)"
    wait_until 60 sees $old "paths=$paths broken=0" || fail "$(<out)"
    wait_until 60 takes_by $old "$paths" || fail "$(<out)"
    attached $old log /run/busy >log &
    writer=$!
    wait_until 30 is_busy || fail "it does not write: $(<log)"
    target_off
    target_on 1 2
    wait_until 60 sees $old "holder=$old joined=$paths .*broken=0" ||
        fail "not reserved any more: $(<out)"
    inside "rm /run/busy"
    wait $writer || fail "$(<log)"
    sed -n 's/.* synced/    &/p' log

    step "it restarts, and node $new takes over before node $old is back"
    attached $old expect conflict flood A /run/busy >log &
    writer=$!
    wait_until 30 is_busy || fail "it does not write: $(<log)"
    target_off
    target_on $new
    wait_until 60 tries $new take || fail "$(<out)"
    attached $new fill B >out || fail "$(<out)"

    step "it restarts once more, and node $old is there first"
    target_off
    target_on $old
    wait_until 60 is_over $writer || fail "its writes are still waiting"
    wait $writer || fail "$(<log)"
    target_on $new
    wait_until 60 sees $new "holder=$new " || fail "$(<out)"
    attached $new check B >out || fail "$(<out)"
    sed -n 's/.* writes, then/    &/p' log
    inside "rm /run/busy"
done
echo "shown: LUNs of hosts: 6 restarts of the target, 2 takeovers in between:" \
    "0 stale blocks, 0 lost"
CLEANUP=()
echo PASS
