#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: every way in which a snapshot meets a move, a stop or a node's death
# timeout: 900
#
# An external snapshot, as backup programs make them: the guest writes to a file
# that its node alone has.  It is noted in the vault; moves are refused with the
# command that helps; the node's death starts no older disk, and when the node
# is back the VM goes on with all its data.  A standby, a snapshot on shared
# storage, one that was merged in the last moment, frozen file systems, and a
# backup under way.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

IMAGES=/var/lib/libvirt/images

snapshot() { # NODE FILE
    on "$1" mkdir -p "$(dirname "$2")"
    on "$1" virsh snapshot-create-as web s1 --disk-only --no-metadata \
        --diskspec "vda,file=$2" || die "no snapshot"
}

merge() { # NODE
    on "$1" virsh blockcommit web vda --active --pivot ||
        die "cannot merge the snapshot"
}

_noted_disks() { # HOW-MANY
    [[ $(vm_record web 'disks_now | length') == "$1" ]]
}

noted() { # HOW-MANY
    wait_for_cluster 40 _noted_disks "$1" || die "the vault notes: $(vm_record web disks_now)"
}

# The guest syncs a block every 100 ms.
writes_more() {
    local seq
    seq=$(guest_synced web)
    lab_wait_until 30 _synced_more "$((seq + 30))" || die "web does not write"
    vm_remember web
}

_synced_more() {
    [[ $(guest_synced web) -ge $1 ]]
}

refused() { # NODE TARGET
    local code=0
    on "$1" quickmig move web "$2" --yes >"$QM_LAB_DIR/out" 2>&1 || code=$?
    [[ $code == 4 ]] || die "move says $code: $(<"$QM_LAB_DIR/out")"
}

told() { # NODE
    refused "$1" n3
    grep -q 'virsh blockcommit web vda --active --pivot' "$QM_LAB_DIR/out" ||
        die "no remedy: $(<"$QM_LAB_DIR/out")"
    grep -q "$IMAGES/web.s1.*on $1 only" <<<"$(on n2 quickmig status web 2>&1)" ||
        die "status does not tell: $(on n2 quickmig status web 2>&1)"
    grep -q "$IMAGES/web.s1" <<<"$(on n2 quickmig doctor 2>&1)" ||
        die "doctor does not tell: $(on n2 quickmig doctor 2>&1)"
    grep -q "on $1 only" <<<"$(on n2 quickmig plan web n3 2>&1)" ||
        die "plan does not tell: $(on n2 quickmig plan web n3 2>&1)"
    grep -q "on $1 only" <<<"$(on n2 quickmig hosts web 2>&1)" ||
        die "hosts does not tell: $(on n2 quickmig hosts web 2>&1)"
}

_refused_start() {
    grep -q 'newest data are on n1' <<<"$(on n2 crm_mon -1rf 2>/dev/null)"
}

node_dies() {
    say "--- a snapshot on one node, and that node dies"
    snapshot n1 $IMAGES/web.s1
    noted 1
    told n1
    writes_more
    lab kill n1
    wait_for_cluster 90 _refused_start || die "no start was refused"
    cluster_idle
    vm_is_gone web || die "web runs on older data"
    say "its node is back"
    lab start n1
    vm_wait_node web n1 120
    guest_wait_boot web "${VM_BOOT[web]}" 90 || die "not booted"
    merge n1
    noted 0
    vm_disk_ok web "${VM_SEQ[web]}"
    on n1 rm $IMAGES/web.s1
    ask_cluster crm_resource --cleanup
    vm_remember web
    vm_move web n2
    vm_same_boot web
    vm_move web n1
}

standby() {
    say "--- a snapshot, and its node goes into standby"
    snapshot n1 $IMAGES/web.s2
    writes_more
    on n2 crm_standby -N n1 -v on
    wait_for_cluster 120 vm_is_gone web || die "web still runs"
    cluster_idle
    [[ $(vm_record web state) == SAVED ]] || die "it is $(vm_record web state)"
    on n2 crm_standby -N n1 -D
    ask_cluster crm_resource --cleanup
    vm_wait_node web n1 120
    guest_wait_ticks web 3 60 || die "web is silent"
    merge n1
    noted 0
    vm_same_boot web
}

shared_storage() {
    say "--- a snapshot on shared storage, and its node dies"
    on n1 chmod 777 "$SHARED"
    snapshot n1 "${VM_VAULT[web]}/web.s3"
    noted 1
    writes_more
    lab kill n1
    vm_other_boot_later n1
    merge "$(vm_node web)"
    noted 0
    vm_disk_ok web "${VM_SEQ[web]}"
    lab start n1
    cluster_idle
    ask_cluster crm_resource --cleanup
    vm_move web n1
}

