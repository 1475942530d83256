#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: the protect of cluster/pool and cluster/ceph adopts a guest in place, too
# timeout: 900
#
# A guest on a shared file that has an error policy keeps its QEMU through protect and
# unprotect.  Its first migration never runs it while libvirt has given its file to root.
# The vault is a LUN, so no file lock makes the destination wait.
#
# Arguments: the steps to run.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/pools.sh
. "$(dirname "$0")/pools.sh"
# shellcheck source=tests/cluster/direct.sh
. "$(dirname "$0")/direct.sh"

HOOK=/etc/libvirt/hooks/qemu.d/release

qemu_pid() {
    on n1 cat /run/libvirt/qemu/web.pid
}

has_written() { # SEQUENCE
    [[ $(guest_synced web) -gt $1 ]]
}

unharmed() {
    vm_same_boot web
    lab_wait_until 30 has_written "$(guest_synced web)" || die "the guest does not write"
    is_false grep DISKERR "$QM_LAB_DIR/console/web.log" || die "the guest saw an I/O error"
}

in_place() { # ARGUMENT... of quickmig
    local pid
    pid=$(qemu_pid)
    ends n1 0 quickmig "$@" --json
    jq -e '.in_place and .pause_ms == 0' <<<"$OUT" >/dev/null || die "$OUT"
    cluster_idle
    [[ $(qemu_pid) == "$pid" ]] || die "$1 has replaced QEMU"
}

protect() { # [OPTION...]
    in_place protect web --vault "${VM_VAULT[web]}" "$@"
    [[ $(vm_node web) == n1 ]] || die "Pacemaker does not see it on n1"
}

boot_plain() { # [OPTION...] of vm-xml
    lab vm-xml web --disk-file "$SHARED/web.img" --memory 96 --fill 8 --live-safe --pauses "$@" \
        >"$QM_LAB_DIR/shared/web.xml"
    boot_xml
}

boot_xml() {
    on n1 virsh -q define "$SHARED/web.xml"
    on n1 virsh -q start web
    guest_wait_ticks web 5 60 || die "web does not tick"
    vm_remember web
}

discard_from() { # NODE
    on "$1" virsh -q destroy web
    on "$1" virsh -q undefine web
}

retire() {
    local node
    node=$(vm_node web)
    ends "$node" 0 quickmig unprotect web
    discard_from "$node"
}

# The command runs once on n1, when libvirt has given the file to root.
at_release() { # COMMAND
    rm -f "$QM_LAB_DIR/owner"
    cat >"$QM_LAB_DIR/hook" <<EOT
#!/bin/sh
[ "\$1 \$2" = "web release" ] || exit 0
rm $HOOK
stat -c %U $QM_LAB_DIR/shared/web.img >$QM_LAB_DIR/owner
$1
exit 0
EOT
    on n1 install "$QM_LAB_DIR/hook" $HOOK
}

moves_with_owner() { # OWNER of the file when the source's QEMU has exited
    vm_move web n2
    [[ $(<"$QM_LAB_DIR/owner") == "$1" ]] || die "the owner was $(<"$QM_LAB_DIR/owner")"
    unharmed
    [[ $(stat -c %U "$QM_LAB_DIR/shared/web.img") != root ]] || die "root has the file"
    is_false on n1 grep web.img /proc/mounts || die "the file is still read-only on n1"
}

# The guest was started before quickmig was installed, and has an edit pending.
step_there_and_back() {
    boot_plain
    on n1 rm -f /run/quickmig/hook
    on n1 virsh -q desc web --config --title pending
    protect
    [[ $(on n1 virsh dumpxml --inactive web) == *quickmig:working-copy* ]] ||
        die "there is no working copy"
    in_place unprotect web
    omits urn:quickmig on n1 sh -ec 'virsh dumpxml web; virsh dumpxml --inactive web' ||
        die "quickmig's marks are left"
    [[ $(on n1 virsh desc web --config --title) == pending ]] || die "the edit is lost"
    on n1 virsh -q suspend web
    protect
    on n1 crm_attribute -n stop-orphan-resources -v false
    in_place unprotect web
    omits VirtualMachine on n1 crm_mon -1r || die "Pacemaker still lists it"
    on n1 crm_attribute -n stop-orphan-resources -D
    [[ $(on n1 virsh -q domstate web) == paused ]] || die "the paused guest was resumed"
    on n1 virsh -q resume web
    unharmed
    discard_from n1
}

step_first_migration() {
    boot_plain
    protect
    at_release :
    moves_with_owner libvirt-qemu
    retire
}

