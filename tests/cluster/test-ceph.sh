#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 1200
#
# A VM whose disk is an RBD image and whose vault is in a Ceph pool: the commands
# of the guide, a migration, and a takeover from a guest that keeps writing.
# With --all: frozen nodes, a lagging OSD, no monitor, a wrong key, a snapshot
# rollback, and clients that quickmig did not start.
#
# Arguments: the steps to run after the first one.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/tools.sh
. "$(dirname "$0")/tools.sh"
# shellcheck source=tests/cluster/pools.sh
. "$(dirname "$0")/pools.sh"
# shellcheck source=tests/cluster/ceph.sh
. "$(dirname "$0")/ceph.sh"
# shellcheck source=tests/cluster/direct.sh
. "$(dirname "$0")/direct.sh"

has_no_image() {
    local objects
    objects=$(rados -p vaults -N quickmig ls) && [[ $objects != *image.* ]]
}

has_one_client() { # IMAGE
    [[ $(rbd_clients "$1" | wc -l) == 1 ]]
}

fenced_disks() { # NUMBER
    [[ $(vm_record web fenced_rbd_disks) == "$1" ]]
}

writes() {
    local synced
    synced=$(guest_synced web)
    lab_wait_until 60 eval "[[ \$(guest_synced web) -gt $((synced + 3)) ]]" ||
        die "the guest does not write"
}

protect_it() {
    local GUIDE_SED="s/mon1,mon2,mon3/$CEPH_MON/; s|^ceph |ceph -c $CEPH/ceph.conf |"
    guide n1 ceph "ceph osd pool create"
    guide n1 ceph "ceph auth get-or-create-key"
    ceph_secret quickmig "$(<"$QM_LAB_DIR/quickmig.key")"
    rbd_vm n1 web --memory 96 --fill 8 --live-safe --port
    vm_remember web
    guide_shows n1 ceph "quickmig pool add"
    guide_shows n1 ceph "quickmig protect"
    [[ $(on n1 virsh dumpxml web) == *"cache='none' error_policy='stop'"* ]] ||
        die "errors do not pause it"
    guide n1 ceph "quickmig status"
    says "vda rbd "
    is_false grep UNFENCED <<<"$OUT" || die "$OUT"
}

# test-data-storages.sh compares the data.
backups() {
    ends n1 0 quickmig snapshot create web first --description='-a <b>'
    ends n1 0 quickmig backup web "$SHARED/backups"
    ends n1 0 quickmig backup web "$SHARED/backups"
    says "incremental backup"
    ends n2 0 quickmig snapshot list web
    says "^first .* storage .* -a <b>"
    ends n1 0 quickmig snapshot delete web first
    ends n1 0 quickmig backup --forget web
    [[ $(rbd snap ls vms/web --format json) == '[]' ]] || die "snapshots are left"
    vm_same_boot web
}

# The source confirms its exit, so nothing is blocklisted.
migrate() { # [OPTION...]
    local before
    before=$(blocklist)
    vm_remember web
    ends n1 0 quickmig move web "$(other_node web)" "$@"
    say "$OUT"
    cluster_idle
    vm_same_boot web
    has_one_client web || die "clients: $(rbd_clients web)"
    [[ $(blocklist) == "$before" ]] || die "a migration has blocklisted"
    lab_wait_until 30 has_no_image || die "the image was not deleted"
}

direct() {
    direct_up
    on n1 crm_resource -r web -p migration_uri -v "$MIGRATION_URI"
    cluster_idle
    migrate --mode direct
    ends n1 0 quickmig history web
    says "direct migration"
    on n1 crm_resource -r web -d migration_uri
    cluster_idle
}

has_watchers() { # NUMBER
    [[ $(rbd status vms/web | grep -c watcher=) == "$1" ]]
}

