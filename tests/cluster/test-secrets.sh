#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# timeout: 540
#
# A VM whose LUNs want CHAP and whose saved state is encrypted: moved quick and
# live, stopped and started.  No secret shows in any process's arguments or
# environment, in a log, below /run, in the CIB or on the storage, at any time;
# a node without the secret, or with another one, neither saves nor restores,
# and the VM stays what it is.  The secret counts wherever Pacemaker takes it
# from, whatever a message between nodes says.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
CHAP=joe:chap-$(od -An -N8 -tx1 /dev/urandom | tr -d ' \n')
KEY=key-$(od -An -N24 -tx1 /dev/urandom | tr -d ' \n')
OTHER=other-$(od -An -N24 -tx1 /dev/urandom | tr -d ' \n')
CANARY=canary-$(od -An -N8 -tx1 /dev/urandom | tr -d ' \n')
SECRET=5ca1ab1e-0000-4000-8000-00000000beef

# Never in an argument: printf is the shell's own.
set_secret() { # NODE VALUE
    on "$1" virsh -q secret-define /dev/stdin >/dev/null <<XML
<secret ephemeral='no' private='no'><uuid>$SECRET</uuid></secret>
XML
    printf %s "$2" | on "$1" virsh -q secret-set-value "$SECRET" \
        --file /dev/stdin --plain >/dev/null
}

logs() {
    cat "$QM_LAB_DIR"/nodes/*/log/quickmig/quickmig.log
}

# The cipher of the vault's image is 1 with image_secret; see quickmig-vault(5).
lacks_secret() {
    [[ $(od -An -tu4 -j $((4 * 1048576 + 104)) -N4 \
        "$(lab lun path vm1-vault)") -ne 1 ]]
}

watch_begin() {
    local line
    (umask 077 && printf '%s\n' "$CANARY" "${CHAP#*:}" "$KEY" "$OTHER" \
        "$(printf %s "${CHAP#*:}" | base64)" "$(printf %s "$KEY" | base64 -w0)" \
        >"$QM_LAB_DIR/needles")
    "$QM_SRC/tests/lab/secret-watch" "$QM_LAB_DIR/needles" \
        >"$QM_LAB_DIR/seen" &
    WATCH=$!
    # It does see what is there.
    CANARY=$CANARY sleep 30 &
    line="1 environ $!"
    lab_wait_until 10 grep -q "^$line" "$QM_LAB_DIR/seen" || die "blind watch"
    kill $!
}

# The lab's own files are below /dev/shm, where TMPDIR says so.
search_files() { # NODE
    on "$1" grep -rlaF -D skip -f "$QM_LAB_DIR/secrets" \
        --exclude-dir="${QM_LAB_DIR##*/}" /run /var/log /var/lib/pacemaker \
        /var/lib/libvirt /dev/shm >>"$QM_LAB_DIR/found" 2>"$QM_LAB_DIR/errors"
}

