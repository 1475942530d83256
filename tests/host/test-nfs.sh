#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 2400
# all: it boots two emulated hosts, and one of them twice again
#
# A VM whose disk and vault are files on a real NFS server, which is Linux's own on n1; both
# hosts mount it.  With version 4 the VM moves with its memory, waits while the server is
# full or away, and is booted on n1 when n2 dies.  With version 3 protect and the doctor say
# what is wrong with it, and it is so: a dead host's locks stay until the host is back.

# shellcheck source=tests/host/pair-nfs.sh
. "${QM_SRC:?the source directory}/tests/host/pair-nfs.sh" || exit 1
isolate "$@"

LEASE=20 # seconds that a dead client keeps its locks, with version 4

warns() { # in what protect or the doctor said
    grep -q "$1" <<<"$OUT"
}

protect_it() {
    on n1 sh -c "truncate -s 64M $MOUNT/web.img && mkdir -m 700 $MOUNT/vault" ||
        fail "no files"
    at n1 vm_define
    works n1 virsh start web
    remember n1
    works n1 sh -c "quickmig protect web --vault $MOUNT/vault 2>&1"
    echo "$OUT"
    ! warns 'NFS' || fail "it warns of NFS 4"
    settled
    same_boot n1
}

moves() {
    works n1 quickmig move web n2
    echo "$OUT"
    same_boot n2
}

state_is() { # STATE
    [[ $(on n2 virsh -q domstate web | head -n 1) == "$1" ]]
}

# What fills it is somebody else's file: the guest's next blocks have no room.
full() {
    on n1 sh -c "fallocate -l \$((\$(stat -f -c '%a * %S' /export))) /export/other;
        dd if=/dev/zero of=/export/rest bs=4k 2>/dev/null; sync" || true
    wait_until 200 state_is paused || fail "a full server does not pause the guest: $(
        on n2 virsh domstate web --reason)"
    on n1 rm -f /export/other /export/rest
    same_boot n2
}

away() {
    on n1 systemctl stop nfs-server || fail "the server does not stop"
    ! on n2 timeout 10 stat -f "$MOUNT" >/dev/null 2>&1 || fail "it still answers"
    on n1 systemctl start nfs-server || fail "the server does not start"
    same_boot n2
    settled
    same_boot n2
}

version_3() {
    local text="keeps a failed node's locks until the node is back"
    works n1 quickmig stop web
    settled
    on_both mounts 3
    works n1 quickmig start web
    settled
    [[ $(node_of web) == n2 ]] || works n1 quickmig move web n2
    same_boot n2
    OUT=$(on n1 quickmig doctor 2>&1)
    warns "$text" || fail "the doctor has nothing against version 3: $OUT"
    on n1 sh -c "truncate -s 64M $MOUNT/other.img && mkdir -m 700 $MOUNT/other" ||
        fail "no files"
    VM=other at n1 vm_define
    works n1 sh -c "quickmig protect other --dry-run --vault $MOUNT/other 2>&1"
    warns "$text" || fail "protect has nothing against version 3: $OUT"
}

# How many hosts have a lock on its disk, as the server knows.
has_locks() { # COUNT
    # shellcheck disable=SC2016 # for the host's shell
    on n1 sh -ec 'file=$(printf %02x:%02x:%d $(stat -c "%Hd %Ld %i" /export/web.img))
        [ "$(grep -c " $file 201 201" /proc/locks)" -eq "$1" ]' - "$1"
}

# Other nodes would wait for them now.  n1 does not: a Linux that mounts its own server with
# version 3 sees no locks of others.
locks_stay() {
    has_locks 1 || fail "the server knows no lock: $(on n1 cat /proc/locks)"
    pair_off n2
    other_boot n1
    has_locks 2 || fail "n2's locks are gone: $(on n1 cat /proc/locks)"
    pair_on n2
    wait_until 60 has_locks 1 || fail "n2's locks stay: $(on n1 cat /proc/locks)"
    settled
    same_boot n1
}

pair_ready
step "NFS 4"
serve $LEASE
on_both mounts 4.2
step "protect a VM"
protect_it
step "move it"
moves
step "the server is full"
full
step "the server is away"
away
step "the VM's host dies"
host_dies n2
step "NFS 3"
version_3
step "the VM's host dies"
locks_stay
at n1 host_put "$QM_SRC/tests/lab/disklog" /root/
on n1 /root/disklog /export/web.img || fail "the disk log is broken"
echo "shown: NFS 4: a move with memory, a full and an absent server, a takeover; NFS 3:" \
    "a dead host's locks stay until it is back, as protect and the doctor say"
