#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 2400
# all: it boots an emulated host
#
# The package on a Debian host that runs a VM.  An upgrade does nothing to the guest.
# The package can't be removed from under a VM; a purge says what is still
# protected.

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

qemu() {
    on_host pgrep -f 'guest=we[b]'
}

# The program of the quickmigd that runs.
daemon() {
    # shellcheck disable=SC2016 # the host's shell
    on_host sh -c 'readlink /proc/$(pgrep -o -x quickmigd)/exe'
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
step "protect a VM"
on_host quickmig protect web --vault "$VAULT" || fail "not protected"
vm_goes_on

step "ask the doctor"
host_doctor
for check in shutdown-order runtime-directory security-module; do
    ! host_finds $check || fail "the doctor finds $check: $(<"$TMPDIR/doctor")"
done

step "upgrade the package"
before=$(qemu)
[[ -n $before ]] || fail "no QEMU runs"
host_install
vm_goes_on
[[ $(qemu) == "$before" ]] || fail "another QEMU runs"
[[ $(daemon) == /usr/sbin/quickmigd ]] || fail "quickmigd is the old one"

step "remove the package"
! on_host apt-get -qy purge quickmig >"$TMPDIR/purge.log" 2>&1 ||
    fail "it was removed from under a VM"
grep -qF "this node still runs, for the cluster, web" "$TMPDIR/purge.log" ||
    fail "it does not say why it stays: $(<"$TMPDIR/purge.log")"
vm_goes_on
[[ $(vm_boots) -eq 1 ]] || fail "the guest was restarted"
on_host systemctl stop pacemaker
on_host apt-get -qy purge quickmig >"$TMPDIR/purge.log" 2>&1 ||
    fail "not purged: $(<"$TMPDIR/purge.log")"
grep -qF "  web $VAULT" "$TMPDIR/purge.log" ||
    fail "it does not say what is protected: $(<"$TMPDIR/purge.log")"
echo "shown: package: an upgrade leaves the guest alone; no removal from under a VM"
