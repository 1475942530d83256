#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# What a gate gives up once it serves, and that it works without: it serves,
# connects again, drains, fences a QEMU of another user, quits.  A call that
# only an intruder makes kills it, with a line in the log.  What it needs of
# root, its keeper does.

# shellcheck disable=SC2119 # gate needs no arguments
# shellcheck source-path=SCRIPTDIR source=gate-functions.sh
. "${QM_SRC:?the source directory}/tests/functional/gate-functions.sh" || exit 1
begin "$@"
requires python3

call() { # CALL ARGUMENT...
    "$QM_SRC/tests/functional/syscall-in" "$pid" "$@"
}

status_of() { # PID FIELD
    sed -n "s/^$2:[[:space:]]*//p" "/proc/$1/status"
}

is() { # WHAT FOUND WANTED
    [[ $2 == "$3" ]] || fail "$1: $2 instead of $3"
}

step "what is left of it"
gate
pid=$(field pid)
for set in CapEff CapPrm; do # CAP_KILL
    is $set "$(status_of "$pid" $set)" 0000000000000020
done
is CapInh "$(status_of "$pid" CapInh)" 0000000000000000
is NoNewPrivs "$(status_of "$pid" NoNewPrivs)" 1
is Seccomp "$(status_of "$pid" Seccomp)" 2
for task in /proc/"$pid"/task/*; do
    grep -q '^Seccomp:[[:space:]]*2' "$task/status" || fail "a thread is free"
done
! logged 'it serves (as root|without)' || fail "it says that it has none"
is Uid "$(status_of "$pid" Uid)" $'990\t990\t990\t990'
is Gid "$(status_of "$pid" Gid)" $'990\t990\t990\t990'
is Groups "$(status_of "$pid" Groups)" ""
python3 - "$CONTROL" <<'PYTHON' || fail "agents of earlier versions do not end it"
import socket, struct, sys
with socket.socket(socket.AF_UNIX) as s:
    s.connect(sys.argv[1])
    peer = s.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12)
sys.exit(struct.unpack("3i", peer)[1] != 0)
PYTHON
is PR_GET_DUMPABLE "$(call prctl 3)" 0

step "its keeper"
keeper=$(pgrep -x quickmig-keeper) || fail "it has none"
[[ $(tr '\0' ' ' <"/proc/$keeper/cmdline") == "quickmig-keeper "* ]] ||
    fail "its name in ps"
is Uid "$(status_of "$keeper" Uid)" $'0\t0\t0\t0'
is CapPrm "$(status_of "$keeper" CapPrm)" 0000000000000000
is Seccomp "$(status_of "$keeper" Seccomp)" 2
stop
wait_until 5 gone "$keeper" || fail "the keeper outlives its gate"
[[ ! -e $SOCK && ! -e $CONTROL ]] || fail "sockets are left behind"
gate
kill -KILL "$(pgrep -x quickmig-keeper)"
wait_until 5 gone "$(pgrep -x quickmig-gate)" || fail "it serves on without"
logged "the gate's keeper has ended" || fail "not logged"

step "only the keeper has the vault's secret"
holds() { # PID TEXT
    python3 - "$@" <<'PYTHON'
import sys
pid, text = sys.argv[1], sys.argv[2].encode()
with open(f"/proc/{pid}/maps") as maps, open(f"/proc/{pid}/mem", "rb") as mem:
    for line in maps:
        start, end = (int(x, 16) for x in line.split()[0].split("-"))
        if " rw" in line:
            mem.seek(start)
            if text in mem.read(end - start):
                sys.exit(0)
sys.exit(1)
PYTHON
}
gate '"vault_secret":"open-sesame-17"'
pid=$(field pid)
holds "$(pgrep -x quickmig-keeper)" open-sesame-17 || fail "the keeper has none"
holds "$pid" open-sesame-17 && fail "the gate has it"

step "it serves, and connects again"
ready
io "write -P 7 0 64k" | grep -q "1 ops" || fail "cannot write"
tgt_kill
io "read -P 7 0 64k" >io.out 2>&1 &
reader=$!
wait_until 10 state reconnecting || fail "not noticed: $(field state)"
tgt_start
luns
wait "$reader" || fail "not read after the target came back: $(cat io.out)"
is_false grep -q "Pattern verification failed" io.out || fail "other data"

step "it drains, and quits"
tool drain vda || fail "cannot drain"
state drained || fail "$(field state)"
stop
wait_until 5 gone "$pid" || fail "it did not end"

step "without a user of its own it is root, and says so"
sed -i /^quickmig:/d /etc/passwd
gate
pid=$(field pid)
is Uid "$(status_of "$pid" Uid)" $'0\t0\t0\t0'
is CapPrm "$(status_of "$pid" CapPrm)" 0000000000000020
is Seccomp "$(status_of "$pid" Seccomp)" 2
logged 'it serves as root: this node has no user "quickmig"' || fail "no warning"
ready
io "write 0 4k" | grep -q "1 ops" || fail "cannot write"
stop
echo "quickmig:x:990:990::/:/usr/sbin/nologin" >>/etc/passwd

step "it fences a process of another user"
configuration | sed 's/"qemu_uid":0,/"qemu_uid":12345,/' >json
"$QM_GATE_PROGRAM" <json >report || fail "no gate"
ready
chmod 755 /run/quickmig /run/quickmig/gate
setpriv --reuid 12345 --regid 12345 --clear-groups \
    qemu-img bench -w -f raw -c 100000000 -d 4 "$NBD" >/dev/null 2>&1 &
client=$!
wait_until 5 field_is clients 1 || fail "no client"
victim=$(pgrep -u 12345 -x qemu-img) || fail "no process of that user"
other acquire || fail "node 2 cannot take the LUN"
wait_until 10 gone "$victim" || fail "not fenced"
wait "$client" 2>/dev/null
stop

# The call is made in the gate's main thread, as whoever got in would.
forbidden() { # WHAT CALL ARGUMENT...
    step "forbidden: $1"
    gate
    pid=$(field pid)
    : >/run/gate.log
    call "${@:2}" >call.out 2>&1
    wait_until 5 gone "$pid" || fail "it lives: $(cat call.out)"
    logged "^quickmig-gate\[0*$pid\]: error: system call [0-9]+ is forbidden" ||
        fail "no last words: $(cat /run/gate.log call.out)"
}

forbidden "another program" execve zeros
forbidden "another process" fork
forbidden "another user" setuid 12345
forbidden "memory to write and run" mmap 0 4096 7 34 -1 0
forbidden "code to run" mprotect stack 4096 7

# 31 is SIGSYS; its handler ends the gate.
step "no handler of another's takes its place"
gate
pid=$(field pid)
[[ $(call rt_sigaction 31 zeros 0 8) == -* ]] || fail "it was replaced"
is "another signal" "$(call rt_sigaction 10 zeros 0 8)" 0
stop

step "what is only unknown fails"
gate
pid=$(field pid)
is "link(), with ENOSYS" "$(call link zeros zeros)" -38
field state >/dev/null || fail "it is gone"
stop
CLEANUP=()
echo PASS
