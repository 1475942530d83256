#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 2400
# all: it boots an emulated host
#
# The fixes of doctor that need systemd, AppArmor or the package work when they are
# pasted, and do not disturb the guest.

# shellcheck source=tests/functional/functions.sh
. "${QM_SRC:?the source directory}/tests/functional/functions.sh" || exit 1
requires_root
requires mmdebstrap dpkg-buildpackage qemu-system-x86_64 ssh jq
# shellcheck source=tests/host/host.sh
. "$QM_SRC/tests/host/host.sh"
# shellcheck source=tests/host/vm.sh
. "$QM_SRC/tests/host/vm.sh"
# shellcheck disable=SC2034 # for vm.sh
VM_TYPE=qemu VM_GUEST=small
host_build
vm_build
isolate "$@"

damage() { # CHECK LINE
    step "$2"
    on_host bash -ec "$2" || fail "the damage was not done"
    host_follow "$1"
}

host_package
vm_storage
step "boot the host"
host_boot
on_host crm_attribute --type crm_config --name stonith-enabled --update false ||
    fail "fencing is not switched off"
vm_define
step "install the package"
host_install

damage libvirt 'systemctl stop libvirtd{,-ro,-admin}.socket libvirtd'
damage libvirt-daemons 'systemctl disable libvirtd.{service,socket}'
damage cluster 'systemctl stop pacemaker'

step "protect a VM"
on_host quickmig protect web --vault "$VAULT" || fail "not protected"
vm_goes_on
damage shutdown-order 'rm /lib/systemd/system/resource-agents-deps.target.d/quickmig.conf
    systemctl daemon-reload'
damage runtime-directory 'chmod 700 /run/quickmig/gate'
damage security-module 'rm /etc/apparmor.d/abstractions/libvirt-qemu.d/quickmig'
damage definitions 'rm -r /etc/libvirt/hooks/qemu.d'
damage libvirt 'pkill -STOP -x libvirtd'
vm_goes_on
[[ $(vm_boots) -eq 1 ]] || fail "the guest was restarted"
echo "shown: doctor: its fixes for systemd, AppArmor and libvirt's hook work"
