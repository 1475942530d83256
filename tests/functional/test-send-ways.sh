#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: the usual way is in functional/send-move
# timeout: 400
#
# quickmig send in its other ways: the plan alone, the best of several hosts, a
# disk that is a device, libvirt's own migration, the commands as a script, a VM
# that is off, with its UEFI variables.

# shellcheck source=send-functions.sh
. "$(dirname "$0")/send-functions.sh"
# shellcheck source=tests/cluster/direct.sh
. "$QM_SRC/tests/cluster/direct.sh"

NVRAM=/var/lib/libvirt/qemu/nvram/vm1.fd

# A third disk, on a device.
device_up() {
    truncate -s 16M "$QM_LAB_DIR/device.img"
    DEVICE=$(losetup --find --show "$QM_LAB_DIR/device.img") ||
        skip "no loop device"
    cleanup_fn losetup --detach "$DEVICE"
}

as_device() {
    sed "/<disk /{N;N;s|type='file'\(.*\)file='$DEVICE'|type='block'\1dev='$DEVICE'|}"
}

files=(vm1.img vm1-b.qcow2)

[[ $EUID -eq 0 ]] || skip "must run as root"
lab_new
cleanup_fn lab down --purge
device_up
send_lab
send_vm as_device --ip 10.77.0.101 --nvram $NVRAM --disk-file "$DEVICE"
files+=("${DEVICE#/dev/}")
remember

step "the plan"
plan=$(on n1 quickmig send vm1 "$(uri n2)" --dry-run --json 2>/dev/null) || fail "no plan"
jq -es 'last | .phase == "check" and (.text | test("goes from"))' <<<"$plan" >/dev/null ||
    fail "no JSON: $plan"
send n1 n2 --dry-run || fail "no plan"
grep -q "vda  $IMAGES/vm1.img (.* -> $IMAGES/vm1.img" "$QM_LAB_DIR/said" ||
    fail "it does not say where its disks go"
nothing_left n2

step "the best of two hosts, of which one is this"
printf '# ours\n%s\n%s\n' "$(uri n1)" "$(uri n2)" |
    on n1 sh -c 'mkdir -p /etc/quickmig && cat >/etc/quickmig/hosts'
on n1 quickmig send vm1 --delete-disks 2>&1 | tee "$QM_LAB_DIR/said"
grep -q "10.77.0.1/system: no: .*is this host" "$QM_LAB_DIR/said" ||
    fail "it does not say why not"
goes_on n2
nothing_left n2 "${files[@]}"
nothing_left n1

step "where libvirt's own migration finds no port"
on n1 sh -c 'echo "migration_address = \"10.78.0.1\"" >>/etc/libvirt/qemu.conf'
lab libvirtd n1 stop
start_libvirt n1
send n2 n1 --delete-disks || fail "not sent"
grep -q "so its memory is copied" "$QM_LAB_DIR/said" || fail "by another way"
goes_on n1
nothing_left n1 "${files[@]}"
nothing_left n2
send n1 n2 --delete-disks || fail "not sent back"
on n1 sed -i /^migration_address/d /etc/libvirt/qemu.conf
lab libvirtd n1 stop
start_libvirt n1

step "by libvirt's own migration"
send n2 n1 --live --delete-disks || fail "not migrated"
goes_on n1
nothing_left n1 "${files[@]}"
nothing_left n2

step "more memory than one TLS connection may carry, scaled down"
for node in n1 n2; do on $node sed -i '/^listen_tls/d; /^listen_addr/d' /etc/libvirt/libvirtd.conf; done
NODES="n1 n2" tls_up
send_tls() { # FROM TO LIMIT [ARGUMENT...]
    on "$1" env "QM_TLS_LIMIT=$3" quickmig send vm1 "qemu+tls://$2/system" --delete-disks "${@:4}" \
        2>&1 | tee "$QM_LAB_DIR/said"
}
lab limit n1 40mbit cluster
is_refused send_tls n1 n2 1000000 --live || fail "it was not aborted"
lab limit n1 none cluster
grep -q "one TLS connection" "$QM_LAB_DIR/said" || fail "it does not say why"
goes_on n1
send_tls n1 n2 1000000 || fail "not sent"
grep -q "the VM is paused" "$QM_LAB_DIR/said" || fail "not in quick mode"
is_false grep "so its memory is copied" "$QM_LAB_DIR/said" || fail "live mode was tried first"
send_tls n2 n1 $((1 << 30)) --live || fail "not migrated below the limit"
goes_on n1

step "as a script"
on n1 quickmig send vm1 "$(uri n2)" --script --delete-disks \
    >"$QM_LAB_DIR/script"
on n1 sh "$QM_LAB_DIR/script" || fail "the script failed"
goes_on n2
nothing_left n2 "${files[@]}"
nothing_left n1

step "off"
virsh_on n2 shutdown vm1
lab_wait_until 30 is_off n2 || fail "it does not shut down"
on n2 sh -c "echo changed | dd of=$NVRAM conv=notrunc status=none"
send n2 n1 --offline --delete-disks || fail "not sent"
is_off n1 || fail "it is not there, or not off"
nothing_left n1 "${files[@]}"
nothing_left n2
on n1 head -c 7 $NVRAM | grep -q changed || fail "its UEFI variables"
! on n2 test -e $NVRAM || fail "UEFI variables are left"
virsh_on n1 start vm1
guest_wait_boot vm1 "$BOOT" || fail "it does not boot"
guest_wait_ticks vm1 10
disk_logs n1
echo "PASS"
