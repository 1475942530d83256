#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: a machine under TCG runs a VM of its own
# timeout: 600
#
# quickmig send to a host whose storage pool is a volume group of LVM, and back:
# the VM's disks are logical volumes there.  A kernel without device-mapper knows
# no LVM: so that host is a small machine with Debian's kernel, and this one's
# programs.

# shellcheck source=send-functions.sh
. "$(dirname "$0")/send-functions.sh"

CACHE=${QM_LAB_CACHE:-$QM_SRC/tests/lab/.cache}
VIRTIOFSD=/usr/lib/qemu/virtiofsd
ADDRESS=10.77.0.9
LVM=qemu+tcp://$ADDRESS/system

# In the machine, by a shell; see tests/lab/guest/target.c.
inside() { # COMMAND
    # shellcheck disable=SC2016 # for the switch's shell
    on sw bash -c 'exec 3<>"/dev/tcp/$0/7000" || exit 1
        echo "run / export PATH=/usr/sbin:/usr/bin:/sbin:/bin; $1" >&3
        IFS= read -r answer <&3
        [[ $answer == "ok "* ]] || { echo "$answer"; exit 1; }
        tr "\037" "\n" <<<"${answer:7}"
        exit $((10#${answer:3:3}))' $ADDRESS "$*"
}

# share TAG DIRECTORY CACHE: with the machine
share() {
    on sw $VIRTIOFSD --socket-path="$QM_LAB_DIR/$1.sock" -o source="$2" \
        -o sandbox=chroot -o cache="$3" >"$QM_LAB_DIR/$1.log" 2>&1 &
    lab_wait_until 10 test -S "$QM_LAB_DIR/$1.sock" ||
        fail "virtiofsd: $(<"$QM_LAB_DIR/$1.log")"
    SHARES+=(-chardev "socket,id=$1,path=$QM_LAB_DIR/$1.sock"
        -device "vhost-user-fs-pci,chardev=$1,tag=$1")
}

machine_up() {
    SHARES=()
    share host / always
    share lab "$QM_LAB_DIR" auto
    truncate -s 1G "$QM_LAB_DIR/lvm.img"
    on sw ip tuntap add lvm0 mode tap
    on sw ip link set lvm0 master br-c up
    on sw qemu-system-x86_64 -machine q35,accel=tcg,memory-backend=ram -smp 2 \
        -m 1536 -object memory-backend-memfd,id=ram,size=1536M,share=on \
        -nodefaults -no-user-config -display none \
        -kernel "$CACHE/guest/vmlinux" -initrd "$CACHE/guest/attached" \
        -append "$("$QM_SRC/tests/lab/kernel-options" ext4_init_fs) address=$ADDRESS/24" \
        -serial "file:$QM_LAB_DIR/machine.log" \
        -netdev tap,id=net,ifname=lvm0,script=no,downscript=no \
        -device virtio-net-pci,netdev=net,romfile= -device virtio-scsi-pci \
        -drive "if=none,id=disk,format=raw,file=$QM_LAB_DIR/lvm.img" \
        -device scsi-hd,drive=disk "${SHARES[@]}" \
        </dev/null >"$QM_LAB_DIR/qemu.log" 2>&1 &
    lab_wait_until 60 inside true 2>/dev/null ||
        fail "no machine: $(tail "$QM_LAB_DIR"/{qemu,machine}.log)"
    inside "$QM_SRC/tests/functional/lvm-host $QM_LAB_DIR $ADDRESS /dev/sda 2>&1" ||
        fail "no host with LVM"
}

volumes() {
    virsh_on n1 -c $LVM vol-list vg | awk '{ print $1 }' | xargs
}

# Its checkpoints are files; in memory, as the directory is at first, QEMU cannot
# write them past the cache.
back() {
    inside "LD_LIBRARY_PATH=\$(echo $QM_DEST/usr/lib/*-linux-gnu) \
        $QM_DEST/usr/sbin/quickmig send vm1 $(uri n1) --mode quick \
        --delete-disks 2>&1" | tee "$QM_LAB_DIR/said"
}

# Its console is the same on both hosts.
goes_on_there() {
    [[ $(virsh_on n1 -c $LVM domstate vm1) == running ]] || fail "it does not run"
    guest_wait_full_check vm1 120 || fail "its memory is damaged"
    [[ $(guest_boot_id vm1) == "$BOOT" ]] || fail "it was booted"
    ! grep -a DISKERR "$(guest_console vm1)" || fail "a disk has failed"
}

requires_root
requires lvm $VIRTIOFSD
NODES=1
lab_new
cleanup_fn lab down --purge
send_lab
flock "$CACHE/lock" "$QM_SRC/tests/lab/guest/build" "$CACHE/guest" attached ||
    fail "no machine"
machine_up
send_vm cat
remember

step "to logical volumes, while it runs"
on n1 quickmig send vm1 $LVM --pool vg --delete-disks || fail "not sent"
goes_on_there
nothing_left n1
[[ $(volumes) == "vm1-b.img vm1.img" ]] || fail "volumes: $(volumes)"

step "no checkpoint can be made"
is_refused back || fail "sent"
grep "making a checkpoint" "$QM_LAB_DIR/said" || fail "it failed elsewhere"
grep "keeps running here" "$QM_LAB_DIR/said" || fail "not cleared"
[[ $(virsh_on n1 -c $LVM domstate vm1) == running ]] || fail "it does not run"
nothing_left n1

step "and back, by copies"
mkdir "$QM_LAB_DIR/images"
inside "mount --bind $QM_LAB_DIR/images $IMAGES"
back || fail "not sent back"
runs_on n1 || fail "it does not run"
guest_wait_full_check vm1 60 || fail "its memory is damaged"
[[ $(guest_boot_id vm1) == "$BOOT" ]] || fail "it was booted"
nothing_left n1 vm1.img vm1-b.img
[[ -z $(volumes) ]] || fail "volumes: $(volumes)"

step "off, there and back"
virsh_on n1 shutdown vm1
lab_wait_until 30 is_off n1 || fail "it does not shut down"
on n1 quickmig send vm1 $LVM --pool vg --offline --verify --delete-disks ||
    fail "not sent"
nothing_left n1
on n1 quickmig send vm1 --from $LVM "$(uri n1)" --offline --delete-disks ||
    fail "not sent back"
[[ -z $(volumes) ]] || fail "volumes: $(volumes)"
virsh_on n1 start vm1
guest_wait_boot vm1 "$BOOT" || fail "it does not boot"
guest_wait_ticks vm1 10
virsh_on n1 destroy vm1
disk_log "$QM_LAB_DIR/nodes/n1/var/upper${IMAGES#/var}/vm1.img" "$(guest_synced vm1 0)"
disk_log "$QM_LAB_DIR/nodes/n1/var/upper${IMAGES#/var}/vm1-b.img" "$(guest_synced vm1 1)"
echo "PASS"
