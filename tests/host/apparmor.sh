# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# AppArmor on the hosts of pair-vm.sh.
#
#   apparmor_offload          compiles the VMs' profiles outside the hosts
#   apparmor_same NODE VM     the host itself compiles the same bytes
#   apparmor_denials          prints what this host has denied
#
# libvirt recompiles a VM's profile for each file that it adds, and an emulated CPU needs
# up to half a minute for that.  So the host's own parser runs on this machine.  The
# host still generates, loads and enforces the profile.

_apparmor_divert() {
    on_host sh -es <<'SH'
sysctl -q kernel.printk_ratelimit=0
mv /sbin/apparmor_parser /sbin/apparmor_parser.real
cat >/sbin/apparmor_parser <<'WRAPPER'
#!/bin/bash
real=/sbin/apparmor_parser.real
[[ $# == 2 && $1 == -[arS] && $2 == /etc/apparmor.d/libvirt/* ]] || exec $real "$@"
exec 3<>/dev/tcp/10.0.2.2/7100
printf '%s\nEND\n' "$($real --preprocess "$2")" >&3
[[ $1 != -S ]] || exec cat <&3
exec $real --binary "$1" <&3
WRAPPER
chmod +x /sbin/apparmor_parser
SH
}

apparmor_offload() {
    local root=$TMPDIR/apparmor
    mkdir "$root"
    on n1 sh -c 'cd / && tar -c sbin/apparmor_parser etc/apparmor/parser.conf etc/apparmor.d/abi \
        usr/share/apparmor-features var/cache/apparmor/*/.features' | tar -C "$root" -x ||
        fail "cannot copy the AppArmor parser"
    sed -i "s|=/|=$root/|" "$root/etc/apparmor/parser.conf"
    "$QM_SRC/tests/host/apparmor-compiler" 7100 "$root/sbin/apparmor_parser" --stdout --quiet \
        --config-file "$root/etc/apparmor/parser.conf" --base "$root/etc/apparmor.d" \
        --skip-cache --kernel-features "$root"/var/cache/apparmor/*/.features &
    on_both _apparmor_divert || fail "cannot divert the AppArmor parser"
}

apparmor_same() {
    # shellcheck disable=SC2016 # for the host's shell
    works "$1" bash -ec 'profile=/etc/apparmor.d/libvirt/libvirt-$(virsh domuuid "$0")
        apparmor_parser.real -S "$profile" >/tmp/profile
        apparmor_parser -S "$profile" | cmp - /tmp/profile' "$2"
}

apparmor_denials() {
    on_host journalctl --quiet --output cat _TRANSPORT=kernel _TRANSPORT=audit >"$HOST_DIR/audit"
    grep -q 'apparmor="STATUS".*name="libvirt' "$HOST_DIR/audit" ||
        fail "the journal has none of AppArmor's messages"
    sed -n 's/ pid=[0-9]*//; s/.*apparmor="DENIED" //p' "$HOST_DIR/audit" | sort -u
}
