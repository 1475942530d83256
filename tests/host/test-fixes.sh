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

# The host reaches it as 10.0.2.2.
serve_time() {
    exec python3 - <<'PY'
import socket, time
with socket.socket(type=socket.SOCK_DGRAM) as server:
    server.bind(("127.0.0.1", 123))
    while True:
        request, client = server.recvfrom(48)
        now = int((time.time() + 2208988800) * 2**32).to_bytes(8, "big")
        server.sendto(b"\x24\1\6\xec" + bytes(12) + now + request[40:] + now + now, client)
PY
}

is_synchronized() {
    ! host_fix clock >/dev/null
}

set_the_clock() {
    local fix
    serve_time &
    cleanup_fn kill $!
    on_host sh -c 'echo NTP=10.0.2.2 >>/etc/systemd/timesyncd.conf'
    fix=$(host_fix clock) || fail "doctor takes the clock for synchronized"
    on_host sh -ec "$fix" || fail "the fix fails: $fix"
    wait_until 200 is_synchronized || fail "the finding stays after: $fix"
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

host_damage libvirt 'systemctl stop libvirtd{,-ro,-admin}.socket libvirtd'
host_damage libvirt-daemons 'systemctl disable libvirtd.{service,socket}'
host_damage cluster 'systemctl stop pacemaker'
host_damage cluster 'pkill -STOP -x pacemakerd'

step "protect a VM"
on_host quickmig protect web --vault "$VAULT" || fail "not protected"
vm_goes_on
host_damage shutdown-order 'rm /lib/systemd/system/resource-agents-deps.target.d/quickmig.conf
    systemctl daemon-reload'
host_damage runtime-directory 'chmod 700 /run/quickmig/gate'
host_damage security-module 'rm /etc/apparmor.d/abstractions/libvirt-qemu.d/quickmig'
host_damage definitions 'rm -r /etc/libvirt/hooks/qemu.d'
host_damage libvirt 'pkill -STOP -x libvirtd'
vm_goes_on
[[ $(vm_boots) -eq 1 ]] || fail "the guest was restarted"
step "the clock"
set_the_clock
echo "shown: doctor: its fixes for systemd, AppArmor, libvirt's hook and the clock work"
