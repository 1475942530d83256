#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 400
#
# libvirt and Pacemaker change what they never promised.  A migration may get
# slower, but neither hangs nor reboots the guest, and doctor knows beforehand.
#
#   test-updates.sh [STEP...]
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

NO_OVERLAP='does not start QEMU before it has read'

has() { # PATTERN
    grep -E "$1" "$OUT" || die "no '$1' in: $(<"$OUT")"
}

# Prints "SEVERITY NODE: TEXT" for the result of one node's migration test.  What another node has
# published is as old as its last survey.
diagnose() { # NODE [OTHER_NODE]
    { on "$1" quickmig doctor --json || true; } |
        jq -r --arg node "${2:-$1}" '.findings[] |
            select(.check == "migration-test" and .subject == $node) |
            "\(.severity) \(.subject): \(.text)"' >"$OUT" || die "doctor has failed"
}

is_healthy() { # NODE
    diagnose "$1"
    [[ ! -s $OUT ]] || die "$(<"$OUT")"
    [[ $(on "$1" virsh -q list --all --name) != *quickmig-* ]] || die "a scratch domain is left"
}

# The destination's libvirt reads so many MiB before it starts QEMU.  "refuse": QEMU
# fails at a device's state.
buffer() { # NODE MIB|refuse
    local which=2 # libvirt opens the FIFO twice since 11.2
    printf '%s\n' 11.2 "$(on "$1" virsh --version)" | sort -CV || which=1
    on "$1" sh -c "echo ${2/refuse/-1} $which >/run/buffered-restore"
    lab libvirtd "$1" stop
    on "$1" env "LD_PRELOAD=$QM_BUILD/tests/cluster/.libs/buffered-restore.so" \
        libvirtd -d -p /run/libvirtd.pid
}

# The node's cibadmin rejects a patch that lacks PATTERN.
strict_cibadmin() { # NODE PATTERN
    on "$1" sh -c '[ -e /run/cibadmin ] || cp /usr/sbin/cibadmin /run/cibadmin'
    cat >"$QM_LAB_DIR/cibadmin" <<SCRIPT
#!/bin/bash
[[ \$1 == --patch ]] || exec /run/cibadmin "\$@"
patch=\$(cat)
[[ \$patch == *"$2"* ]] || { echo "CIB API call failed: Invalid argument" >&2; exit 70; }
exec /run/cibadmin "\$@" <<<"\$patch"
SCRIPT
    chmod 755 "$QM_LAB_DIR/cibadmin"
    on "$1" sh -c "mountpoint -q /usr/sbin/cibadmin ||
        mount --bind '$QM_LAB_DIR/cibadmin' /usr/sbin/cibadmin"
}

# Sets FROM and TO.
choose() {
    FROM=$(vm_node vm1)
    TO=$([[ $FROM == n1 ]] && echo n2 || echo n1)
}

move() {
    on "$FROM" quickmig move vm1 "$TO" --timeout 120 >"$OUT" 2>&1
}

arrives() {
    move || die "$(<"$OUT")"
    cluster_idle
    [[ $(vm_node vm1) == "$TO" ]] || die "vm1 is not on $TO"
    vm_same_boot vm1
}

set_policy() { # VALUE
    ask_cluster crm_resource -r vm1 -p on_downtime_exceeded -v "$1"
    cluster_idle
}

larger_buffer() {
    say "libvirt wants more than the head: it gets more, and QEMU starts in time"
    choose
    buffer "$TO" 8
    arrives
    is_false grep "$NO_OVERLAP" "$OUT" "$(log_of "$FROM")" || die "it did not overlap"
    log_count_exceeds "$FROM" "QEMU has started on $TO" 0 || die "it was not awaited"
    buffer "$TO" 0
}

slow_start() {
    say "QEMU then takes longer to start than a destination may stall"
    choose
    buffer "$TO" 8
    lab slow-qemu "$TO" 25
    arrives
    lab slow-qemu "$TO" 0
    is_false grep "$NO_OVERLAP" "$OUT" || die "the guest was paused too early"
    buffer "$TO" 0
}

