#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# quickmigd's launcher: it answers as the agent itself does.  If it has ended, is stopped or
# was replaced by an upgrade, the agent's front executes the agent.  No action outlives its front,
# and none depends on the launcher once it has begun.

# shellcheck source-path=SCRIPTDIR source=functions.sh
. "${QM_SRC:?the source directory}/tests/functional/functions.sh" || exit 1
isolate "$@"
requires_built src/node/quickmigd resource-agents/VirtualMachine \
    resource-agents/front/VirtualMachine
FRONT=$QM_BUILD/resource-agents/front/VirtualMachine
AGENT=$QM_BUILD/resource-agents/VirtualMachine
OWN=17 # what the agent in the front's place for it ends with
PID=

export QM_LOG_FILE=/run/log OCF_RESOURCE_INSTANCE=vm1 OCF_RESKEY_vault=/run/none \
    OCF_RESKEY_CRM_meta_timeout=30000 OCF_RESKEY_CRM_meta_interval=10000

mkdir -p /usr/libexec || fail "no /usr/libexec"
mount -t tmpfs -o mode=755 tmpfs /usr/libexec
mkdir /usr/libexec/quickmig
printf '#!/bin/sh\nexit %s\n' $OWN >/usr/libexec/quickmig/VirtualMachine
chmod 755 /usr/libexec/quickmig/VirtualMachine

mkfifo /run/life

# It lives as long as somebody has the other end of its standard input.
begin() { # [PROGRAM]
    exec 8<>/run/life
    "${1:-$QM_BUILD/src/node/quickmigd}" --launcher "$(printf %064d 0 | tr 0 .)" </run/life 8>&- &
    PID=$!
    wait_until 5 answers || fail "it does not answer"
}

answers() {
    local code=0
    "$FRONT" monitor 2>/dev/null || code=$?
    [[ $code -ne $OWN ]]
}

end() {
    kill -KILL "$PID"
    wait "$PID" 2>/dev/null
}

child() {
    pgrep -P "$PID"
}

no_child() {
    ! child
}

blocked() { # a child that waits for whoever reads its standard error
    [[ -n $(child) && $(awk '{print $3}' "/proc/$(child)/stat") == S ]] &&
        grep -q pipe_write "/proc/$(child)/wchan"
}

step "without it"
expect_exit $OWN "$FRONT" monitor