watch_end() {
    local n path cib
    kill -TERM "$WATCH"
    wait "$WATCH" || true
    say "watched: $(grep rounds "$QM_LAB_DIR/seen")"
    echo "shown: secrets: processes looked at in $(sed -n 's/^rounds //p' \
        "$QM_LAB_DIR/seen") rounds during moves with CHAP and encryption"
    is_false grep -v -e ^1 -e rounds "$QM_LAB_DIR/seen" || die "a secret was seen"
    sed 1d "$QM_LAB_DIR/needles" >"$QM_LAB_DIR/secrets"
    for n in $NODES; do
        on "$n" install -m 600 "$QM_LAB_DIR/secrets" /run/planted
        : >"$QM_LAB_DIR/found"
        # A file that vanishes during the search is an error: try again.
        lab_wait_until 10 search_files "$n" || die "$(<"$QM_LAB_DIR/errors")"
        [[ $(sort -u "$QM_LAB_DIR/found") == /run/planted ]] ||
            die "secrets on $n, expected in /run/planted only:" \
                "$(<"$QM_LAB_DIR/found")"
        on "$n" rm /run/planted
    done
    for path in "$QM_LAB_DIR"/luns/*.img; do
        is_false grep -qaF -f "$QM_LAB_DIR/secrets" "$path" || die "it is on $path"
    done
    cib=$(on n1 cibadmin --query) || die "cibadmin"
    is_false grep -F -f "$QM_LAB_DIR/secrets" <<<"$cib" || die "CIB"
}

move_both_ways() {
    say "quick, without the secret"
    vm_remember vm1
    vm_move vm1 n1
    vm_same_boot vm1
    lacks_secret || die "the test would prove nothing"
    say "quick, encrypted"
    on n1 crm_resource -r vm1 --set-parameter image_secret -v "$SECRET" \
        >/dev/null || die "set image_secret"
    cluster_idle
    vm_same_boot vm1 # reloaded, not restarted
    vm_move vm1 n2
    vm_same_boot vm1
    is_false lacks_secret || die "saved without image_secret"
    on n1 crm_resource -r vm1 --set-parameter mode -v live >/dev/null
    cluster_idle
    with_all live_encrypted
}

live_encrypted() {
    say "live, encrypted"
    vm_move vm1 n1
    vm_move vm1 n2
    vm_same_boot vm1
    is_false lacks_secret || die "saved without image_secret"
    [[ $(logs | grep -c 'mode: live') -ge 1 ]] || die "not live"
    logs | grep 'resume: guest runs' | sed 's/^/  /'
}

# The secret is the group's; quickmigd copies ahead, as in any live move.
inherited() {
    say "copied ahead, encrypted with the secret of its group"
    on n1 crm configure group vms vm1 || die "group"
    on n1 crm_resource -r vms --set-parameter image_secret -v "$SECRET" \
        >/dev/null || die "set image_secret of the group"
    on n1 crm_resource -r vm1 --delete-parameter image_secret >/dev/null ||
        die "delete image_secret"
    cluster_idle
    vm_same_boot vm1
    on n1 quickmig move vm1 n1 || die "quickmig move"
    cluster_idle
    vm_same_boot vm1
    # Not through a pipe: who writes would be told that grep has seen enough.
    grep -q 'precopy: saved: .* bytes' \
        "$QM_LAB_DIR"/nodes/*/log/quickmig/quickmig.log || die "not copied ahead"
    is_false lacks_secret || die "saved without image_secret"
}