# Without its list, the source cannot shield the file.  The hook gives the destination
# 1.5 s in which to take over too early.
step_unshielded() {
    local before pattern='receive: record: SAVED -> RESTORING' list
    boot_plain
    protect
    list=/run/quickmig/vm/$(on n1 virsh -q domuuid web)/shield
    on n1 mkdir "$list"
    before=$(log_count n2 "$pattern")
    at_release "timeout 1.5 tail -n 0 -f $(log_of n2) | grep -q '$pattern'
        grep -c '$pattern' $(log_of n2) >$QM_LAB_DIR/takeovers"
    moves_with_owner root
    [[ $(<"$QM_LAB_DIR/takeovers") == "$before" ]] ||
        die "n2 took over while root had the file"
    log_count_exceeds n2 "$pattern" "$before" || die "the migration was not live"
    on n1 rmdir "$list"
    retire
}

step_killed_source() {
    boot_plain
    protect
    at_release "kill -KILL \$(pgrep -f 'VirtualMachine migrate_to') && touch $QM_LAB_DIR/killed"
    moves_with_owner libvirt-qemu
    [[ -e $QM_LAB_DIR/killed ]] || die "the agent was not killed"
    on n1 crm_resource --cleanup
    cluster_idle
    retire
}

# The hook does what libvirt does on a file system that it does not know.
step_direct() {
    direct_up
    boot_plain
    protect --migration-uri "$MIGRATION_URI"
    at_release "chown root $SHARED/web.img"
    moves_with_owner libvirt-qemu
    retire
}

# libvirt deletes the TPM of a transient domain that ends.
step_tpm() {
    local state
    boot_plain --tpm --disk 0
    state=/var/lib/libvirt/swtpm/$(on n1 virsh -q domuuid web)
    protect
    ends n1 0 quickmig poweroff web
    on n1 test -s "$state/tpm2/tpm2-00.permall" || die "the TPM's state was deleted"
    ends n1 0 quickmig unprotect web
    boot_plain --tpm --disk 0
    on n1 chmod -x "${HOOK%/*}/quickmig"
    ends n1 0 quickmig protect web --vault "${VM_VAULT[web]}"
    says "pause the guest for about [0-9]"
    says "web was paused for [0-9]"
    on n1 chmod +x "${HOOK%/*}/quickmig"
    guest_wait_ticks web 3 60 || die "web does not tick"
    [[ $(guest_boot_id web) == "${VM_BOOT[web]}" ]] || die "web was rebooted"
    retire
}

# As for a logical volume, each node has its own device file.
step_block_device() {
    local loop node xml=$QM_LAB_DIR/shared/web.xml
    loop=$(losetup --find --show "$QM_LAB_DIR/shared/web.img")
    exec 9<"$loop" # the kernel frees it at the last close
    losetup --detach "$loop"
    for node in n1 n2; do
        on $node mknod -m 600 /run/lv b "$(stat -c %Hr "$loop")" "$(stat -c %Lr "$loop")"
    done
    lab vm-xml web --disk-file /run/lv --memory 96 --fill 8 --live-safe --pauses |
        sed "s/<disk type='file'/<disk type='block'/; s|file='/run/lv'|dev='/run/lv'|" >"$xml"
    boot_xml
    protect --force
    vm_move web n2
    vm_move web n1
    in_place unprotect web
    unharmed
    discard_from n1
    exec 9<&-
}

is_shielded() {
    on n1 grep -q web.img /proc/mounts
}

# It cleans up the dead QEMU while the guest runs on n2.
step_libvirtd_returns() {
    local pid boot
    boot_plain
    protect
    pid=$(qemu_pid) boot=$(guest_boot_id web)
    at_release :
    lab libvirtd n1 stop
    on n1 kill -KILL "$pid"
    lab_wait_until 180 on n2 test -e /run/libvirt/qemu/web.pid || die "no failover"
    cluster_idle
    guest_wait_ticks web 5 60 || die "web does not tick"
    [[ $(guest_boot_id web) != "$boot" ]] || die "it was not booted"
    vm_remember web
    lab libvirtd n1 start
    lab_wait_until 60 test -s "$QM_LAB_DIR/owner" || die "libvirt has not cleaned up"
    [[ $(<"$QM_LAB_DIR/owner") != root ]] || die "root has the file"
    unharmed
    lab_wait_until 60 is_false is_shielded || die "the file is still read-only on n1"
    on n1 crm_resource --cleanup
    cluster_idle
    retire
}

step_failover() {
    boot_plain
    protect
    lab kill n1
    vm_other_boot web
}

cluster_up 2
share_up
on n1 quickmig pool add vms "$SHARED/vaults"
VM_VAULT[web]=$(lab lun create web-vault 512M)
vm_disk_create web file >/dev/null
chmod 600 "$QM_LAB_DIR/shared/web.img"
[[ $# -gt 0 ]] ||
    set -- there_and_back first_migration unshielded killed_source direct tpm block_device \
        libvirtd_returns failover
for step; do
    say "--- ${step//_/ }"
    "step_$step"
done
say ok
