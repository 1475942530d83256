#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 3000
# all: it boots two emulated hosts, and one of them three times again
#
# doc/guides/two-nodes-drbd.md: a VM migrates live on DRBD with two primaries.  The
# replication link fails before, during and after a migration, and a host dies.  There is no
# split brain, and every write that the guest has reported is on its disk.

# shellcheck source=tests/host/pair-drbd.sh
. "${QM_SRC:?the source directory}/tests/host/pair-drbd.sh" || exit 1
isolate "$@"

# A copy outside the host survives its fencing.
copy_console() { # NODE
    on "$1" tail -F "$(vm_console)" >>"$TMPDIR/console.$1" 2>/dev/null </dev/null &
}

# n1 alone drops the packets, so the cut outlasts a reboot of n2.
link() { # cut|plug
    local port change=-D
    [[ $1 == plug ]] || change=-I
    for port in --sport --dport; do
        works n1 iptables $change INPUT -p tcp $port 7788 -j DROP
    done
}

has_role() { # NODE ROLES
    [[ $(on "$1" drbdadm role vms) == "$2" ]]
}

is_whole_again() {
    at n1 host_waits 600 'grep -q "Primary/Primary ds:UpToDate/UpToDate" /proc/drbd' ||
        fail "DRBD does not recover: $(on_both on_host cat /proc/drbd)"
    settled
    on_both on_host sh -c '! dmesg | grep -i split-brain' || fail "a split brain"
}

n2_is_fenced() {
    wait_until 100 grep -q 'n2 is off' "$TMPDIR/board.log" || fail "n2 is not fenced"
    is_false grep 'n1 is off' "$TMPDIR/board.log" || fail "n1 was fenced, too"
    : >"$TMPDIR/board.log"
}

n2_returns() {
    pair_on n2
    copy_console n2
    settled
    has_role n2 Secondary/Unknown || fail "without the link: $(on n2 cat /proc/drbd)"
    link plug
    is_whole_again
    same_boot n1
}

migrate() { # NODE [OPTION...]
    works n1 quickmig move web "$@"
    echo "$OUT"
    same_boot "$1"
}

protect_it() {
    allow_ssh
    nfs_vm n1 none
    follow $PAGE '3. A VM'
    settled
    same_boot n1
    works n2 cibadmin --query --scope constraints
    [[ $OUT == *quickmig-web-after-storage-clone* ]] || fail "no constraint: $OUT"
    at n1 host_doctor
    OUT=$(<"$TMPDIR/doctor")
    answers 'all(.findings[]; .severity != "error")'
}

fails_before() {
    step "the link fails before a migration to n2"
    link cut
    is_refused on n1 quickmig move web n2 || fail "the migration is reported as done"
    n2_is_fenced
    same_boot n1
}

fails_during() {
    local move
    step "the link fails during a migration from n2"
    migrate n2 --mode direct
    works n1 quickmig set web migration_speed=1
    on n1 quickmig move web n1 --mode direct &
    move=$!
    at n2 host_waits 300 'virsh domjobinfo web | grep "^Data processed"' || fail "no migration"
    link cut
    n2_is_fenced
    ! wait $move || fail "the migration is reported as done"
    other_boot n1
    works n1 quickmig set web migration_speed=0
}

fails_after() {
    step "the link fails after a migration to n2, through the vault"
    migrate n2 --mode live
    link cut
    n2_is_fenced
    other_boot n1
}

no_write_is_lost() {
    local boot seq
    works n2 quickmig poweroff web
    at n2 host_put "$QM_SRC/tests/lab/disklog" /root/
    works n2 sh -c "qemu-img convert $MOUNT/web.img /root/raw && /root/disklog /root/raw"
    answers '.boots | length == 4'
    for boot in $(jq -r '.boots[].id' <<<"$OUT"); do
        seq=$(grep -ah "^TICK boot=$boot " "$TMPDIR"/console.n? | grep -aoP 'disk=\K\d+' |
            sort -n | tail -n 1)
        answers "any(.boots[]; .id == \"$boot\" and .last >= ${seq:?no report of $boot})"
    done
}

drbd_ready
for node in n1 n2; do copy_console $node; done
protect_it
fails_before
n2_returns
fails_during
n2_returns
fails_after
n2_returns
step "n1 dies"
pair_off n1
other_boot n2
no_write_is_lost
echo "shown: DRBD with two primaries: 3 failures of the link and 1 of a host, no write lost"
