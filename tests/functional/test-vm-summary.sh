#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# The watcher's cache follows each change that virsh makes to a domain.

# shellcheck source=vm-functions.sh
. "$(dirname "$0")/vm-functions.sh"

vm_begin
qemu-img create -q -f qcow2 "$QM_LAB_DIR/shared/vm.img" 16M
sed -i "s/type='raw'/type='qcow2'/" "$XML"
lab exec n1 virsh -q define "$XML"

noticed() { # VIRSH-ARGUMENT...
    vm changes vm virsh -q "$@"
    [[ $OUT == noticed$'\n'* ]] || fail "$*: $OUT"
}

# In any state of the domain.
edits_and_snapshots() { # SNAPSHOT
    noticed desc vm --config "before $1"
    noticed snapshot-create-as vm "$1" --disk-only
    noticed snapshot-delete vm "$1" --metadata
}

lab exec n1 virsh -q start vm --paused
noticed checkpoint-create-as vm first
noticed checkpoint-delete vm first
edits_and_snapshots running
noticed snapshot-create-as vm untracked --disk-only --no-metadata
lab exec n1 virsh -q destroy vm
edits_and_snapshots off
echo "PASS"
