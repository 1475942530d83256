#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# ocf:quickmig:Node and the lock by which it knows quickmigd: one that could not
# write its process ID is ended as well; nobody else is, whatever the lock's file says.

# shellcheck source-path=SCRIPTDIR source=functions.sh
. "${QM_SRC:?the source directory}/tests/functional/functions.sh" || exit 1
isolate "$@"
requires python3
requires_built src/node/quickmigd resource-agents/Node
AGENT=$QM_BUILD/resource-agents/Node
LOCK=/run/quickmig/node.lock
NOT_RUNNING=7
export QM_LOG_FILE=/run/log OCF_RESOURCE_INSTANCE=node

says_who() {
    grep -q "pid $pid" $LOCK
}

step "none"
expect_exit $NOT_RUNNING "$AGENT" monitor
expect_exit 0 "$AGENT" stop

step "one that could not write its process ID, as with a full /run"
"$QM_BUILD/src/node/quickmigd" --foreground 2>/dev/null &
pid=$!
wait_until 5 says_who || fail "no quickmigd"
expect_exit 0 "$AGENT" monitor
: >$LOCK
expect_exit 0 "$AGENT" monitor
expect_exit 0 "$AGENT" stop
wait $pid || fail "quickmigd: exit $?"
expect_exit $NOT_RUNNING "$AGENT" monitor

step "a stop that inherits a tiny limit of open files"
"$QM_BUILD/src/node/quickmigd" --foreground 2>/dev/null &
pid=$!
wait_until 5 says_who || fail "no quickmigd"
expect_exit 0 prlimit --nofile=5: "$AGENT" stop
wait $pid || fail "quickmigd: exit $?"

step "somebody else's number"
python3 - $LOCK <<'PY' &
import fcntl, os, struct, sys, time
fd = os.open(sys.argv[1], os.O_RDWR)
fcntl.fcntl(fd, 37, struct.pack("hhqqi", fcntl.F_WRLCK, 0, 0, 0, 0))
os.write(fd, b"quickmigd, pid %d\n" % os.getpid())
time.sleep(60)
PY
pid=$!
wait_until 5 says_who || fail "the lock was not taken"
expect_exit 1 "$AGENT" stop
kill -0 $pid || fail "a stranger was killed"
kill -KILL $pid
echo "ok"
