# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# pair-vm.sh with the VMs' disks on Linux's NFS server, which runs on n1.
#
#   serve LEASE               exports a file system, with a lease of so many seconds
#   mounts VERSION            mounts it at $MOUNT; use it with "at" or "on_both"
#   nfs_ready                 pair_ready, and NFS 4.2 with the default lease on both
#   set_token MS              changes corosync's token timeout
#   nfs_vm NODE [CACHE]       creates $VM on a qcow2 file, and starts it with virsh

# shellcheck source=tests/host/pair-vm.sh
. "${QM_SRC:?the source directory}/tests/host/pair-vm.sh" || exit 1

MOUNT=/srv/quickmig
# shellcheck disable=SC2034 # for vm.sh and pair.sh
VM_DISK='file' PAIR_DISK=4G

vm_source() {
    echo "<source file='$MOUNT/$VM.img'/>"
}

serve() { # LEASE
    on n1 sh -es "$1" "${EXPORT_SIZE:-500M}" <<'SH' >"$TMPDIR/serve.log" 2>&1 ||
lvcreate --name export --size "$2" vg0
mkfs.ext4 -q /dev/vg0/export
mkdir /export
echo '/dev/vg0/export /export ext4 defaults 0 0' >>/etc/fstab
mount /export
printf '[nfsd]\nlease-time=%s\ngrace-time=20\n' "$1" >/etc/nfs.conf.d/short.conf
echo '/export 10.0.0.0/24(rw,sync,no_root_squash,no_subtree_check)' >/etc/exports
systemctl enable --now rpcbind nfs-server
SH
        fail "no NFS server: $(<"$TMPDIR/serve.log")"
}

mounts() { # VERSION, on this host
    on_host sh -es "$MOUNT" "$1" <<'SH' >"$HOST_DIR/mount.log" 2>&1 ||
mkdir -p "$1"
! mountpoint -q "$1" || umount "$1"
systemctl enable --now rpcbind nfs-client.target
sed -i "\\|$1|d" /etc/fstab
echo "10.0.0.1:/export $1 nfs vers=$2,hard,_netdev 0 0" >>/etc/fstab
mount "$1"
SH
        fail "it does not mount: $(<"$HOST_DIR/mount.log")"
}

nfs_ready() {
    pair_ready
    # The same profiles, compiled in half the time.
    on_both on_host sh -c 'echo Optimize=no-expr-simplify >>/etc/apparmor/parser.conf'
    serve 90
    on_both mounts 4.2 || fail "no mount"
}

set_token() {
    on_both on_host sed -i "s/token: .*/token: $1/" /etc/corosync/corosync.conf
    works n1 corosync-cfgtool -R
}

nfs_vm() {
    works "$1" qemu-img create -f qcow2 "$MOUNT/$VM.img" 64M
    VM_DRIVER="type='qcow2'${2:+ cache=\"$2\"}" at "$1" vm_define
    works "$1" virsh start "$VM"
    remember "$1"
}
