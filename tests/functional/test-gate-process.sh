#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# The gate as a process: how it starts and fails to, what it keeps to itself,
# who may talk to it, and how it ends.

# shellcheck source-path=SCRIPTDIR source=gate-functions.sh
. "${QM_SRC:?the source directory}/tests/functional/gate-functions.sh" || exit 1
begin "$@"

# Those that were refused may not have ended yet.
one_gate() {
    [[ $(pgrep -cx quickmig-gate) == 1 ]]
}

no_gate() {
    ! pgrep -x quickmig-gate
}

refused() { # CODE JSON
    echo "$2" | "$QM_GATE_PROGRAM" >report 2>/dev/null && fail "accepted: $2"
    jq -e ".ok == false and .error == \"$1\"" report >/dev/null ||
        fail "expected $1: $(cat report)"
    wait_until 5 no_gate || fail "a gate is left behind"
    return 0
}

step "command line"
"$QM_GATE_PROGRAM" --version | grep -q "quickmig-gate [0-9]" || fail "--version"
"$QM_GATE_PROGRAM" --help | grep -q "^Usage" || fail "--help"
expect_exit 2 "$QM_GATE_PROGRAM" --nonsense 2>/dev/null
expect_exit 2 "$QM_GATE_PROGRAM" vda 2>/dev/null

step "starts that fail"
refused invalid ""
refused invalid "[]"
refused invalid '{"vm_uuid":"x"}'
refused not-found "$(LUN=9 configuration)"
refused not-found "$(configuration | sed s/org.example:t/org.example:none/)"
refused io "$(configuration | sed s/3260/3261/)"
refused invalid "$(configuration '"socket":"/run/'"$(printf 'x%.0s' {1..120})"'"')"
QM_GATE_PROGRAM=/bin/true expect_exit 1 "$TOOL" start vda "$TGT_PORTAL" "$IQN" \
    1 /run/vault 1 0 2>/dev/null
QM_GATE_PROGRAM=/none expect_exit 1 "$TOOL" start vda "$TGT_PORTAL" "$IQN" 1 \
    /run/vault 1 0 2>/dev/null

step "many starts at once make one gate"
starters=()
for _ in 1 2 3 4 5 6; do
    start &
    starters+=($!)
done
for s in "${starters[@]}"; do
    wait "$s" || fail "a start failed"
done
wait_until 5 one_gate || fail "$(pgrep -cx quickmig-gate) gates"
stop

step "CHAP, and where its secret is not"
tgt_account 1 joe secret-of-12
refused auth "$(configuration '"user":"joe","secret":"secret-of-13"')"
gate '"user":"joe","secret":"secret-of-12"'
pid=$(field pid)
grep -qa secret-of /proc/"$pid"/cmdline /proc/"$pid"/environ gate.log report &&
    fail "the secret shows"
stop
tgt_no_account 1 joe

step "detached from whoever started it"
setsid bash -c "echo \$\$ >group; exec '$TOOL' start vda '$TGT_PORTAL' '$IQN' 1 \
    /run/vault 1 0" || fail "no gate"
pid=$(field pid)
kill -KILL -- "-$(cat group)" 2>/dev/null
kill -0 "$pid" || fail "killed with its starter's process group"
read -r _ _ _ _ pgrp session _ </proc/"$pid"/stat
[[ $pgrp == "$pid" && $session == "$pid" ]] || fail "not a session of its own"
[[ $(readlink /proc/"$pid"/cwd) == / ]] || fail "working directory"
if (echo -900 >/proc/self/oom_score_adj) 2>/dev/null; then # with the right to
    [[ $(cat /proc/"$pid"/oom_score_adj) == -900 ]] || fail "OOM score"
fi
[[ $(cat /proc/"$pid"/comm) == quickmig-gate ]] || fail "name"
for fd in 0 1 2; do
    [[ $(readlink /proc/"$pid"/fd/$fd) == /dev/null ]] || fail "fd $fd is open"
done
[[ $(stat -c %a "$SOCK") == 600 && $(stat -c %a "$CONTROL") == 600 ]] ||
    fail "modes of the sockets"

step "who may connect"
stop
configuration | sed 's/"qemu_uid":0,/"qemu_uid":12345,/; s/"qemu_gid":0/"qemu_gid":12345/' \
    >json
"$QM_GATE_PROGRAM" <json >report || fail "no gate"
[[ $(stat -c %u:%g "$SOCK") == 12345:12345 ]] || fail "owner of the socket"
chmod 666 "$SOCK" "$CONTROL" # what is in its way otherwise
chmod 755 /run/quickmig /run/quickmig/gate
try() { # UID PATH: 0 if anything is answered
    setpriv --reuid "$1" --regid "$1" --clear-groups \
        "$TMPDIR/gate-tool" ask "$2" '{"do":"status"}' >/dev/null 2>&1
}
cp "$(readlink -f "$TOOL")" "$TMPDIR/gate-tool" && chmod a+rx "$TMPDIR" "$TMPDIR/gate-tool"
try 12345 "$SOCK" || fail "QEMU's user was refused"
logged "cannot check whether process [0-9]+ is this VM's QEMU" ||
    fail "no word of libvirt's notes"
try 0 "$SOCK" || fail "root was refused"
try 12346 "$SOCK" && fail "another user was let in"
try 0 "$CONTROL" || fail "root was refused at the control socket"
try 12345 "$CONTROL" && fail "QEMU's user may control the gate"
logged "process [0-9]+ of user 12346 may not connect" || fail "not logged"