# What it says and its exit code go to /run/PROGRAM.  The front has a second's patience
# with quickmigd's process, which is not always enough on a busy machine.
monitor_by() { # PROGRAM VAULT
    local file=/run/${1//\//_} code
    for _ in 1 2 3 4 5; do
        code=0
        OCF_RESKEY_vault=$2 "$1" monitor >"$file" 2>&1 || code=$?
        [[ $code -eq $OWN ]] || break
    done
    echo "exit $code" >>"$file"
}

step "as the agent itself"
begin
[[ $(stat -c %a /run/quickmig/launcher.sock) == 700 ]] || fail "not root's alone"
for vault in /run/none "" relative iscsi://nonsense; do
    for who in "$FRONT" "$AGENT"; do
        monitor_by "$who" "$vault"
    done
    cat "/run/${FRONT//\//_}"
    grep -q ocf-exit-reason "/run/${FRONT//\//_}" || fail "no reason"
    cmp "/run/${FRONT//\//_}" "/run/${AGENT//\//_}" || fail "they differ"
done
grep -q 'VirtualMachine\[.* vm1: error' /run/log || fail "nothing in the log"

step "an action that Pacemaker has scheduled"
SCHEDULED=(OCF_RESKEY_CRM_meta_on_node=n1 OCF_RESKEY_vault=)
expect_exit 5 env "${SCHEDULED[@]}" "$FRONT" start
expect_exit $OWN unshare --mount env "${SCHEDULED[@]}" "$FRONT" start

step "none is killed by its own handshake"
for _ in {1..500}; do
    code=0
    env "${SCHEDULED[@]}" "$FRONT" start 2>/dev/null || code=$?
    [[ $code -eq 5 || $code -eq $OWN ]] || fail "exit $code"
done

step "health checks, and actions that are run by hand, stay with their caller"
expect_exit $OWN "$FRONT" start
expect_exit $OWN env OCF_CHECK_LEVEL=10 "$FRONT" monitor
expect_exit $OWN "$FRONT" monitor again
expect_exit $OWN env BIG="$(head -c 70000 /dev/zero | tr '\0' x)" "$FRONT" monitor

step "a front that is killed takes its monitor along"
end
OCF_RESKEY_vault='' begin
mkfifo /run/full
exec 9<>/run/full
dd if=/dev/zero of=/run/full bs=4096 oflag=nonblock status=none 2>/dev/null
"$FRONT" monitor 2>/run/full &
front=$!
wait_until 5 blocked || fail "no monitor under way"
kill -KILL $front
wait_until 5 no_child || fail "its monitor goes on"

step "also one that is stopped"
env "${SCHEDULED[@]}" "$FRONT" start 2>/run/full &
front=$!
wait_until 5 blocked || fail "no action in progress"
[[ $(pgrep -x VirtualMachine) == "$(child)" && $(pgrep -f 'quickmig/VirtualMachine start$') == "$(child)" ]] ||
    fail "it does not look like the agent: $(pgrep -a -f start)"
kill -STOP "$(child)"
kill -KILL $front
wait_until 5 no_child || fail "its action survives"

step "an action that dies is not repeated"
env "${SCHEDULED[@]}" "$FRONT" start 2>/run/full &
front=$!
wait_until 5 blocked || fail "no action in progress"
kill -KILL "$(child)"
expect_exit 137 wait $front

step "an action outlives the launcher"
env "${SCHEDULED[@]}" "$FRONT" start 2>/run/full &
front=$!
wait_until 5 blocked || fail "no action in progress"
end
dd if=/run/full of=/dev/null bs=4096 count=4 status=none
expect_exit 5 wait $front
dd if=/dev/zero of=/run/full bs=4096 oflag=nonblock status=none 2>/dev/null
OCF_RESKEY_vault='' begin

step "a monitor that dies is done by the agent"
"$FRONT" monitor 2>/run/full &
front=$!
wait_until 5 blocked || fail "no monitor under way"
kill -KILL "$(child)"
code=0
wait $front || code=$?
[[ $code -eq $OWN ]] || fail "exit $code"

step "stopped: the agent does it, and only once"
kill -STOP "$PID"
expect_exit $OWN "$FRONT" monitor
: >/run/log
kill -CONT "$PID"
wait_until 5 answers || fail "it does not answer again"
[[ $(grep -c error /run/log) -eq 1 ]] || fail "$(cat /run/log)"

step "replaced by an upgrade"
end
cp "$QM_BUILD/src/node/quickmigd" /run/quickmigd
begin /run/quickmigd
mv /run/quickmigd /run/old # as dpkg, for a moment
cp /run/old /run/quickmigd
rm /run/old
expect_exit $OWN "$FRONT" monitor

step "a stop or monitor that crashes starts over, also without the launcher"
end
cp /usr/libexec/quickmig/VirtualMachine /run/sound
cat >/usr/libexec/quickmig/VirtualMachine <<EOF
#!/bin/sh
echo \$OCF_RESKEY_CRM_meta_timeout >>/run/tries
[ \$(wc -l </run/tries) -eq 3 ] && exit $OWN
ulimit -c 0
kill -TRAP \$\$
EOF
for action in stop monitor; do
    : >/run/tries
    expect_exit $OWN env "${SCHEDULED[@]}" "$FRONT" $action
    sort -Cnru /run/tries || fail "its time does not run out: $(cat /run/tries)"
done
expect_exit 137 env "${SCHEDULED[@]}" OCF_RESKEY_CRM_meta_timeout=600 "$FRONT" stop
: >/run/tries
expect_exit 133 env "${SCHEDULED[@]}" "$FRONT" start
cp /run/sound /usr/libexec/quickmig/VirtualMachine

step "it ends with quickmigd"
begin
exec 8>&-
wait "$PID" || fail "exit $?"
echo "ok"
