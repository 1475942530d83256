#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# shares: a cluster of three nodes
# timeout: 500
#
# A lost vault is rebuilt from a node's copy of the definition.  A running guest
# is not touched, and its gates can still reserve their disks.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

COPIES=/var/lib/quickmig/definitions

fails() { # CODE PATTERN NODE ARGUMENT...
    local out code=0
    out=$(on "$3" quickmig "${@:4}" 2>&1) || code=$?
    [[ $code == "$1" && $out =~ $2 ]] || die "${*:4}: exit code $code: $out"
}

set_title() { # NODE VM TITLE
    sed "s|</name>|&<title>$3</title>|" "$QM_LAB_DIR/$2.xml" |
        on "$1" quickmig vault edit "$2" --xml -
}

rebuilt() { # NODE VM STATE TITLE [OPTION...]
    local out
    out=$(on "$1" quickmig vault rebuild "$2" --json "${@:5}") || die "rebuild: $out"
    [[ $(jq .changed <<<"$out") == true ]] || die "rebuild: $out"
    out=$(on n3 quickmig vault show "$2" --json)
    jq -e --arg state "$3" --arg title "$4" \
        '.state == $state and (.xml | contains($title))' <<<"$out" >/dev/null ||
        die "the rebuilt vault: $out"
}

start_on_n1() { # VM KIND
    vm_create "$1" "$2"
    on n1 crm_resource --move -r "$1" -N n1
    vm_start "$1"
    vm_remember "$1"
}

monitored() { # VM
    agent n1 "$1" monitor OCF_RESKEY_CRM_meta_interval=10000 || die "monitor of $1"
}

overwrite_vault() { # SOURCE
    dd if="$1" of="$(lab lun path db-vault)" bs=1M count=16 conv=notrunc status=none
}

# The editor runs while the operation is in progress.
edit_is_listed() { # NODE VM
    local out
    out=$(on "$1" env VISUAL='quickmig jobs --json; :' quickmig vault edit "$2" --json)
    jq -se --arg vm "$2" '.[0].operations | map([.operation, .subject]) ==
        [["vault edit", $vm]]' <<<"$out" >/dev/null || die "jobs: $out"
    out=$(on "$1" quickmig jobs --json)
    [[ $(jq -c .operations <<<"$out") == '[]' ]] || die "jobs afterwards: $out"
}

lost_vault_refuses() { # VM NODE: the VM runs on n1
    local before
    say "--- stop and drain refuse, and change nothing"
    before=$(on n1 cibadmin --query --scope configuration)
    fails 4 "quickmig vault rebuild $1" "$2" stop "$1"
    fails 4 "quickmig vault rebuild $1" "$2" drain n1 --yes
    [[ $(on n1 cibadmin --query --scope configuration) == "$before" ]] ||
        die "the configuration was changed"
    [[ $(on n1 virsh -q domstate "$1") == running ]] || die "the guest was stopped"
}

deleted_directory() {
    local generation
    say "--- the directory is deleted under a running guest"
    start_on_n1 web dir
    set_title n1 web first-edit
    edit_is_listed n1 web
    generation=$(vm_record web generation)
    [[ $(on n1 find "$COPIES" -perm /077) == '' ]] || die "others can read the copies"
    rm -r "$QM_LAB_DIR/shared/web"
    monitored web
    fails 1 'vault rebuild web' n2 status web
    lost_vault_refuses web n1
    mkdir "$QM_LAB_DIR/shared/web"
    lost_vault_refuses web n2
    fails 4 'vault rebuild web' n2 vault create "$SHARED/web/" --force \
        --xml "$QM_LAB_DIR/web.xml"
    rmdir "$QM_LAB_DIR/shared/web"
    fails 4 'active on n1' n2 vault rebuild web --force
    rebuilt n1 web RUNNING first-edit
    [[ $(vm_record web generation) == "$generation" ]] || die "another generation"
    monitored web
    [[ $(on n1 quickmig vault rebuild web) == *intact* ]] || die "rebuilt twice"
    vm_move web n2
    vm_same_boot web

    say "--- and that of a saved VM"
    on n1 quickmig stop web
    rm -r "$QM_LAB_DIR/shared/web"
    fails 4 'n1 has a newer definition' n3 vault rebuild web
    rebuilt n2 web OFF first-edit
    (($(vm_record web generation) > generation + 1)) || die "a generation is reused"
    on n1 quickmig start web
    vm_other_boot web
    on n1 quickmig poweroff web
}

