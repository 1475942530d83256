#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 900
#
# Vault pools in a shared directory: the commands of the tutorial and of the
# guides, what pool add refuses, thin images, a full pool, vault move, and the
# loss of the CIB.  No guest is rebooted by any of it.
set -euo pipefail
# For a small file system that all nodes share.
[[ -n ${QM_OWN_MOUNTS:-} ]] || QM_OWN_MOUNTS=yes exec unshare --mount "$0" "$@"
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/pools.sh
. "$(dirname "$0")/pools.sh"

POOL=$SHARED/vaults
SMALL=/mnt

has_no_image() { # VM
    [[ -z $(on n1 find "$(vault_of "$1")" -name 'image.*') ]]
}

no_pools() {
    ends n1 0 quickmig pool list --json
    jq -e '.pools == []' <<<"$OUT" >/dev/null || die "$OUT"
}

refusals() {
    local node
    ends n1 2 quickmig protect web
    says "quickmig pool add"
    ends n1 2 quickmig pool add 'a b' "$POOL"
    ends n1 2 quickmig pool add lun iscsi://10.78.0.254/iqn.2026-01.org.example:x/1
    ends n1 3 quickmig pool add typo "$SHARED/missing/vaults"
    for node in $NODES; do on "$node" mkdir /var/lib/vaults; done
    ends n1 4 quickmig pool add local /var/lib/vaults
    says "cannot use the test vault that n1 has created there: vault /var/lib/vaults"
    # Each node's bindfs keeps its locks to itself, as NFS does with nolock.
    for node in $NODES; do
        on "$node" mkdir /run/nolock
        on "$node" bindfs "$SHARED" /run/nolock
    done
    ends n1 4 quickmig pool add nolock /run/nolock/weak
    says "could both lock the same file"
    for node in $NODES; do on "$node" umount /run/nolock; done
    no_pools
    say "local storage, and storage without locks, are refused"
}

node_in_standby() {
    on n1 crm_standby -N n2 -v on
    cluster_idle
    ends n1 4 quickmig pool add vms "$POOL"
    says "on n2: it is in standby"
    ends n1 0 quickmig pool add vms "$POOL" --force --json
    jq -e '.skipped == ["n2"] and .checked == ["n1"] and (.added | not)' \
        <<<"$OUT" >/dev/null || die "$OUT"
    on n1 crm_standby -N n2 -v off
    cluster_idle
    ends n1 4 quickmig pool add other "$POOL"
    ends n1 4 quickmig pool add vms "$SHARED/other"
}

tutorial() {
    vm_remember web
    guide_shows n1 tutorial "quickmig pool add"
    guide_shows n1 tutorial "quickmig protect"
    [[ $(vault_of web) == "$POOL"/web-* ]] || die "vault: $(vault_of web)"
    [[ $(on n1 virsh dumpxml web) == *"error_policy='stop'"* ]] || die "errors do not pause it"
    guide n1 tutorial "quickmig move"
    guide n1 tutorial "quickmig doctor"
    [[ $(vm_node web) == n2 ]] || die "web has not moved"
    vm_same_boot web
    lab_wait_until 20 has_no_image web || die "the migration has left its image"
    guide n1 pools "quickmig pool list"
    says "^vms  *1 .* fits (.* fits ("
    ends n1 4 quickmig pool remove vms
    say "protected with two commands, and migrated"
}

saved_image_stays() {
    vm_remember web
    on n1 quickmig stop web
    on n1 crm_resource --refresh -r web
    cluster_idle
    is_false has_no_image web || die "the saved memory was deleted"
    ends n1 4 quickmig vault move web --vault "$SHARED"
    says "start it first"
    on n1 quickmig start web
    vm_same_boot web
    lab_wait_until 20 has_no_image web || die "the restore has left its image"
}

full_pool() {
    local here
    here=$(vm_node web)
    vm_remember web
    ends n1 0 quickmig pool add small "$SMALL"
    ends "$here" 0 quickmig vault move web --pool small
    [[ $(vault_of web) == "$SMALL"/web-* ]] || die "vault: $(vault_of web)"
    is_false compgen -G "$QM_LAB_DIR/shared/vaults/web-*" || die "old vault left"
    ends n1 0 quickmig capacity
    mount -o remount,size=8M "$SMALL"
    ends n1 5 quickmig capacity
    says "DOES NOT FIT"
    ends n1 6 quickmig doctor
    says "vault pool small has .* free; draining $here needs"
    is_refused on n1 quickmig move web "$(other_node web)" || die "it has moved"
    cluster_idle
    [[ $(vm_node web) == "$here" ]] || die "web is not on $here"
    guide "$here" pools "quickmig vault move"
    ends n1 0 quickmig pool remove small
    vm_same_boot web
    say "the vault moved there and back; a full pool kept the guest running"
}

