#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 1200
# all: it builds and boots an emulated host
#
# Why no test runs quickmig under SELinux: Debian's policy, enforcing, lets libvirt neither
# start nor save a plain guest.  The host has no quickmig.  This test fails once the
# policy allows either; then check whether quickmig can be tested under it.

# shellcheck source=tests/functional/functions.sh
. "${QM_SRC:?the source directory}/tests/functional/functions.sh" || exit 1
requires_root
requires mmdebstrap qemu-system-x86_64 qemu-img ssh scp
HOST_SELINUX=1
# shellcheck source=tests/host/host.sh
. "$QM_SRC/tests/host/host.sh"
QM_PACKAGES=none host_build # without Cockpit's page
isolate "$@"

IMAGES=/var/lib/libvirt/images
AUDIT=/var/log/audit/audit.log

# With what a boolean or a file's label can fix: TCG generates code, and the policy does
# not know libvirt's helper for saves as a program.  The guest is only its firmware.
prepare() {
    on_host sh -es $IMAGES <<'SH' || fail "cannot prepare the host"
systemctl stop pacemaker corosync
setsebool virt_use_execmem on
chcon -t bin_t /usr/lib/libvirt/libvirt_iohelper
truncate -s 1M "$1/plain.img"
cat >plain.xml <<XML
<domain type='qemu'><name>plain</name><memory unit='MiB'>32</memory>
<os><type arch='x86_64' machine='pc'>hvm</type></os>
<devices><disk type='file'><source file='$1/plain.img'/><target dev='hda'/></disk></devices>
</domain>
XML
virsh define plain.xml
dpkg-query --show selinux-policy-default libvirt-daemon
SH
}

succeeds() { # ARGUMENT... of virsh
    on_host virsh "$@" || fail "virsh $* fails although SELinux is permissive"
}

has_label() {
    on_host ps -o label= -C qemu-system-x86 |
        grep -E ':svirt_t:s0:c[0-9]+,c[0-9]+$' || fail "QEMU has no sVirt label"
}

# One a line: SOURCE TARGET:CLASS { PERMISSIONS }
denials() {
    local type='context=[^:]*:[^:]*:([^:]*)'
    on_host cat $AUDIT |
        sed -En "s/.*denied +(\{[^}]*\}).* s$type.* t$type.* tclass=(\w+) permissive=0.*/\2 \3:\4 \1/p" |
        sort -u
}

has_denial() {
    denials | grep -Fx "$1"
}

is_denied() { # DENIAL ARGUMENT... of virsh
    step "enforcing: virsh ${*:2}"
    on_host sh -ec ": >$AUDIT; setenforce 1" || fail "SELinux does not enforce"
    is_refused on_host virsh "${@:2}" || fail "the policy now allows virsh $2"
    wait_until 20 has_denial "$1" || fail "virsh $2 fails without \"$1\": $(denials)"
    denials
    on_host setenforce 0 || fail "SELinux still enforces"
}

host_boot
prepare
step "permissive: start, save and restore"
succeeds start plain
has_label
succeeds save plain $IMAGES/plain.save
succeeds restore $IMAGES/plain.save
has_label
is_denied 'virtd_t svirt_image_t:fifo_file { relabelto }' save plain $IMAGES/plain.save
succeeds destroy plain
is_denied 'virtd_t tmpfs_t:filesystem { unmount }' start plain
echo "shown: SELinux: Debian's policy lets libvirt neither start nor save a plain guest"