# The same QEMU leaves the image's list and enters it again, but not while it could
# be mistaken for another client on its host.
in_place() {
    local here client
    here=$(vm_node web) client=$(rbd_clients web)
    vm_remember web
    ends "$here" 0 quickmig unprotect web
    [[ -z $(rbd_clients web) ]] || die "clients: $(rbd_clients web)"
    exec 4> >(on "$here" env CEPH_CONF="$CEPH/ceph.conf" rbd watch vms/web)
    lab_wait_until 30 has_watchers 2 || die "there is no second client"
    ends "$here" 4 quickmig protect web
    says "keeps running as before.*which of the image's 2 clients"
    echo >&4
    exec 4>&-
    lab_wait_until 60 has_watchers 1 || die "the second client stays"
    ends "$here" 0 quickmig protect web
    [[ $(rbd_clients web) == "$client" ]] || die "clients: $(rbd_clients web)"
    vm_same_boot web
}

# Sets OLD and CLIENT.  Afterwards the old guest's QEMU still exists.
take_over_from() { # COMMAND...: isolates OLD
    OLD=$(vm_node web) CLIENT=$(rbd_clients web)
    vm_remember web
    lab fencing lie
    "$@"
    guest_wait_boot web "${VM_BOOT[web]}" 120 || die "web was not booted elsewhere"
    blocklist | grep -qxF "$CLIENT" || die "$CLIENT is not blocklisted"
}

has_no_qemu() { # NODE
    is_false on "$1" pgrep qemu-system
}

# Both guests print to one console log.
new_guest_has_written() {
    grep -av "boot=${VM_BOOT[web]}" "$QM_LAB_DIR/console/web.log" |
        sed -nE 's/^TICK boot=([-0-9a-f]{36}) .* disk=([0-9]+).*/\1 \2/p' | uniq |
        awk '$1 != boot { boot = $1; n = 0 } { n++ } END { exit n < 20 }'
}

old_node_returns() {
    lab_wait_until 60 new_guest_has_written || die "the new guest does not write"
    on "$OLD" pkill -CONT '^quickmigd'
    lab_wait_until 40 has_no_qemu "$OLD" || die "the old guest was not killed"
    grep "QEMU killed" "$(log_of "$OLD")" || say "its Pacemaker has stopped it"
    lab kill "$OLD"
    lab fencing honest
    writes
    vm_disk_ok web "${VM_SEQ[web]}"
    [[ $(vm_copies web) == 1 ]] || die "$(vm_copies web) copies"
}

rejoin() {
    lab heal "$OLD"
    lab start "$OLD"
    cluster_idle
}

# The fenced client's node has rebooted.
unblock() {
    local fix address
    fix=$(fix_of n1 rbd-disks long-lived)
    [[ -n $fix ]] || die "doctor does not mention the blocklist"
    for address in $(blocklist); do
        on sw env CEPH_CONF="$CEPH/ceph.conf" sh -ec "${fix/ADDRESS/$address}"
    done
    eventually "the finding stays after: $fix" is_false has_fix n1 rbd-disks long-lived
}

# Without Pacemaker and quickmigd, only the blocklist stops the guest's writes.
isolate() {
    on "$OLD" pkill -STOP '^pacemaker|^quickmigd'
    lab cut "$OLD" cluster
}

false_fencing() {
    take_over_from isolate
    old_node_returns
    say "false fencing: no late write, and the old guest was killed"
}

freeze() {
    lab cut "$OLD" cluster
    lab freeze "$OLD"
}

frozen() {
    local since=$SECONDS
    take_over_from freeze
    lab thaw "$OLD"
    old_node_returns
    say "a node that was frozen for $((SECONDS - since)) s at most wrote nothing"
}

# Its watch has expired by the time of the takeover.
stall() {
    on "$OLD" pkill -STOP '^pacemaker-execd|qemu-system'
    lab_wait_until 60 has_no_watcher || die "its watch does not expire"
    freeze
}