no_overlap() {
    say "libvirt wants the whole stream first"
    choose
    is_healthy "$TO"
    buffer "$TO" 1024
    diagnose "$TO"
    has "^warning $TO: migration is slower there: libvirt .*$NO_OVERLAP"
    set_policy cancel
    is_refused move || die "it moved in spite of on_downtime_exceeded=cancel"
    has "(stays|runs) on $FROM: the downtime would exceed .*$NO_OVERLAP"
    set_policy pause
    arrives
    has "libvirt on $TO $NO_OVERLAP .*downtime was longer"
    log_count_exceeds "$FROM" "warning: libvirt on $TO $NO_OVERLAP" 0 || die "it is not logged"
    buffer "$TO" 0
}

refused_state() {
    local saves
    say "the same version of QEMU refuses the end of the state"
    choose
    saves=$(log_count "$FROM" 'vm1.*RUNNING -> SAVING')
    buffer "$TO" refuse
    is_refused move || die "it has moved"
    has "$TO aborted the migration.*load of migration failed"
    cluster_idle
    [[ $(vm_node vm1) == "$FROM" ]] || die "vm1 has left $FROM"
    vm_same_boot vm1
    [[ $(log_count "$FROM" 'vm1.*RUNNING -> SAVING') == $((saves + 1)) ]] || die "it was tried again"
    say "it accepts the state"
    buffer "$TO" 0
    arrives
}

refused_standby() {
    say "standby forces the VM onto a QEMU that refuses its state: it is shut down, not powered off"
    choose
    ask_cluster crm_resource -r vm1 -p stop_action -v save
    on "$FROM" crm_resource --clear -r vm1
    cluster_idle
    buffer "$TO" refuse
    on "$FROM" crm_attribute --node "$FROM" --name standby --update on
    vm_wait_node vm1 "$TO" 120
    vm_other_boot vm1
    log_count_exceeds "$FROM" 'vm1.*stop.*-> OFF.*the guest shut down' 0 || die "it was not shut down"
    on "$FROM" crm_attribute --node "$FROM" --name standby --delete
    buffer "$TO" 0
}

exact_patches() {
    say "Pacemaker wants both versions in a patch"
    choose
    strict_cibadmin "$FROM" '<source admin_epoch='
    diagnose "$FROM"
    has "^warning $FROM: migration is slower there: Pacemaker"
    arrives
    say "Pacemaker takes no patch"
    strict_cibadmin "$FROM" never
    diagnose "$FROM"
    has "^error $FROM: migration fails there: .*Invalid argument"
    on "$FROM" umount /usr/sbin/cibadmin
    is_healthy "$FROM"
}

reports() { # NODE OTHER_NODE PATTERN
    diagnose "$1" "$2"
    grep -E "$3" "$OUT"
}

is_quiet() { # NODE OTHER_NODE
    diagnose "$1" "$2"
    [[ ! -s $OUT ]]
}

unattended() {
    say "quickmigd tests its node after an update, and the others hear of it"
    on n1 crm_resource -r node -p verify_interval -v 1h
    on n2 touch -d '1 hour ago' /run/quickmig/rehearsal/started
    strict_cibadmin n2 never
    lab_wait_until 120 reports n1 n2 '^error n2: migration fails there' || die "n1 does not know"
    on n2 umount /usr/sbin/cibadmin
    lab_wait_until 120 is_quiet n1 n2 || die "the repair is not noticed"
}

cluster_up 2
OUT=$QM_LAB_DIR/out
node_daemons_up
vm_create vm1 lun mode=live stop_action=poweroff -- --live-safe
vm_start vm1
vm_remember vm1
[[ $# -gt 0 ]] || read -ra steps <<<"no_overlap refused_state exact_patches $(with_all echo larger_buffer slow_start unattended refused_standby)"
for step in "$@" "${steps[@]}"; do
    "$step"
done
say "ok"
