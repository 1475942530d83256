#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# The real libvirt does what the simulated one does in sim/scenarios.
# shellcheck source=tests/functional/functions.sh
. "$(dirname "$0")/functions.sh"
# shellcheck source=tests/lab/lib.sh
. "$QM_SRC/tests/lab/lib.sh"
# shellcheck source=tests/lab/ssh.sh
. "$QM_SRC/tests/lab/ssh.sh"
set -euo pipefail

on() {
    lab exec "$@"
}

requires_root
requires libvirtd qemu-system-x86_64 sshd
lab_new
cleanup_fn lab down --purge
lab up --nodes 2 --no-pacemaker || fail "no lab"
ssh_up n2
install -m 666 /dev/null "$QM_LAB_DIR/shared/vm.img"
truncate -s 16M "$QM_LAB_DIR/shared/vm.img"
lab vm-xml vm --disk-file "$(lab shared)/vm.img" --live-safe >"$QM_LAB_DIR/vm.xml"
lab exec n1 "$QM_SRC/tests/sim/virt-contract" "$QM_LAB_DIR/vm.xml" \
    "qemu+ssh://root@n2/system?command=$QM_LAB_DIR/ssh"
