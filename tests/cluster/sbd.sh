# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# For cluster tests with the real sbd, sourced after lib.sh.  vm1 runs on n3.

WATCHDOG=15 # s; a busy machine must not look like a hung node
TOOL=$QM_BUILD/tests/functional/cluster-tool
command -v sbd >/dev/null || { echo "SKIP: no sbd" && exit 77; }

sbd_cluster_up() { # SETTING...
    export QM_LAB_SBD=${TMPDIR:?}/sbd
    mkdir "$QM_LAB_SBD"
    gcc -shared -fPIC -o "$QM_LAB_SBD/fake-watchdog.so" "$QM_SRC/tests/ansible/fake-watchdog.c"
    printf '%s\n' SBD_PACEMAKER=yes SBD_SYNC_RESOURCE_STARTUP=yes SBD_MOVE_TO_ROOT_CGROUP=no \
        SBD_TIMEOUT_ACTION=noflush,reboot SBD_WATCHDOG_DEV=/dev/zero \
        SBD_WATCHDOG_TIMEOUT=$WATCHDOG "$@" >"$QM_LAB_SBD/settings"
    cluster_up 3
    property stonith-watchdog-timeout $((2 * WATCHDOG))s
    vm_create vm1 lun
    vm_start vm1
}

property() { # NAME VALUE
    on n1 crm_attribute --name "$1" --update "$2"
}

remove_fence_device() {
    on n1 crm_resource -r fence_lab --meta -p target-role -v Stopped
    cluster_idle
    on n1 crm_resource -r fence_lab -t primitive --delete
}

owns_vm() { # NODE
    cluster_idle
    [[ $(vm_node vm1) == "$1" ]] || vm_move vm1 "$1"
    guest_wait_ticks vm1 3 60 || die "vm1 does not tick"
    vm_remember vm1
}

# Did quickmig try to end n3's NFS lease?  The lab has no server to accept that.
would_end_lease() {
    local said
    on n1 crm_attribute --node n3 --name quickmig-nfs-client --update n3
    said=$(on n1 "$TOOL" end-leases) || die "$said"
    say "$said"
    [[ $said == *"lease of n3"* ]] || die "n3 does not count as fenced"
    [[ $said != *"may still run"* ]]
}

was_booted() {
    [[ $(guest_boot_id vm1) != "${VM_BOOT[vm1]}" ]]
}

starts_have_ended() {
    was_booted ||
        [[ $(on n1 cibadmin --query --xpath \
        "//node_state[@uname!='n3']//*[@id='vm1_last_failure_0'][@operation='start']" 2>&1 |
        grep -c '<lrm_rsc_op') == 2 ]]
}

# The other nodes have refused to start vm1, which still runs on n3.
is_left_alone() { # REASON
    local status
    wait_for_cluster 120 starts_have_ended || die "no start was refused"
    is_false was_booted || die "vm1 was booted elsewhere while it ran on n3"
    vm_same_boot vm1
    [[ $(_copies_on n3 vm1) == 1 ]] || die "vm1 has left n3"
    [[ -n $1 ]] || return 0
    cluster_idle
    status=$(on n1 quickmig status vm1 2>&1) || true
    echo "$status"
    status=$(tr -s ' \n' ' ' <<<"$status")
    [[ $status == *"$1"* && $status == *"stonith_admin --confirm n3; crm_resource --cleanup"* ]] ||
        die "status does not say why, and what to do"
    is_false would_end_lease || die "n3 loses its NFS lease"
}

confirm() {
    lab kill n3
    on n1 stonith_admin --confirm n3
    on n1 crm_resource --cleanup --resource vm1
    vm_other_boot vm1
}
