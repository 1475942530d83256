#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# shares: a cluster of three nodes
# all: a disk that grows while a VM runs
# timeout: 600
#
# A LUN grows at the storage; the guest, which runs on, sees it at once, and after
# a move and a node's death, too.  One that has shrunk is refused.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

# tgt knows a file's size from its start only.
lun_size() { # SIZE
    truncate -s "$1" "$(lab lun path web-disk)"
    lab target restart || die "the target does not restart"
}

capacity() {
    on "$(vm_node web)" virsh domblkinfo web vda | sed -n 's/^Capacity: *//p'
}

has_capacity() { # BYTES
    [[ $(capacity) == "$1" ]] || die "QEMU sees $(capacity) bytes, not $1"
}

# The guest's kernel says so on its console.
_guest_saw() { # MIB
    grep -aq "\[vda\] new size: $(($1 * 2048)) 512-byte" "$(guest_console web)"
}

resize() {
    on "$(vm_node web)" quickmig resize web "$@"
}

cluster_up 3
node_daemons_up
vm_create web dir -- --ip 10.77.0.101
on n1 quickmig vault show web --xml >"$QM_LAB_DIR/talks.xml"
sed -i 's/ quiet / ignore_loglevel /' "$QM_LAB_DIR/talks.xml"
on n1 quickmig vault edit web --xml "$QM_LAB_DIR/talks.xml" --no-check ||
    die "no other XML"
vm_start web
vm_remember web
old=$(capacity)
mib=$((old >> 20))

say "--- nothing has grown: $mib MiB"
resize vda || die "refused"
code=0
resize vda "$((mib + 16))M" || code=$?
[[ $code == 4 ]] || die "a size that the LUN does not have: exit code $code"
code=0
resize vdz || code=$?
[[ $code == 3 ]] || die "no such disk: exit code $code"

say "--- it grows by 16 MiB, and resize starts before the target is back"
lab target stop
truncate -s "$((mib + 16))M" "$(lab lun path web-disk)"
resize vda "$((mib + 16))M" >"$QM_LAB_DIR/resize.out" 2>&1 &
resizer=$!
lab_wait_until 20 grep -qs 'waiting for its iSCSI target' "$QM_LAB_DIR/resize.out" ||
    die "resize does not wait: $(<"$QM_LAB_DIR/resize.out")"
lab target start
wait "$resizer" || die "not resized: $(<"$QM_LAB_DIR/resize.out")"
has_capacity $((old + (16 << 20)))
lab_wait_until 10 _guest_saw $((mib + 16)) || die "the guest does not see it"
guest_wait_ticks web 5 30 || die "the guest stands still"
is_false grep -a DISKERR "$(guest_console web)" || die "the guest saw an error"
on "$(vm_node web)" virsh blockresize web vda "$((mib + 16))M" ||
    die "virsh blockresize"

say "--- it moves, and its node dies"
vm_move web "$([[ $(vm_node web) == n2 ]] && echo n3 || echo n2)"
vm_same_boot web
has_capacity $((old + (16 << 20)))
if wants_all failover; then
    node=$(vm_node web)
    lab kill "$node"
    _elsewhere() {
        local now
        now=$(vm_node web)
        [[ -n $now && $now != "$node" ]]
    }
    lab_wait_until 60 _elsewhere || die "not booted elsewhere"
    guest_wait_ticks web 5 60 || die "it does not run"
    has_capacity $((old + (16 << 20)))
    lab start "$node"
fi

say "--- a LUN that has shrunk is not taken"
ask_cluster crm_resource -r web --meta -p target-role -v Stopped
cluster_idle
lun_size "${mib}M"
_refused() {
    on n1 quickmig status web 2>&1 | grep -q -- "vault edit web --new-disks"
}
ask_cluster crm_resource -r web --meta -p target-role -v Started
lab_wait_until 90 _refused || die "not told: $(on n1 quickmig status web 2>&1)"
[[ $(vm_copies web) == 0 ]] || die "it runs"
say "PASS"