# The pool fills up after its free space was checked, while the migration waits
# for the target's quickmigd.
full_during_save() {
    local here there filler daemon before line='migrate_to: mode: quick'
    here=$(vm_node web)
    there=$(other_node web)
    mount -o remount,size=200M "$SMALL"
    ends n1 0 quickmig pool add small "$SMALL"
    ends "$here" 0 quickmig vault move web --pool small
    vm_remember web
    before=$(log_count "$here" "$line")
    daemon=$(on "$there" pgrep -ox quickmigd)
    on "$there" kill -STOP "$daemon"
    (
        lab_wait_until 60 log_count_exceeds "$here" "$line" "$before"
        mount -o remount,size=30M "$SMALL"
        on "$there" kill -CONT "$daemon"
    ) &
    filler=$!
    is_refused on n1 quickmig move web "$there" --mode quick || die "it has moved"
    wait "$filler"
    cluster_idle
    ends n1 0 quickmig history web
    says "No space left"
    vm_same_boot web
    ends "$here" 0 quickmig vault move web --pool vms
    ends n1 0 quickmig pool remove small
    say "a save that ran out of space left the guest running"
}

# A guest on a LUN, one that is off, and one that cannot be protected.
protect_all() {
    plain_vm n1 db --disk-url "$(lab lun create db-disk 64M)" --memory 96 --fill 8
    vm_remember db
    # shellcheck disable=SC2046 # an option and its value
    lab vm-xml off $(vm_disk_create off file) >"$QM_LAB_DIR/off.xml"
    on n1 truncate -s 64M /var/lib/local.img
    lab vm-xml local --disk-file /var/lib/local.img >"$QM_LAB_DIR/local.xml"
    on n1 virsh -q define "$QM_LAB_DIR/off.xml"
    on n1 virsh -q define "$QM_LAB_DIR/local.xml"
    guide n1 pools "quickmig protect --all"
    says "^db was paused for [0-9]"
    says "^db is protected; it runs on n1"
    says "^off is protected; it is off"
    says "^local skipped: .*own file system"
    is_false grep web <<<"$OUT" || die "$OUT"
    vm_move db n2
    vm_same_boot db
    old_nexus_refused n1 db || die "n1 can still write to the LUN"
    ends n1 0 quickmig unprotect off
    ends n2 3 quickmig protect off
    say "protect --all; the LUN is reserved with a pooled vault"
}

# Pacemaker leaves the guests running, or saves them, as it is configured.
lose_cib() { # stop-orphan-resources
    local vm
    for vm in web db; do vm_remember "$vm"; done
    on n1 crm_attribute -n stop-orphan-resources -v "$1"
    on n1 cibadmin --delete-all --force --xpath '//constraints/*'
    on n1 cibadmin --delete-all --force --xpath "//resources/*[@id != 'fence_lab']"
    on n1 cibadmin --delete-all --force --xpath "//*[@id = 'quickmig-pools']"
    cluster_idle
    ends n1 4 quickmig pool recover
    guide n1 tutorial "quickmig pool add"
    ends n1 0 quickmig pool list --json
    jq -e --arg s "$2" '.pools[0].orphans | map({(.vm): .}) | add |
        .web.state == $s and .db.state == $s and .off.unprotected' \
        <<<"$OUT" >/dev/null || die "$OUT"
    guide n1 recovery "quickmig pool recover"
    says "^off skipped: it was returned to libvirt"
    cluster_idle
    for vm in web db; do vm_same_boot "$vm"; done
    on n1 crm_attribute -n stop-orphan-resources -D
    say "recovered from $2"
}

lun_guide() {
    local vault here
    here=$(vm_node db)
    vault=$(lab lun create db-vault 256M)
    ends "$here" 0 quickmig unprotect db
    GUIDE_SED="s,iscsi://[^ ]*,$vault,; s/web/db/; s/n1/$here/" \
        guide_shows "$here" iscsi "quickmig protect"
    vm_same_boot db
}

mount -t tmpfs -o size=600M,mode=700 tmpfs "$SMALL"
cluster_up 2
# shellcheck disable=SC2046 # an option and its value
plain_vm n1 web $(vm_disk_create web file) --memory 96 --fill 8
GUIDE_SED="s/n2, n3/n2/"
refusals
tutorial
with_all saved_image_stays
with_all full_pool
with_all full_during_save
with_all node_in_standby
with_all protect_all
with_all lose_cib true SAVED
with_all lose_cib false RUNNING
with_all lun_guide
say "ok"