# A worker goes by the CIB, whatever else the message names.
messages_name_nothing() {
    local uuid
    uuid=$(vm_record vm1 uuid)
    is_refused on n3 quickmigd --receive >"$QM_LAB_DIR/out" 2>&1 <<JSON || die "received"
{"quickmig":1,"kind":"offer","uuid":"$uuid","side":"source","phase":"prepare",
 "resource":"vm1","image_id":7,"source":1,"target":3,"timeout_ms":20000,
 "vault":"/srv/bait","hypervisor":"test:///bait"}
JSON
    logs | grep 'receive of' | tail -n 1
    is_false grep bait "$QM_LAB_DIR"/nodes/*/log/quickmig/quickmig.log ||
        die "it went by the message"
}

# The target cannot read it: this is found before the guest is paused, so that
# nothing is saved.
refused() { # WHOSE-LOG WORDS
    local log=$QM_LAB_DIR/nodes/$1/log/quickmig/quickmig.log image
    image=$(vm_record vm1 image_id)
    vm_remember vm1
    on n1 crm_resource --move -r vm1 -N n3 >/dev/null 2>&1 || die "--move"
    lab_wait_until 60 grep -q "$2" "$log" || die "not refused"
    cluster_idle
    on n1 crm_resource --clear -r vm1 >/dev/null 2>&1 || true
    cluster_idle
    vm_same_boot vm1
    [[ $(vm_node vm1) == n1 ]] || die "it is on $(vm_node vm1)"
    [[ $(vm_record vm1 image_id) == "$image" ]] || die "it was saved"
}

refresh_n3() {
    on n1 crm_resource --refresh -r vm1 -N n3 --force >/dev/null || die "refresh"
    cluster_idle
}

another_secret() { # WHOSE-LOG WORDS [PREPARE]
    say "to one with another secret"
    set_secret n3 "$OTHER"
    "${3:-true}"
    refused "$1" "$2"
    on n3 virsh -q secret-undefine "$SECRET" >/dev/null || die "undefine"
}

refused_by_target() {
    say "to a node without the secret"
    refused n3 'image_secret: secret'
    with_all another_secret n3 'has another value here than on n1'
    wants_all "a node without the secret and without quickmigd" || return 0
    say "the same, without quickmigd there: what its last probe found counts"
    on n3 pkill -x quickmigd
    lab_wait_until 20 eval '! daemon_runs n3' || die "quickmigd runs"
    refresh_n3
    refused n1 'image_secret is missing on n3'
    with_all another_secret n1 'image_secret has another value on n3' refresh_n3
}

doctor_knows() {
    local found='.findings | any(.check == "image-secrets")'
    on n1 quickmig doctor --json >"$QM_LAB_DIR/out" 2>/dev/null || true
    jq -e "$found | not" "$QM_LAB_DIR/out" >/dev/null || die "$(cat "$QM_LAB_DIR/out")"
    on n3 quickmig doctor --json >"$QM_LAB_DIR/out" 2>/dev/null || true
    jq -e "$found" "$QM_LAB_DIR/out" >/dev/null || die "$(cat "$QM_LAB_DIR/out")"
}

# By hand, as Pacemaker would: the VM stays saved.
start_fails() { # NODE WORDS [VAR=VALUE]
    local code=0
    agent "$1" vm1 start "${@:3}" 2>"$QM_LAB_DIR/out" || code=$?
    [[ $code -eq 1 ]] || die "start on $1: exit code $code instead of 1"
    grep -q "$2" "$QM_LAB_DIR/out" || die "not told: $(cat "$QM_LAB_DIR/out")"
    [[ $(vm_record vm1 state) == SAVED ]] || die "$(vm_record vm1 state)"
    say "  $(grep -o 'ocf-exit-reason:.*' "$QM_LAB_DIR/out" | cut -c17-)"
}

wrong_secrets() {
    say "saved; starts with a wrong secret, or none"
    vm_remember vm1
    on n1 crm resource stop vm1 || die "stop"
    cluster_idle
    [[ $(vm_record vm1 state) == SAVED ]] || die "not saved"
    set_secret n1 "$OTHER"
    start_fails n1 'encrypted with another secret' \
        OCF_RESKEY_image_secret=$SECRET
    start_fails n3 'image_secret: secret' OCF_RESKEY_image_secret=$SECRET
    start_fails n1 'no image_secret'
    set_secret n1 tooshort
    start_fails n1 'needs 32 at least' OCF_RESKEY_image_secret=$SECRET
    set_secret n1 "$KEY"
    on n1 crm resource start vm1 || die "start"
    cluster_idle
    vm_same_boot vm1
    [[ $(vm_copies vm1) == 1 ]] || die "$(vm_copies vm1) copies"
}

# Pacemaker stops an orphan without telling its parameters.
deleted_while_running() {
    say "the resource is deleted while it runs"
    # crmsh 5 asks systemd whether Pacemaker runs, before it deletes such.
    on n1 cibadmin --delete --xml-text '<group id="vms"/>' || die "delete"
    cluster_idle
    lab_wait_until 60 vm_is_gone vm1 || die "it still runs"
    [[ $(on n1 quickmig status --json --vault "${VM_VAULT[vm1]}" |
        jq -r '.vms[0].state') == SAVED ]] || die "not saved"
    is_false lacks_secret || die "saved without image_secret"
    grep -q 'stop: saved' "$QM_LAB_DIR"/nodes/*/log/quickmig/quickmig.log ||
        die "no commit"
}

cluster_up 3
for node in $NODES; do
    on "$node" quickmigd
done
set_secret n1 "$KEY"
set_secret n2 "$KEY"
VAULT_SIZE=512M vm_create vm1 lun mode=quick -- --ip 10.77.0.101 --live-safe \
    --memory 128 --fill 32
vm_start vm1
[[ $(vm_node vm1) == n2 ]] || vm_move vm1 n2
watch_begin
move_both_ways
inherited
messages_name_nothing
doctor_knows
refused_by_target
wrong_secrets
deleted_while_running
watch_end
say "ok"
