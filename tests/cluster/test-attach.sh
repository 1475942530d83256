#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# shares: a cluster of three nodes
# all: disks that come and go while a VM runs
# timeout: 600
#
# A disk that was attached past quickmig is an error, with the command that does
# it right.  That one is behind a gate, goes along in a move, is there after the
# node's death, and can be taken away again.  What else was plugged is told, and
# kept if somebody wants that.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

# The same LUN, as people do it.
attach_past() { # NODE URL
    local rest=${2#iscsi://}
    echo "<disk type='network' device='disk'><driver name='qemu' type='raw'/>
        <source protocol='iscsi' name='${rest#*/}'><host
        name='${rest%%:*}' port='3260'/></source>
        <target dev='vdb' bus='virtio'/></disk>" >"$QM_LAB_DIR/more.xml"
    on "$1" virsh attach-device web "$QM_LAB_DIR/more.xml" --live ||
        die "libvirt does not attach it"
}

_mend() {
    on "$1" quickmig doctor --json >"$QM_LAB_DIR/doctor" 2>/dev/null || true
    jq -re '.findings[] | .fix // "" | select(test("quickmig attach"))' \
        "$QM_LAB_DIR/doctor" >"$QM_LAB_DIR/mend"
}

_gates() { # HOW-MANY
    [[ $(on "$(vm_node web)" pgrep -c -x quickmig-gate) == "$1" ]]
}

has_disks() { # HOW-MANY
    lab_wait_until 20 _gates "$1" || die "gates: not $1"
    [[ $(grep -c 'vd[a-z]' <<<"$(on "$(vm_node web)" virsh domblklist web)") == "$1" ]] ||
        die "disks: $(on "$(vm_node web)" virsh domblklist web)"
}

_told() { # TEXT
    grep -q -- "$1" <<<"$(on "$(any_node)" quickmig status web 2>&1)"
}

not_told() { # TEXT
    ! _told "$1" || die "still told: $(on n1 quickmig status web 2>&1)"
}

_writes_both() {
    [[ $(guest_synced web 1) -ge 5 ]]
}

cluster_up 3
node_daemons_up
vm_create web lun -- --ip 10.77.0.101 --port
vm_start web
vm_remember web
node=$(vm_node web)
url=$(lab lun create web-more 16M)

say "--- attached with virsh"
attach_past "$node" "$url"
lab_wait_until 20 _told 'vdb .*attached outside quickmig' ||
    die "status does not tell: $(on n1 quickmig status web 2>&1)"
_mend "$node" || die "doctor does not tell: $(<"$QM_LAB_DIR/doctor")"

say "--- as doctor says: $(<"$QM_LAB_DIR/mend")"
on "$node" sh -c "$(<"$QM_LAB_DIR/mend")" || die "that does not help"
has_disks 2
not_told 'outside quickmig'
code=0
on "$node" quickmig attach web --disk "$(lab lun url web-disk)" || code=$?
[[ $code == 4 ]] || die "the same LUN twice: exit code $code"

say "--- it goes along, and can be taken away"
vm_move web "$([[ $node == n2 ]] && echo n3 || echo n2)"
has_disks 2
vm_same_boot web
node=$(vm_node web)
on "$node" quickmig detach web vdb || die "not detached"
has_disks 1
cluster_idle
vm_same_boot web

say "--- it is there after the node's death"
on "$node" quickmig attach web --disk "$url" || die "not attached again"
has_disks 2
on "$node" virsh -q attach-interface web bridge br0 --model virtio \
    --mac 52:54:00:00:00:99 --live || die "no interface"
# With quickmigd, monitors compare the devices once a minute.
lab_wait_until 40 _told '52:54:00:00:00:99 is new' || die "status does not tell"
on "$node" quickmig vault edit web --from-running || die "not adopted"
lab kill "$node"
vm_other_boot web
lab_wait_until 60 _writes_both || die "the guest has one disk: $(guest_last_tick web)"
has_disks 2
grep -q 52:54:00:00:00:99 <<<"$(on "$(vm_node web)" virsh domiflist web)" ||
    die "its new boot lacks the interface"
say "ok"
