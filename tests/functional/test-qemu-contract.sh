#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 150
#
# libvirt and QEMU still behave as quickmig expects where they promise nothing.
# doc/internals/undocumented.md says what depends on each point.
# shellcheck source=tests/functional/functions.sh
. "$(dirname "$0")/functions.sh"
# shellcheck source=tests/lab/lib.sh
. "$QM_SRC/tests/lab/lib.sh"
# shellcheck source=tests/lab/ssh.sh
. "$QM_SRC/tests/lab/ssh.sh"
set -euo pipefail

STATUS=/run/libvirt/qemu/vm.xml

on() {
    lab exec "$@"
}

expect() { # TEXT PATTERN...
    local pattern
    for pattern in "${@:2}"; do
        grep -Eq -- "$pattern" <<<"$1" || fail "no '$pattern' in: $1"
    done
}

hmp() {
    on n1 virsh qemu-monitor-command vm --hmp "$1"
}

qmp() { # COMMAND JQ
    on n1 virsh qemu-monitor-command vm "{\"execute\":\"$1\"}" | jq -r "$2"
}

status() { # XPATH
    on n1 xmllint --xpath "string($1)" "$STATUS"
}

process() {
    local uuid pid
    step "the status file and the process"
    uuid=$(on n1 virsh -q domuuid vm)
    pid=$(status '/*/@pid')
    [[ $(status '/*/domain/uuid') == "$uuid" ]] || fail "no UUID in the status file"
    on n1 test -d "$(status /domstatus/libDir/@path)" || fail "no directory in the status file"
    expect "$(on n1 cat "/proc/$pid/cmdline" | tr '\0' ' ')" "-uuid $uuid " 'id\W+vmgenid0'
    expect "$(on n1 cat "/proc/$pid/smaps" |
        awk '/^Size:/ { size = $2 } /^VmFlags:.* dc/ { print size }')" '^1638[0-9][0-9]$'
}

locks() {
    local bytes
    step "image locks"
    bytes=$(python3 - "$QM_LAB_DIR/shared/vm.img" <<'PY'
import fcntl, struct, sys
with open(sys.argv[1]) as image:
    for byte in range(300):
        lock = struct.pack("hhqqi4x", fcntl.F_WRLCK, 0, byte, 1, 0)
        lock = fcntl.fcntl(image, fcntl.F_OFD_GETLK, lock)
        if struct.unpack_from("h", lock)[0] != fcntl.F_UNLCK:
            print(byte, end=" ")
PY
    )
    [[ $bytes == '100 101 103 201 203 ' ]] || fail "QEMU locks the bytes $bytes"
    expect "$(qemu-img check "$QM_LAB_DIR/shared/vm.img" 2>&1 || true)" ' lock' 'another process'
}

has_read() { # MORE-THAN
    [[ $(qmp query-blockstats '.return[0].stats.rd_operations') -gt $1 ]]
}

monitor() {
    local device before node
    step "the human monitor"
    expect "$(hmp 'info registers')" ' [RE]FL=' ' HLT=' ' CPL='
    expect "$(hmp 'info lapic')" '^SPIV' '^LVT0'
    device=$(qmp query-blockstats '.return[0].qdev')
    expect "$device" '^/machine/peripheral/virtio-disk0/'
    before=$(qmp query-blockstats '.return[0].stats.rd_operations')
    [[ -z $(hmp "qemu-io -d $device \"aio_read -q 0 4096\"") ]] || fail "no qemu-io"
    wait_until 10 has_read "$before" || fail "qemu-io does not read"
    node=$(qmp query-named-block-nodes '.return[] | select(.drv == "qcow2")["node-name"]')
    expect "$(hmp "qemu-io $node \"read 0 4096\""; cat "$QM_LAB_DIR/nodes/n1/log/libvirt/qemu/vm.log")" \
        'read 4096/4096'
}

# Prints libvirt's error for the saved state with NEW written over OLD, after AFTER.
restore_changed() { # AFTER OLD NEW
    python3 - "$SAVED" "$@" <<'PY'
import sys
path, after, old, new = sys.argv[1], *(a.encode() for a in sys.argv[2:])
data = open(path, "rb").read()
at = data.index(old, data.rindex(after))
open(path + ".bad", "wb").write(data[:at] + new + data[at + len(new):])
PY
    on n1 virsh restore "$SAVED.bad" 2>&1 || true
}

refused_states() {
    local said
    step "a saved state that QEMU refuses"
    on n1 virsh -q save vm "$SAVED"
    said=$(restore_changed $'\x05timer' timer timex)
    expect "$said" 'load of migration failed|error while loading state'
    [[ $said != *"device 'cpu'"* ]] || fail "it blames the CPU: $said"
    said=$(restore_changed $'\x0acpu_common' cpu/ cpu/?)
    # Some versions name the device only in the log, after libvirt's line of the start.
    expect "$said $(tac "$QM_LAB_DIR/nodes/n1/log/libvirt/qemu/vm.log" |
        sed '/: starting up libvirt/q')" "error while loading state.*device 'cpu'"
    on n1 virsh -q restore "$SAVED"
}

# The migration stalls on its disk, until it is allowed to go faster.
direct_migration() {
    local migration watcher
    step "a migration with its disk"
    ssh_up n2
    qemu-img create -q -f qcow2 "$QM_LAB_DIR/shared/copy.img" 16M
    on n1 virsh dumpxml --migratable vm | sed 's/vm\.img/copy.img/' >"$QM_LAB_DIR/copy.xml"
    # shellcheck disable=SC2016 # for the node's shell
    on n1 timeout "$(patient 60)" sh -c 'until grep -q "$0" "$1"; do [ -e "$1" ] || exit 1; done' \
        " async='migration out' phase='confirm3'" "$STATUS" &
    watcher=$!
    on n1 virsh -q migrate-setspeed vm 1
    on n1 virsh -q migrate vm "$(ssh_uri n2)" tcp://10.77.0.2 --live --copy-storage-all \
        --xml "$QM_LAB_DIR/copy.xml" &
    migration=$!
    wait_until 30 can_yank || fail "the disk's connection is not named migration-*"
    on n1 virsh -q migrate-setspeed vm 1000
    wait "$migration" || fail "the migration has failed"
    wait "$watcher" || fail "the status file never showed the phase confirm3"
}

tls_records() {
    local size
    step "the size of TLS records"
    size=$(timeout "$(patient 60)" python3 "$QM_SRC/tests/functional/tls-records.py" "$QM_LAB_DIR") ||
        fail "no migration with TLS"
    ((size << 24 > 30 << 30)) || fail "records of $size bytes renew the key before 30 GiB"
}

can_yank() {
    qmp query-yank '.return[]["node-name"]' | grep '^migration-'
}

requires_root
requires libvirtd qemu-system-x86_64 sshd xmllint jq
lab_new
cleanup_fn lab down --purge
lab up --nodes 2 --no-pacemaker || fail "no lab"
SAVED=$QM_LAB_DIR/shared/saved
qemu-img create -q -f qcow2 "$QM_LAB_DIR/shared/vm.img" 16M
chmod 666 "$QM_LAB_DIR/shared/vm.img"
lab vm-xml vm --disk-file "$(lab shared)/vm.img" --disk 0 --live-safe |
    sed "s/type='raw'/type='qcow2'/; s|</uuid>|&<genid/>|" >"$QM_LAB_DIR/vm.xml"
on n1 virsh -q create "$QM_LAB_DIR/vm.xml"
guest_wait_ticks vm 2 || fail "no guest"
process
locks
monitor
refused_states
direct_migration
tls_records
