#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: refusals and reports of snapshot, backup, restore and clone
# timeout: 1200
#
# What the data test does not check: messages, reports, damaged backups, a hung or
# killed backup, and when a node may keep the working copy of a VM that is off.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/tools.sh
. "$(dirname "$0")/tools.sh"
BACKUP=$SHARED/backup METRICS=/run/quickmig.prom

refusals() {
    local clone
    say "--- refusals"
    vm_create db lun -- --memory 96
    refuses 4 'not a file.*on its storage' on n1 quickmig snapshot create db
    refuses 4 'name a LUN or device with --disk' on n1 quickmig clone db db2
    refuses 2 "one of the VM's disks" on n1 quickmig clone db db2 --disk vdz=/dev/null
    on n1 mkdir "$SHARED/db2"
    clone=(on n1 quickmig clone db db2 --vault "$SHARED/db2" --disk)
    refuses 4 'already disk vda of VM db' "${clone[@]}" "vda=$(lab lun url db-disk)" --force
    refuses 4 'and disk vda needs' "${clone[@]}" "vda=$(lab lun create small 8M)"
    echo data 1<>"$(lab lun path small)"
    refuses 4 'holds data' "${clone[@]}" "vda=$(lab lun url small)"
    on n1 quickmig backup --all "$BACKUP"
    refuses 4 'overwritten for good' on n1 quickmig restore db "$BACKUP"
    on n1 quickmig backup --forget db
    refuses 0 '"backup" *: *null' on n1 quickmig status db --json
    on n1 quickmig remove db --yes
    refuses 2 "snapshot's name" on n2 quickmig snapshot create web '<a/b>'
    refuses 3 'no snapshot nope' on n2 quickmig snapshot revert web nope
    refuses 4 'has a VM web' on n2 quickmig clone web web
    refuses 2 'no vault pool' on n2 quickmig clone web web2
    refuses 4 'with --yes' on n2 quickmig restore web "$BACKUP"
    refuses 3 'no such backup' on n2 quickmig restore web "$BACKUP" --point 7
}

reports() {
    say "--- reports"
    refuses 3 'on n1: cannot create' on n2 quickmig backup web /no/such/directory
    prints 'last backup has failed' on n2 quickmig doctor || die "doctor is silent"
    refuses 0 'incremental backup.*quiesced' on n2 quickmig backup web "$BACKUP" --no-compress
    refuses 0 'web: last backup .*0 h ago' on n2 quickmig status
    on n2 quickmig status --json | jq -e '.vms[0].backup | .time and .error == null' ||
        die "the failure stays"
    eventually "no metric" prints 'backup_timestamp_seconds.resource="web". [1-9]' on n2 cat "$METRICS"
    refuses 3 'cannot create' on n2 quickmig backup web /no/such/directory
    follow n2 backups
}

damaged_backup() {
    local increment=("$QM_LAB_DIR"/shared/backup/web/1-*/vda.inc.*.data)
    say "--- a truncated increment, then a missing one"
    truncate -s -100 "${increment[0]}"
    refuses 4 'bytes instead of.*--point 1-.*/0' on n2 quickmig restore web "$BACKUP" --yes
    rm "${increment[0]}"
    refuses 4 'is missing' on n2 quickmig restore web "$BACKUP" --yes
    [[ -z $(find "$QM_LAB_DIR/shared" -name '*.partial*') ]] || die "files are left"
    refuses 0 'deleting .*/1-' on n2 quickmig backup web "$BACKUP" --keep 1
}

killed_backup() {
    say "--- a backup is killed while the guest is frozen"
    # shellcheck disable=SC2016 # for the script
    hang_backup '/usr/bin/virtnbdbackup --startonly "$@"; virsh domfsfreeze web'
    refuses 0 'backup +web' on n1 quickmig jobs
    refuses 4 'backup of web on n1 is in progress' on n2 quickmig snapshot create web
    on n1 kill -9 "$(<"$QM_LAB_DIR/hung")"
    wait $! || true
    eventually "it is not reported" prints 'failed: it was interrupted' on n2 quickmig status
    refuses 0 thawed on n1 virsh qemu-agent-command web '{"execute":"guest-fsfreeze-status"}'
    refuses 0 'web: incremental backup of' on n2 quickmig backup web "$BACKUP"
    guest_wait_ticks web 3 60 || die "web does not tick"
    [[ $(guest_boot_id web) == "${VM_BOOT[web]}" ]] || die "web was rebooted"
}

