#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: a guide, with a Debian guest
# timeout: 900
#
# doc/guides/proxmox.md: a raw volume on virtio-scsi, with Proxmox's machine type and slot.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/pools.sh
. "$(dirname "$0")/pools.sh"
GUIDE_SED='s/--memory 2048/--memory 384/; s|^virt-install|XDG_CACHE_HOME=/var/cache &|'

guest_has() { # PATH
    on n1 virsh qemu-agent-command db \
        "{\"execute\":\"guest-file-open\",\"arguments\":{\"path\":\"$1\"}}"
}

# Unlike a stock Debian, the lab's guest has only the driver for virtio-blk.
boot_from_scsi() { # IMAGE
    # shellcheck disable=SC2016 # for the other shells
    unshare -m sh -ec 'mount -o loop,offset=1M "$1" /mnt; chroot /mnt sh -ec "$2"' - "$1" '
        version=$(ls /lib/modules)
        TMPDIR=/tmp mktirfs -o "/boot/initrd.img-$version" -m no -M no \
            --include-modules=virtio_pci,virtio_scsi,sd_mod "$version"
        sed -i s/vda1/sda1/ /boot/grub/grub.cfg /etc/fstab'
}

lab_requires
cluster_up 2
cp --sparse=always "$("$QM_SRC/tests/lab/debian-guest/build")" "$QM_LAB_DIR/shared/vm-100-disk-0"
boot_from_scsi "$QM_LAB_DIR/shared/vm-100-disk-0"
on n1 quickmig pool add vms "$SHARED/vaults"
guide n1 proxmox qemu-img
guide n1 proxmox virt-install
LAB_POLL=2 lab_wait_until 150 on n1 virsh domtime db || die "no guest agent"
guest_has /dev/disk/by-id/scsi-0QEMU_QEMU_HARDDISK_drive-scsi0 || die "the disk has another name"
guest_has /sys/class/net/ens18/address || die "the interface has another name"
guide n1 proxmox 'quickmig protect'
guide n1 proxmox 'quickmig verify'
on n1 quickmig move db n2 --yes
lab_wait_until 60 on n2 virsh domtime db || die "the guest does not answer after a migration"
say "ok"
