#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: a running VM's disk moves between files and LUNs
# timeout: 900
#
# The guest logs numbered records to its disk.  After each move, cancellation and
# crash, the disk that the vault names has all that the guest has synced.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/tools.sh
. "$(dirname "$0")/tools.sh"
# shellcheck source=tests/cluster/direct.sh
. "$(dirname "$0")/direct.sh"

_synced_after() { # NUMBER
    [[ $(guest_synced web) -gt $1 ]]
}

is_on() { # NAME-IN-XML FILE
    local synced
    stored web "$1" || die "the vault does not name $1"
    eventually "the guest does not write" _synced_after $(($(guest_synced web) + 3))
    synced=$(guest_synced web)
    disk_log_check "$2" --min-seq "$synced" || die "$1 lacks writes"
    is_false prints 'attached outside|bypass| only' at web quickmig status web ||
        die "$(at web quickmig status web 2>&1)"
}

is_on_lun() { # NAME
    is_on ":$1/" "$(lab lun path "$1")"
    [[ $(at web pgrep -c -x quickmig-gate) == 1 ]] || die "not exactly one gate"
    is_false writable "$1" || die "$1 is not reserved"
}

writable() { # LUN: writes zeros at its end, which the guest does not use
    on sw qemu-io -f raw -c "write $(($(stat -c %s "$(lab lun path "$1")") - 4096)) 4096 -P 0" \
        "$(lab lun url "$1")" >/dev/null 2>&1
}

move_disk() { # ARGUMENT...
    on "$(other_node web)" quickmig move-disk web vda "$@"
}

grow_lun() { # NAME
    truncate -s $((SIZE * 2)) "$(lab lun path "$1")"
    lab target restart # tgt reads a size only at its start
    at web quickmig resize web vda $((SIZE * 2))
    SIZE=$((SIZE * 2))
}

between_luns() {
    say "--- to a larger LUN, and on to another node"
    refuses 4 'new LUN only' move_disk "$(lab lun create small 1M)"
    lab lun create second $((SIZE * 2)) >/dev/null
    echo data | dd of="$(lab lun path second)" conv=notrunc status=none
    refuses 4 'holds data' move_disk "$(lab lun url second)"
    move_disk "$(lab lun url second)" --force
    is_on_lun second
    writable web-disk || die "the old LUN is still reserved"
    move_disk "$(lab lun create third "$SIZE")"
    is_on_lun third
    grow_lun third
    move_away web
    is_on_lun third
}

to_a_file() {
    say "--- to a file"
    refuses 4 'shared storage' move_disk /var/tmp/local.img
    move_disk "$SHARED/web.img" --force
    is_on web.img "$QM_LAB_DIR/shared/web.img"
}

cancelled() {
    local mover node code=0
    say "--- cancelled"
    node=$(vm_node web)
    lab lun create slow "$SIZE" >/dev/null
    lab limit "$node" 8mbit storage
    move_disk "$(lab lun url slow)" >"$QM_LAB_DIR/mover.out" 2>&1 &
    mover=$!
    eventually "no progress" grep -q 'copied' "$QM_LAB_DIR/mover.out"
    on "$(other_node web)" quickmig cancel web
    wait "$mover" || code=$?
    [[ $code == 4 ]] || die "it was not cancelled: $(<"$QM_LAB_DIR/mover.out")"
    lab limit "$node" none storage
    vm_same_boot web
    is_on web.img "$QM_LAB_DIR/shared/web.img"
    writable slow || die "the new LUN is still reserved"
}

# The guest is paused from "switching" on; libvirt has pivoted when the mirror is
# gone from its status file.
signal_mover_after_pivot() { # SIGNAL LUN
    # shellcheck disable=SC2016 # for the node's shell
    at web bash -c 'quickmig move-disk web vda "$1" >/dev/null 2>&1 & mover=$!
        until grep -qs "^switching=true" /run/quickmig/vm/*/disk-move &&
            ! grep -q "<mirror" /run/libvirt/qemu/web.xml; do
            kill -0 $mover || exit 1
        done
        kill -"$2" $mover' bash "$(lab lun create "$2" "$SIZE")" "$1"
}

_settled() {
    is_false at web sh -c 'test -e /run/quickmig/vm/*/disk-move'
}

crashes() {
    local synced boot
    say "--- the mover dies after the switch"
    signal_mover_after_pivot KILL fourth
    eventually "the move is not settled" _settled
    is_on_lun fourth
    on n1 quickmig move web "$(other_node web)" --mode direct --yes
    is_on_lun fourth
    vm_same_boot web
    say "--- the node dies after the switch"
    signal_mover_after_pivot STOP fifth
    [[ $(at web virsh -q domstate web) == paused ]] || die "the guest runs during the switch"
    synced=$(guest_synced web) boot=$(guest_boot_id web)
    LEFT=$(vm_node web)
    lab kill "$LEFT"
    LUN=fourth
    prints :fourth/ on "$(any_node)" quickmig vault show web --xml || LUN=fifth
    disk_log_check "$(lab lun path $LUN)" --min-seq "$synced" || die "$LUN lacks writes"
    guest_wait_boot web "$boot" 120 || die "web has not failed over"
    cluster_idle
    is_on_lun $LUN
}

_backed_up() {
    prints Completed at web virsh domjobinfo web --completed --keep-completed
}

# As doc/guides/backup.md describes it.
backup_and_restore() { # LUN
    local synced
    say "--- a LUN is backed up and restored"
    echo "<domainbackup><disks><disk name='vda' type='file'><driver type='qcow2'/>
        <target file='$SHARED/backup.qcow2'/></disk></disks></domainbackup>" \
        >"$QM_LAB_DIR/backup.xml"
    synced=$(guest_synced web)
    at web virsh -q backup-begin web "$QM_LAB_DIR/backup.xml"
    eventually "the backup does not end" _backed_up
    refuses 4 'shutdown first' on "$(any_node)" quickmig release web
    on "$(any_node)" quickmig shutdown web
    is_false writable "$1" || die "$1 is not reserved"
    on "$(any_node)" quickmig release web
    on sw qemu-img convert -n -O raw "$QM_LAB_DIR/shared/backup.qcow2" "$(lab lun url "$1")"
    qemu-img compare "$QM_LAB_DIR/shared/backup.qcow2" "$(lab lun path "$1")"
    disk_log_check "$(lab lun path "$1")" --min-seq "$synced" || die "the backup lacks writes"
    on "$(any_node)" quickmig start web
    guest_wait_ticks web 5 60 || die "web does not tick"
    is_on_lun "$1"
}

cluster_up 3
node_daemons_up
direct_up
vm_create web lun "migration_uri=$MIGRATION_URI" -- --live-safe --memory 96
vm_start web
vm_remember web
SIZE=$(stat -c %s "$(lab lun path web-disk)")
chmod 777 "$QM_LAB_DIR/shared"
between_luns
to_a_file
cancelled
crashes
backup_and_restore $LUN
say "ok"