frozen_long() {
    take_over_from stall
    lab thaw "$OLD"
    on "$OLD" pkill -CONT qemu-system || :
    old_node_returns
    say "a QEMU without a watch wrote nothing"
}

has_no_watcher() {
    [[ $(rbd status vms/web) == *"Watchers: none"* ]]
}

# The OSD with the guest's disk log has its writes queued, and an old OSD map.
lagging_osd() {
    local osd fenced
    osd=osd$(ceph osd map vms "rbd_data.$(_rbd_id web).0000000000000000" -f json |
        jq .acting_primary)
    OLD=$(vm_node web) CLIENT=$(rbd_clients web)
    fenced=$(fence_count "$OLD")
    vm_remember web
    lab fencing lie
    ceph_signal "$osd" STOP
    isolate
    lab_wait_until 60 eval "[[ \$(fence_count $OLD) -gt $fenced ]]"
    lab_wait_until 15 eval "blocklist | grep -qxF $CLIENT" ||
        say "the takeover waits for that OSD"
    ceph_signal "$osd" CONT
    guest_wait_boot web "${VM_BOOT[web]}" 120 || die "web was not booted elsewhere"
    old_node_returns
    say "a lagging OSD let no late write through"
}

no_monitor() {
    local here
    here=$(vm_node web)
    vm_remember web
    ceph_signal mon STOP
    lab_wait_until 90 grep -q 'timed out; the VM keeps running' "$(log_of "$here")" ||
        die "no monitor has noticed"
    ends n1 1 quickmig pool list --timeout 2
    writes
    ceph_signal mon CONT
    cluster_idle
    vm_same_boot web
    say "the guest ran on without a monitor"
}

wrong_key() {
    local here other generation
    here=$(vm_node web) other=$(other_node web)
    vm_remember web
    NODES=$other ceph_secret quickmig "$(ceph-authtool --gen-print-key)"
    ends "$here" 4 quickmig pool add vaults "ceph://quickmig@$CEPH_MON/vaults"
    says "$other cannot use .* check the user's key"
    generation=$(NODES=$here vm_record web generation)
    ends "$here" 4 quickmig move web "$other"
    says "check the user's key"
    [[ $(NODES=$here vm_record web generation) == "$generation" ]] ||
        die "the guest was saved and restored"
    NODES=$other ceph_secret quickmig "$(<"$QM_LAB_DIR/quickmig.key")"
    cluster_idle
    vm_same_boot web
    say "a wrong key refused the migration, and the guest ran on"
}

rollback() {
    on n1 quickmig set web stop_action=save
    vm_remember web
    rbd snap create vms/web@before --no-progress
    writes
    on n1 quickmig stop web
    rbd snap create vms/web@backup --no-progress
    on n1 quickmig start web
    vm_same_boot web
    writes
    on n1 quickmig stop web
    rbd snap rollback vms/web@backup --no-progress
    ends n1 0 quickmig start web
    says "disk vda changed after the memory was saved"
    guest_wait_boot web "${VM_BOOT[web]}" 90 || die "old memory was resumed"
    say "a snapshot of the saved VM changed nothing; after a rollback it was booted"
}

# As if an earlier release had started it; then it gets another disk.
unrecorded() {
    local here
    here=$(vm_node web)
    vm_remember web
    on n1 crm_resource -r web --meta -p maintenance -v true
    cluster_idle
    rados -p vms rmxattr "rbd_header.$(_rbd_id web)" quickmig.clients
    on "$here" sh -c 'rm /run/quickmig/vm/*/rbd'
    ends n1 0 quickmig status --wide
    says "vda rbd UNFENCED"
    ends n1 5 quickmig doctor
    says "only fencing protects its RBD disk vda"
    says "ceph osd blocklist rm"
    on n1 crm_resource -r web --meta -d maintenance
    lab_wait_until 40 fenced_disks 1 || die "its client was not recorded"
    rbd create vms/data --size 8M
    rbd_disk data vdb >"$CEPH/data.xml"
    on "$here" virsh -q attach-device web "$CEPH/data.xml" --live
    lab_wait_until 60 fenced_disks 2 || die "the new disk was not recorded"
    vm_same_boot web
    say "a running guest and a hot-plugged disk were recorded"
}