plain_increments() {
    local command=(on n1 virtnbdbackup -n -d web -l auto -o "$SHARED/plain")
    say "--- virtnbdbackup cannot overwrite an increment while the VM is off"
    on n2 quickmig backup --forget web
    refuses 0 'full backup' "${command[@]}"
    refuses 0 'incremental backup' "${command[@]}"
    on n2 quickmig poweroff web
    refuses 1 use-quickmig-backup "${command[@]}"
    on n2 quickmig snapshot create web offline
    on n2 quickmig snapshot delete web offline
}

start_comes_first() {
    say "--- a start cancels the backup of a VM that is off"
    hang_backup "qemu-nbd --fork -r -f qcow2 -k /run/hung.sock $SHARED/web.qcow2"
    on n2 quickmig start web
    is_refused wait $! || die "the backup claims success"
    on n2 quickmig poweroff web
}

defined_on() { # NODES
    local node found=()
    for node in $NODES; do
        on "$node" test ! -e /etc/libvirt/qemu/web.xml || found+=("$node")
    done
    [[ ${found[*]} == "$1" ]]
}

right_to_copy() {
    say "--- the working copy follows its right"
    on n2 crm node standby n1
    lab_wait_until 60 defined_on n2 || die "the copy has not moved"
    on n2 crm node online n1
    cluster_idle
    on n2 virsh undefine web --checkpoints-metadata
    eventually "undefine is not undone" defined_on n2
    on n1 crm_resource -r web --ban -N n2
    on n2 virsh desc web --config just-now
    on n1 quickmig start web
    refuses 0 just-now on n1 virsh desc web --live
    eventually "the copy outlives a start" defined_on n1
    on n1 crm_resource -r web --clear
    on n1 quickmig poweroff web
    on n2 quickmig unprotect web
    defined_on n2 || die "unprotect has left a copy"
    on n2 virsh 'start web; destroy web; undefine web --checkpoints-metadata'
}

original_is_gone() {
    say "--- the original is gone"
    on n1 quickmig pool add vms "$SHARED/vaults"
    rm "$QM_LAB_DIR/shared/web.qcow2"
    on n2 quickmig restore web "$BACKUP" --as web
    stored web "$UUID" || die "it has another UUID"
    on n1 quickmig start web
    guest_wait_ticks web 3 60 || die "web does not tick"
}

# virt-install preallocates an image's metadata, whose zeros must not be read.
stays_thin() {
    local node=n1
    say "--- a thin image stays thin"
    on n1 quickmig poweroff web
    qemu-img create -q -f qcow2 -o preallocation=metadata "$QM_LAB_DIR/shared/web-vda.qcow2" 256M
    defined_on n1 || node=n2
    on $node mkdir /run/temporary
    on $node env TMPDIR=/run/temporary quickmig backup web "$SHARED/thin" --no-compress
    on $node env TMPDIR=/run/temporary quickmig restore web "$SHARED/thin"
    on $node rmdir /run/temporary || die "the tools' logs are left behind"
    [[ $(du -cm "$QM_LAB_DIR"/shared/{thin,web-vda.qcow2} | awk 'END {print $1}') -lt 100 ]] ||
        die "zeros take space: $(du -am "$QM_LAB_DIR/shared")"
}

cluster_up 2
qcow2_define n1 web --live-safe --memory 96 --agent
UUID=$(on n1 virsh -q domuuid web)
protect n1 web
on n1 crm_resource -r quickmigd -p metrics -v "$METRICS"
cluster_idle
[[ $(vm_node web) == n1 ]] || move_away web
lab_wait_until 90 on n1 virsh qemu-agent-command web '{"execute":"guest-ping"}' || die "no agent"
vm_remember web
refusals
reports
damaged_backup
killed_backup
plain_increments
start_comes_first
right_to_copy
original_is_gone
stays_thin
say "ok"
