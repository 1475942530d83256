#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 1800
# all: it boots two emulated hosts
#
# The tour (tour.sh): reports, migrations, stops and starts.

# shellcheck source=tests/host/tour.sh
. "${QM_SRC:?the source directory}/tests/host/tour.sh" || exit 1
isolate "$@"

rehearsal() {
    apparmor_same n1 web
    qm n1 discover
    answers '.hypervisors[0].vms | any(.name == "web" and .protected)'
    qm n2 verify web
    qm n2 hosts web
    answers '.hosts | any(.node == "n2" and .verified and .can_move)'
}

reports() {
    qm n2 status
    answers '.vms[0] | .state == "RUNNING" and .owner == "n1"'
    qm n2 set web --priority 5
    qm n2 show web
    answers '.priority == 5 and .disks[0].disk == "vda"'
    qm n2 plan web n2
    answers .possible
    qm n2 capacity
    answers '[.nodes[].usable] == [true, true]'
    qm n2 balance --yes
    answers '.moves == []'
    qm n2 uri web
    answers '.uri == "qemu+ssh://n1/system"'
}

serial_console() {
    # shellcheck disable=SC2094 # it types Ctrl-] once the guest has written a line
    { wait_until 100 grep -aq 'TICK boot=.* disk=' "$TMPDIR/console"; printf '\035'; } |
        on n2 quickmig console web >"$TMPDIR/console" || fail "no console"
    grep -aq "boot=${BOOT[web]}" "$TMPDIR/console" || fail "the console is silent"
}

is_migrating() {
    qm n2 jobs
    jq -e '.jobs | any(.vm == "web" and .to == "n2")' <<<"$OUT"
}

migrations() {
    on n1 quickmig move web n2 &
    wait_until 100 is_migrating || fail "the migration is not listed"
    qm n1 cancel web
    answers .cancelled
    is_refused wait $! || fail "a cancelled migration succeeds"
    wait_until 200 on n2 grep -q 'warning: receive of web' /var/log/quickmig/quickmig.log ||
        fail "the worker on n2 does not end"
    runs_on n1
    qm n2 drain n1 --yes
    answers '.moved == 1'
    runs_on n2
    qm n2 undrain n1 --yes
    answers '.moved == 1'
    runs_on n1
    qm n2 history web
    answers '[.entries[] | select(.from == "RESTORING") | .node][-2:] == ["n2", "n1"]'
}

power() {
    local boots
    boots=$(count_boots n1)
    qm n1 cluster stop --yes
    answers '.vms[0].state == "SAVED"'
    qm n2 cluster start
    HERE=$(jq -r '.vms[0].node' <<<"$OUT")
    runs_on "$HERE"
    qm n1 reboot web
    boots_on "$HERE"
    [[ $(count_boots "$HERE") == $((boots + 1)) ]] || fail "UEFI variables were lost"
    works "$HERE" grep -a ^SHUTDOWN "$(vm_console)"
    qm n2 stop web
    answers '.state == "SAVED"'
    qm n2 discard web --yes
    qm n2 vault show web
    answers '.state == "OFF"'
}

# These hosts have no mail server.
notifications() {
    works n1 sh -c "printf '#!/bin/sh\ncat >>/root/mail\n' >/usr/sbin/sendmail &&
        chmod +x /usr/sbin/sendmail"
    qm n1 notify add mailto:root
    qm n2 notify list
    answers '[.receivers[].name] == ["mailto:root"]'
    qm n1 notify test
    works n1 grep 'test message from n1' /root/mail
    is_refused on n2 quickmig backup web /dev/null/backup || fail "an impossible backup succeeds"
    wait_until 100 on n1 grep -q 'web could not be backed up' /root/mail || fail "no mail"
    qm n1 events
    answers '.events | any(.type == "command-failed" and .node == "n2")'
    qm n2 incidents
    answers '.incidents | any(.problems[0].type == "backup-failed")'
    qm n2 acknowledge
    answers '.acknowledged > 0'
    qm n2 notify remove mailto:root
    qm n1 notify list
    answers '.receivers == []'
}

checkup() {
    on_both on_host systemctl start clock
    OUT=$(on n1 quickmig doctor --all --json)
    answers '.errors == 0 and [.nodes[].error] == [null, null]'
}

tour rehearsal reports serial_console migrations power checkup notifications
