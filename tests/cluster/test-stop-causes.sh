#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# timeout: 600
#
# What a stop does by default, and that neither a changed disk nor a touched
# file costs data afterwards.  Arguments select steps.  sim/scenarios has the
# variations (stops.sim).
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

GUEST=(--memory 96 --fill 4 --disk 0)

is() { # VM STATE
    cluster_idle
    [[ $(vm_record "$1" state) == "$2" ]] || die "$1 is $(vm_record "$1" state), not $2"
}

has_shut_down() { # VM
    grep -aq "^SHUTDOWN boot=${VM_BOOT[$1]}" "$(guest_console "$1")" ||
        die "$1 has not shut down cleanly"
}

boots() { # VM
    cluster_idle
    guest_wait_ticks "$1" 3 90 || die "$1 is silent"
    [[ $(guest_boot_id "$1") != "${VM_BOOT[$1]}" ]] || die "the old memory of $1 has resumed"
    vm_remember "$1"
}

resumes() { # VM
    guest_wait_ticks "$1" 3 60 || die "$1 is silent"
    [[ $(guest_boot_id "$1") == "${VM_BOOT[$1]}" ]] || die "$1 has lost its memory"
}

logged() { # PATTERN
    grep -qs "$1" "$QM_LAB_DIR"/nodes/*/log/quickmig/quickmig.log || die "not logged: $1"
}

start() { # VM [SED SCRIPT for its XML]
    if [[ $# -gt 1 ]]; then
        sed -i "$2" "$QM_LAB_DIR/$1.xml"
        on n1 quickmig vault edit "$1" --xml "$QM_LAB_DIR/$1.xml" --no-check
    fi
    vm_start "$1"
    vm_remember "$1"
}

start_asks() { # VM REASON
    local said
    if said=$(on n1 quickmig start "$1" 2>&1); then die "started: $said"; fi
    say "$said"
    [[ $said == *"$2"*"quickmig discard $1"*"quickmig vault edit $1 --noted-disks"* ]] ||
        die "the cause or a command is missing"
    is "$1" SAVED
    on n2 quickmig vault edit "$1" --noted-disks
    on n1 quickmig start "$1"
    resumes "$1"
}

restarts() { # COMMAND...
    say "$*"
    on n1 "$@"
    has_shut_down web
    boots web
}

step_tools() {
    vm_create web file stop_action= -- "${GUEST[@]}"
    start web
    restarts crm resource restart web
    restarts sh -c 'pcs resource disable web --wait && pcs resource enable web --wait'
    with_all restarts pcs resource restart web
    with_all restarts crm_resource --restart --resource web
    on n1 pcs tag create shop web
    with_all restarts sh -c 'crm --wait resource stop shop && crm --wait resource start shop'
    on n1 pcs tag delete shop
    say "the resource is deleted"
    on n1 cibadmin --delete --xpath "//primitive[@id='web']"
    cluster_idle
    has_shut_down web
}

step_deleted_with_save() {
    vm_create kept file stop_action=save -- "${GUEST[@]}"
    start kept
    on n1 cibadmin --delete --xpath "//primitive[@id='kept']"
    cluster_idle
    [[ $(on n1 quickmig status --json --vault "${VM_VAULT[kept]}" |
        jq -r '.vms[0].state') == SAVED ]] || die "stop_action=save was ignored"
}

# Between the samples at 1/33 and 2/33 of 1 GiB.
overwrite() {
    dd if=/dev/urandom of="$DEVICE" bs=1M seek=35 count=20 oflag=direct status=none
}

step_changed_device() {
    local node said
    DISK_SIZE=1G vm_create dev file stop_action= -- "${GUEST[@]}" --agent
    DEVICE=$(losetup --find --show "$(vm_disk_path dev)")
    exec 9<"$DEVICE" # the kernel frees it at the last close
    losetup --detach "$DEVICE"
    for node in $NODES; do
        on "$node" mknod -m 600 /run/lv b "$(stat -c %Hr "$DEVICE")" "$(stat -c %Lr "$DEVICE")"
    done
    start dev "s/<disk type='file'/<disk type='block'/; s|file='[^']*dev.img'|dev='/run/lv'|"

    say "a block device changes after crm resource stop"
    on n1 crm --wait resource stop dev
    overwrite
    on n1 crm --wait resource start dev
    boots dev

    say "and after quickmig stop"
    said=$(on n1 quickmig stop dev 2>&1)
    [[ $said == *"shutting the guest down"*"disk vda"* ]] || die "$said"
    has_shut_down dev
    on n1 quickmig start dev
    boots dev

    say "cluster stop saves it"
    on n1 quickmig cluster stop --yes
    logged "dev: .*flush: the guest's file systems in"
    on n1 quickmig cluster start
    resumes dev
    [[ $(on "$(vm_node dev)" virsh qemu-agent-command dev \
        '{"execute":"guest-fsfreeze-status"}') == *thawed* ]] || die "it is still frozen"

    say "it changes while all nodes are in standby"
    on n1 pcs node standby --all
    is dev SAVED
    overwrite
    on n1 pcs node unstandby --all
    boots dev
    logged "disk vda changed after the memory was saved (other content)"
    with_all failed_restart
    on n1 quickmig poweroff dev
}

failed_restart() {
    local from to
    from=$(vm_node dev)
    to=$([[ $from == n1 ]] && echo n2 || echo n1)
    say "it changes after the start on $to, which has lost its key, has failed"
    on n1 crm_resource -r dev --meta -p allow-migrate -v false
    on "$to" rm /var/lib/quickmig/node.key
    on n1 pcs node standby "$from"
    is dev SAVED
    logged "dev: .*start it on $from"
    overwrite
    on n1 pcs node unstandby "$from"
    boots dev
}

step_touched_file() {
    say "a file is touched, and its guest has no agent"
    vm_create plain file stop_action= -- "${GUEST[@]}"
    start plain
    on n1 quickmig stop plain
    touch "$(vm_disk_path plain)"
    start_asks plain "other modification time"
    on n1 quickmig poweroff plain
}

step_touched_after_flush() {
    say "a file is touched, and its guest was flushed"
    vm_create flushed file stop_action= -- "${GUEST[@]}" --agent
    start flushed
    on n1 quickmig stop flushed
    logged "flushed: .*flush: the guest's file systems in"
    touch "$(vm_disk_path flushed)"
    start_asks flushed "other modification time"
    on n1 quickmig poweroff flushed
}

step_no_reaction() {
    say "a guest without ACPI, on a LUN that is too large to be read"
    DISK_SIZE=2T vm_create deaf dir stop_action= shutdown_timeout=3 -- "${GUEST[@]}"
    start deaf 's|</cmdline>| acpi=off&|'
    on n1 crm resource stop deaf
    is deaf SAVED
    start_asks deaf "was not read in full"
    on n1 quickmig poweroff deaf
}

steps=(tools changed_device touched_file no_reaction)
! wants_all deleted_with_save touched_after_flush ||
    steps+=(deleted_with_save touched_after_flush)
[[ $# -eq 0 ]] || steps=("$@")
cluster_up 2
for step in "${steps[@]}"; do "step_$step"; done
say "ok"
