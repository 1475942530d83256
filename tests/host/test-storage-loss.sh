#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 3600
# all: it boots two emulated hosts
#
# n2 loses a real NFS server.  The link returns after its lease has expired, and then
# just as it asks to be fenced.

# shellcheck source=tests/host/pair-nfs.sh
. "${QM_SRC:?the source directory}/tests/host/pair-nfs.sh" || exit 1
isolate "$@"

LOG=/var/log/quickmig/quickmig.log
CUT='OUTPUT -p tcp --dport 2049 -j DROP'

# The server notices an expired lease only at a conflict, so the test expires it.
returns_in_time() {
    works n2 sh -c "iptables -I $CUT"
    at n1 host_waits 200 'attrd_updater -QAn quickmig-storage-loss | grep -q reach:web' ||
        fail "n1 does not offer to take over"
    # shellcheck disable=SC2016 # for the host's shell
    works n1 sh -ec 'info=$(grep -l "name: .*n2" /proc/fs/nfsd/clients/*/info)
        echo expire >"${info%info}ctl"'
    works n2 sh -c "iptables -D $CUT"
    at n2 host_waits 400 "grep -q 'locked again' $LOG" || fail "the locks were not renewed"
    same_boot n2
    is_false on n2 grep -a DISKERR "$(vm_console)" || fail "the guest saw an I/O error"
}

# The crashed QEMU cannot exit, because it waits to unlock its disk.
crash_qemu() {
    at n2 host_waits 200 "quickmig status | grep -q 'does not respond'" || fail "no outage"
    works n2 pkill -KILL --pidfile "/run/libvirt/qemu/$VM.pid"
}

was_fenced() { # TIMES
    [[ $(grep -cs "n2 is off" "$TMPDIR/board.log") -ge $1 ]]
}

# The guest's last write is still in n2's kernel, so the end of the test checks the disk.
returns_too_late() { # ROUND [COMMAND]
    local began=$SECONDS
    works n2 sh -c "iptables -I $CUT"
    "${2:-true}"
    works n2 systemd-run sh -c \
        "tail -Fn0 $LOG | { grep -q 'to fence this node'; iptables -D $CUT; }"
    wait_until 600 was_fenced "$1" || fail "n2 is not fenced"
    echo "shown: NFS: a node without its server is fenced after $((SECONDS - began)) s"
    other_boot n1
}

# With a keytab, rpc.gssd has this pipe.
predicts_kerberos() {
    works n1 unshare --mount sh -ec 'mount -t tmpfs none /run/rpc_pipefs
        mkdir -p /run/rpc_pipefs/nfs/clnt0 && mkfifo /run/rpc_pipefs/nfs/clnt0/gssd
        quickmig pool list --json'
    answers '.nfs[0] | .failover_wait == "unknown" and (tostring | contains("Kerberos"))'
}

nfs_ready
nfs_vm n1
works n1 mkdir -m 700 $MOUNT/vaults
works n1 quickmig pool add nfs $MOUNT/vaults
works n1 quickmig protect web
works n1 quickmig move web n2 --yes # only then do errors pause it
predicts_kerberos
step "the link returns before the failover"
works n2 quickmig set web reconnect_limit=300
settled
returns_in_time
step "QEMU crashes, and the link returns during the failover"
works n2 quickmig set web reconnect_limit=120
settled
returns_too_late 1 crash_qemu
step "the link returns during the failover of a live guest"
pair_on n2
settled
at n1 host_waits 200 "quickmig move $VM n2 --yes" || fail "it cannot return to n2"
same_boot n2
returns_too_late 2
works n1 quickmig poweroff web
at n1 host_put "$QM_SRC/tests/lab/disklog" /root/
works n1 sh -c "qemu-img check $MOUNT/web.img && qemu-img convert $MOUNT/web.img /root/raw &&
    /root/disklog /root/raw"