lost_lun() {
    say "--- a LUN is rolled back"
    start_on_n1 db lun
    head -c 16M "$(lab lun path db-vault)" >"$QM_LAB_DIR/old-vault"
    set_title n1 db first-edit
    overwrite_vault "$QM_LAB_DIR/old-vault"
    on n1 quickmig vault rebuild db # unless a monitor has just repaired it
    [[ $(on n1 quickmig vault show db --xml) == *first-edit* ]] || die "old XML"
    monitored db

    say "--- overwritten"
    overwrite_vault /dev/urandom
    fails 4 'not a vault' n1 vault rebuild db
    rebuilt n1 db RUNNING first-edit --force

    say "--- replaced, on a node without a copy"
    lab lun delete db-vault
    lab lun create db-vault 512M
    lost_vault_refuses db n2
    on n1 rm -r "$COPIES"
    fails 3 'no copy' n1 vault rebuild db
    fails 4 UUID n1 vault rebuild db --xml "$QM_LAB_DIR/web.xml"
    sed s/db-disk/web-disk/ "$QM_LAB_DIR/db.xml" |
        fails 4 'another LUN' n1 vault rebuild db --xml -
    rebuilt n1 db RUNNING db-disk --xml "$QM_LAB_DIR/db.xml"

    say "--- the gate reserves its disk again with the rebuilt record"
    lab target restart
    lab_wait_until 60 has_written $(($(guest_synced db) + 5)) || die "no writes"
    vm_same_boot db
}

has_written() { # BLOCKS
    (($(guest_synced db) >= $1))
}

old_snapshot() {
    say "--- rolled back to an earlier generation, with saved memory"
    on n1 quickmig stop db
    head -c 16M "$(lab lun path db-vault)" >"$QM_LAB_DIR/old-vault"
    on n1 quickmig start db
    set_title n1 db later-edit
    overwrite_vault "$QM_LAB_DIR/old-vault"
    monitored db
    on n1 quickmig vault rebuild db
    [[ $(vm_record db state) == RUNNING ]] || die "db is $(vm_record db state)"
    [[ $(on n1 quickmig vault show db --xml) == *later-edit* ]] || die "old XML"
    on n1 quickmig stop db
    on n1 quickmig start db
    vm_same_boot db
}

firmware() {
    say "--- a paused guest with UEFI variables"
    vm_create uefi file -- --nvram /var/lib/libvirt/qemu/nvram/uefi_VARS.fd
    on n1 crm_resource --move -r uefi -N n1
    vm_start uefi
    on n1 virsh -q suspend uefi
    rm -r "$QM_LAB_DIR/shared/uefi"
    monitored uefi
    rebuilt n1 uefi RUNNING uefi_VARS
    [[ -s $QM_LAB_DIR/shared/uefi/nvram.0 ]] || die "the variables were not stored"
    [[ $(on n1 virsh -q domstate uefi) == paused ]] || die "the guest was touched"

    say "--- powered off without its vault, and rebuilt at another address"
    rm -r "$QM_LAB_DIR/shared/uefi"
    on n2 quickmig poweroff uefi --timeout "$(patient 30)"
    on n1 crm_resource -r uefi -p vault -v "$SHARED/elsewhere"
    rebuilt n1 uefi OFF uefi_VARS
}

lost_with_node() {
    say "--- the vault and the guest's node are lost together"
    node_daemons_up
    set_title n1 db second-edit
    lab_wait_until 10 on n2 grep -rq second-edit "$COPIES" || die "n2 missed the edit"
    on n1 crm_resource --clear -r db
    overwrite_vault /dev/zero
    lab kill n1
    wait_for_cluster 120 _vm_is_on db '' || die "db is still active"
    cluster_idle
    rebuilt n2 db OFF second-edit
    on n2 quickmig start db
    vm_other_boot db
}

cluster_up 3
deleted_directory
with_all lost_lun
with_all old_snapshot
with_all firmware
with_all lost_with_node
say ok