# Each migration runs in a forked process, after the libraries were loaded.
drain() {
    local here
    here=$(vm_node web)
    vm_remember web
    ends "$here" 0 quickmig drain "$here" --yes
    ends "$here" 0 quickmig undrain "$here" --stay
    vm_same_boot web
}

vault_moves() {
    vm_remember web
    ends n1 0 quickmig pool add files "$SHARED/vaults"
    ends "$(vm_node web)" 0 quickmig vault move web --pool files
    [[ -z $(rados -p vaults -N quickmig ls) ]] || die "objects are left"
    ends "$(vm_node web)" 0 quickmig vault move web
    [[ $(vault_of web) == ceph://* ]] || die "vault: $(vault_of web)"
    vm_same_boot web
}

# Only a ceph-mgr notices that a quota is reached.
full_pool() {
    local here
    here=$(vm_node web)
    vm_remember web
    ceph auth get-or-create mgr.a mon 'allow profile mgr' osd 'allow *' >>"$CEPH/keyring"
    _ceph_daemon ceph-mgr -i a
    ceph osd pool set-quota vaults max_objects 1
    lab_wait_until 120 eval "ceph osd pool ls detail | grep -q 'vaults.*full'" ||
        die "the pool does not become full"
    ends n1 0 quickmig pool list --json
    jq -e '.pools[0].free > 0' <<<"$OUT" >/dev/null || die "$OUT"
    is_refused on n1 quickmig move web "$(other_node web)" || die "it has moved"
    cluster_idle
    ends n1 0 quickmig history web
    says "quota exceeded"
    [[ $(vm_node web) == "$here" ]] || die "web is not on $here"
    vm_same_boot web
    ceph osd pool set-quota vaults max_objects 0
    say "a full pool kept the guest running"
}

# QEMU is killed, and so is the agent that boots it again.  Each QEMU that may
# have written is blocklisted, wherever the VM ends up.
crash_points() {
    local point client node=n1
    on n1 cibadmin -C -o constraints \
        -X "<rsc_location id='prefer' rsc='web' node='$node' score='100000'/>"
    cluster_idle
    while read -r _ _ _ point _ <&3; do
        client=$(rbd_clients web)
        vm_remember web
        [[ $(vm_node web) == "$node" ]] || die "web is not on $node"
        on "$node" sh -c "echo $point VirtualMachine process >/run/quickmig/crash"
        on "$node" pkill -KILL qemu-system
        guest_wait_boot web "${VM_BOOT[web]}" 120 || die "not booted after $point"
        tail -n 1 "$QM_LAB_DIR/nodes/$node/log/quickmig/crash.log" | grep "$point" ||
            die "$point was not reached"
        on n1 crm_resource --cleanup
        cluster_idle
        vm_other_boot web
        blocklist | grep -xF "$client" || die "$client is not blocklisted"
        has_one_client web || die "clients: $(rbd_clients web)"
    done 3< <(grep '^ceph' "$QM_SRC/tests/crash/points")
}

step() {
    say "--- $*"
    "$@"
}

[[ ${1:-} != crash_points ]] || use_crash_points
cluster_up 3
if [[ ${QM_ALL:-no} == yes ]]; then ceph_up 3; else ceph_up 1; fi
protect_it
if [[ $# -gt 0 ]]; then
    for name; do step "$name"; done
else
    step backups
    step migrate
    with_all step in_place
    step false_fencing
    for name in rejoin unblock direct unrecorded frozen rejoin frozen_long \
        rejoin lagging_osd rejoin no_monitor wrong_key rollback drain \
        vault_moves full_pool; do
        with_all step "$name"
    done
fi
say "ok"