vm_other_boot_later() { # NODE: not there
    guest_wait_boot web "${VM_BOOT[web]}" 120 || die "not booted elsewhere"
    cluster_idle
    [[ $(vm_node web) != "$1" ]] || die "still on $1"
}

# Keeps every look away, as an action under way does.
hold_lock() { # NODE
    local lock
    lock=/run/quickmig/vm/$(on "$1" virsh domuuid web | tr -d '[:space:]')/lock
    on "$1" python3 -c "
import fcntl, signal
held = open('$lock', 'r+')
fcntl.lockf(held, fcntl.LOCK_EX)
print('held', flush=True)
signal.pause()" >"$QM_LAB_DIR/held" 2>&1 &
    lab_wait_until 20 grep -q held "$QM_LAB_DIR/held" || die "not locked"
}

_unsure() {
    grep -q -- '--noted-disks instead of' <<<"$(on n2 crm_mon -1rf 2>/dev/null)"
}

# The note is older than the merge: what it names must not be used.
merged_unseen() {
    say "--- merged, and its node dies before anybody looks"
    snapshot n1 $IMAGES/web.s4
    noted 1
    hold_lock n1
    merge n1
    writes_more
    lab kill n1
    wait_for_cluster 90 _refused_start || die "no start was refused"
    cluster_idle
    lab start n1
    wait_for_cluster 90 _unsure || die "n1 is sure"
    cluster_idle
    vm_is_gone web || die "it was started on what nobody can tell"
    on n1 quickmig vault edit web --old-disks || die "not accepted"
    ask_cluster crm_resource --cleanup
    guest_wait_boot web "${VM_BOOT[web]}" 90 || die "not booted"
    cluster_idle
    vm_disk_ok web "${VM_SEQ[web]}"
}

# The move is refused, and nobody notices.
stays() { # NODE WHY
    ask_cluster crm_resource --move -r web -N n3 --force
    lab_wait_until 30 _move_refused "$1" "$2" || die "the move was not refused"
    cluster_idle 120
    [[ $(vm_node web) == "$1" ]] || die "moved: $2"
    vm_same_boot web
}

_move_refused() {
    grep -q "migrate_to.*$2 of VM web is in progress" \
        "$QM_LAB_DIR/nodes/$1/log/quickmig/quickmig.log"
}

frozen() {
    local node
    say "--- frozen file systems"
    node=$(vm_node web)
    vm_remember web
    on "$node" virsh domfsfreeze web || die "not frozen"
    stays "$node" 'frozen file systems'
    on "$node" virsh domfsthaw web || die "not thawed"
}

backup() {
    local node
    say "--- a backup under way"
    node=$(vm_node web)
    vm_remember web
    echo "<domainbackup mode='pull'><server transport='unix'
        socket='/run/backup/socket'/><disks><disk name='vda' type='file'>
        <scratch file='$IMAGES/scratch'/></disk></disks></domainbackup>" \
        >"$QM_LAB_DIR/backup.xml"
    on "$node" install -d -m 777 /run/backup # QEMU makes the socket
    on "$node" virsh backup-begin web "$QM_LAB_DIR/backup.xml" ||
        die "no backup"
    stays "$node" 'a backup'
    grep -q Backup <<<"$(on "$node" virsh domjobinfo web)" ||
        die "the backup has ended"
    say "its node goes into standby"
    on "$node" crm_standby -N "$node" -v on
    cluster_idle 120
    vm_same_boot web
    [[ $(vm_node web) != "$node" ]] || die "still there"
    ask_cluster crm_standby -N "$node" -D
    cluster_idle
}

accepted_loss() {
    local node
    say "--- on_lost_snapshot=boot, and its node dies"
    node=$(vm_node web)
    ask_cluster crm_resource -r web -p on_lost_snapshot -v boot
    cluster_idle
    snapshot "$node" $IMAGES/web.s5
    noted 1
    vm_remember web
    lab kill "$node"
    vm_other_boot_later "$node"
    grep -qh 'on_lost_snapshot=boot: booting on older data' \
        "$QM_LAB_DIR"/nodes/n*/log/quickmig/quickmig.log || die "not in the log"
    noted 0
    vm_disk_ok web
}

cluster_up 3
node_daemons_up
vm_create web dir -- --ip 10.77.0.101 --agent
vm_start web
[[ $(vm_node web) == n1 ]] || vm_move web n1
node_dies
with_all standby
with_all shared_storage
with_all merged_unseen
with_all frozen
with_all backup
with_all accepted_loss
say "ok"