step "of QEMU's user, only this VM's process"
try_as() { # UUID: a process that libvirt takes for the QEMU of that VM
    export -f note
    UUID=$UUID bash -c 'note $$ "$1"; exec setpriv --reuid 12345 --regid 12345 \
        --clear-groups "$2" ask "$3" "{}"' - "$1" "$TMPDIR/gate-tool" "$SOCK" \
        >/dev/null 2>&1
}
mkdir -p /run/libvirt/qemu
try 12345 "$SOCK" && fail "let in before the VM was started"
logged "process [0-9]+ is not the QEMU that libvirt has started" ||
    fail "not logged"
try_as 00000000-0000-0000-0000-000000000002 && fail "another VM's QEMU was let in"
try_as "$UUID" || fail "the VM's own QEMU was refused"
try 12345 "$SOCK" && fail "another process was let in while the VM runs"
mv /run/libvirt/qemu/vm.xml /run/libvirt/qemu/renamed.xml
sed -i "s/pid='[0-9]*'/pid='1'/" /run/libvirt/qemu/renamed.xml
try 12345 "$SOCK" && fail "a process was taken for another one"
echo "<domstatus process='1'/>" >/run/libvirt/qemu/vm.xml
try 12345 "$SOCK" || fail "a new format of libvirt's keeps QEMU from its disk"
rm -r /run/libvirt

step "bad control requests"
for bad in nonsense '[]' '{}' '{"do":5}' '{"do":"dance"}' '{"do":"acquire"}' \
    '{"do":"acquire","generation":0}' '{"do":"acquire","generation":-5}'; do
    control "$bad" | jq -e '.ok == false and .error == "invalid"' >/dev/null ||
        fail "accepted: $bad"
done
tool ask "$CONTROL" "$(printf 'x%.0s' {1..9000})" 2>/dev/null && fail "a long line was answered"
field state >/dev/null || fail "gone after a long line"

step "a client that comes and goes does not fill the log"
: >/run/gate.log
python3 - "$SOCK" <<'PYTHON' || fail "cannot connect"
import socket, sys
for _ in range(300):
    with socket.socket(socket.AF_UNIX) as client:
        client.connect(sys.argv[1])
        client.recv(18)
PYTHON
wait_until 5 field_is clients 0 || fail "clients are left"
[[ $(wc -l </run/gate.log) -lt 100 ]] || fail "$(wc -l </run/gate.log) lines"
stop

step "a client with thousands of descriptors leaves some to others"
(ulimit -Sn 1024 && start) || fail "no gate"
python3 - "${SOCK%.sock}.vhost.sock" "$TOOL" ask "$CONTROL" <<'PYTHON' || fail "none is left"
import json, os, socket, struct, subprocess, sys
SET_VRING_CALL, SET_VRING_ERR, GET_FEATURES = 13, 14, 1
fd = os.eventfd(0)
clients = []
for _ in range(4):
    client = socket.socket(socket.AF_UNIX)
    client.connect(sys.argv[1])
    clients.append(client)
    for queue in range(256):
        for request in SET_VRING_CALL, SET_VRING_ERR:
            message = struct.pack("=IIIQ", request, 1, 8, queue)
            socket.send_fds(client, [message], [fd])
    client.sendall(struct.pack("=III", GET_FEATURES, 1, 0))
    assert client.recv(20), "disconnected"
answer = subprocess.run([*sys.argv[2:], '{"do":"status"}'], timeout=10,
                        capture_output=True, check=True).stdout
assert json.loads(answer)["clients"] == 4, answer
PYTHON
stop

step "a signal does not end a gate that serves"
start
pid=$(field pid)
ready
qemu-img bench -w -f raw -c 1000000 -d 4 "$NBD" >/dev/null 2>&1 &
client=$!
wait_until 5 field_is clients 1 || fail "no client"
kill -TERM "$pid"
wait_until 5 logged "signal 15 ignored" || fail "not ignored"
kill -HUP "$pid"
kill -KILL "$client"
wait "$client" 2>/dev/null
wait_until 5 field_is clients 0 || fail "client not gone"
kill -TERM "$pid"
wait_until 5 gone "$pid" || fail "did not end"

step "killed, and started again"
start && ready
pid=$(field pid)
kill -KILL "$pid"
wait_until 5 gone "$pid"
[[ $(tool status vda 2>&1) == *not-found* ]] || fail "status of a dead gate"
start || fail "cannot start again"
ready # preempts the key of the dead one
io "write 0 4k" | grep -q "1 ops" || fail "cannot write"

step "one that hangs is killed"
pid=$(field pid)
kill -STOP "$pid"
GATE_TOOL_LIMIT=2 tool status vda 2>&1 | grep -q timeout || fail "no timeout"
GATE_TOOL_LIMIT=2 tool stop vda || fail "cannot stop it"
gone "$pid" || fail "it lives"
start || fail "cannot start again"

step "a gate for another LUN is replaced"
tgt_lun 1 3 /run/lun3 32M
tool start vda "$TGT_PORTAL" "$IQN" 3 /run/vault 1 0 || fail "not replaced"
[[ $(field lun) == */3 ]] || fail "serves the old LUN"
stop
CLEANUP=()
echo PASS
