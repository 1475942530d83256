#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# timeout: 600
#
# The directory vault with Linux's NFS clients, in one emulated machine: caches,
# delegations, root_squash, and ending a node's lease on nfsd and on NFS-Ganesha.
# The steps are in nfs-machine.
# shellcheck source-path=SCRIPTDIR source=attached-functions.sh
. "${QM_SRC:?the source directory}/tests/functional/attached-functions.sh" || exit 1
LIO_IMAGE=nfs LIO_LIMIT=150 QM_LIO_CPUS=1
PROGRAMS=$LIO_CACHE/guest/nfs-servers${QM_RELEASE:+-$QM_RELEASE}
NFSD=10.99.0.2 GANESHA=10.99.0.1
requires_built tests/functional/nfs-{vault,lease}-tool
isolate "$@"

machine() { # STEP...
    inside "$QM_SRC/tests/functional/nfs-machine $* >/run/out 2>&1 </dev/null ||
        { tail -n 8 /run/out; exit 1; }" || fail "$*"
}

start_ganesha() {
    local libraries=$PROGRAMS/usr/lib/x86_64-linux-gnu
    mkdir -p "$TMPDIR/ganesha" /run/ganesha
    cat >/run/ganesha.conf <<CONF
NFS_CORE_PARAM {
    Protocols = 4; Bind_Addr = $GANESHA; Enable_NLM = false; Enable_RQUOTA = false;
    Plugins_Dir = "$libraries/ganesha";
}
NFS_KRB5 { Active_krb5 = false; }
NFSv4 {
    Graceless = true; Lease_Lifetime = 120; RecoveryRoot = /run/ganesha;
    Only_Numeric_Owners = true; UseGetpwnam = true;
}
EXPORT {
    Export_Id = 1; Path = "$TMPDIR/ganesha"; Pseudo = /vms; Access_Type = RW;
    Squash = No_Root_Squash; SecType = sys; FSAL { Name = VFS; }
}
CONF
    ip route add 10.98.0.0/16 via $NFSD
    LD_LIBRARY_PATH=$libraries:$PROGRAMS/usr/lib/ganesha "$PROGRAMS/usr/bin/ganesha.nfsd" \
        -f /run/ganesha.conf -L "$TMPDIR/ganesha.log" -p /run/ganesha.pid
    wait_until 20 grep -qs 'SERVER INITIALIZED' "$TMPDIR/ganesha.log" ||
        fail "NFS-Ganesha: $(tail "$TMPDIR/ganesha.log")"
}

leases() { # SECONDS [EXTRA STEP]
    step "a scratch client's lease ends, and the server knows each client's name"
    machine owners "$1"
    [[ -z ${2:-} ]] || machine "$2"
    step "a former holder's record is rejected"
    machine late_record
    step "QEMU takes the disk from a node that is cut off, or still connected"
    machine late_write down none
    machine late_write up writethrough
    step "a node that rejoins before the confirmation keeps its lease"
    machine returning_node
}

ATTACHED_ARGUMENTS=(-append "$("$QM_SRC/tests/lab/kernel-options") address=$LIO_ADDRESSES")
attached_start
mkfs.ext4 -q "$TMPDIR/export.img" 64M >/dev/null
lio_disk "$TMPDIR/export.img" 64M
machine set_up "$PROGRAMS" "/dev/$LIO_DISK"
for squash in root_squash no_root_squash; do
    step "NFS 3, $squash"
    machine export_with $squash
    machine use $NFSD:/run/export vers=3,nolock,mountproto=tcp 0
    machine caches
    machine disk_mtime
    for delegations in 0 1; do
        step "NFS 4.2, $squash, delegations: $delegations"
        machine use $NFSD:/ vers=4.2 $delegations
        machine caches
        machine disk_mtime
    done
done
step "a failed node that had read the vault delays nobody"
machine failed_reader
step "a migration's destination recalls the delegations of a disk, and prevents new ones"
machine disk_delegations
leases 600 other_credentials # quickmig cannot detect these on NFS-Ganesha

step "NFS-Ganesha"
start_ganesha
machine use $GANESHA:/vms vers=4.1 0
machine caches
leases 120
CLEANUP=()
echo PASS
