#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: a guest is handed over some sixty times
# timeout: 1800
#
# quickmig protect and unprotect, killed at each of their crash points
# (tests/crash/points).  There are never two copies, the disk log stays intact,
# and repeating the command finishes the handover.  The guest is rebooted only if
# its node failed while it had the only copy of the memory.
#
# Arguments: globs for the cases to run, SCENARIO/POINT/process|node or
# admin/FUNCTION.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

PATTERNS=("${@:-*}")
CONFIG=$SHARED/web.xml
OWNER=libvirt # or quickmig, or heartbeat
CASES=0
DISK=${DISK:-} # "file": cluster/in-place-crash

wanted() { # CASE
    local pattern
    for pattern in "${PATTERNS[@]}"; do
        # shellcheck disable=SC2053 # a glob is meant
        [[ $1 == $pattern ]] || continue
        say "--- $1"
        CASES=$((CASES + 1))
        return 0
    done
    return 1
}

# --- the commands

# Sets OUT.
run() { # protect|unprotect [OPTION...]
    [[ $1 != protect ]] || set -- "$@" --vault "$VAULT"
    OUT=$(on n1 quickmig "$1" web "${@:2}" 2>&1)
}

succeeds() { # protect|unprotect [OPTION...]
    run "$@" || die "$* failed: $OUT"
}

refused() { # TEXT protect|unprotect
    local code=0
    run "$2" || code=$?
    [[ $code != 0 && $OUT == *"$1"* ]] || die "$2 ended with $code: $OUT"
}

aim() { # PROGRAM POINT HOW
    # shellcheck disable=SC2016 # for the node's shell
    on n1 sh -c 'mkdir -p /run/quickmig && echo "$*" >/run/quickmig/crash' - \
        "$2" "$1" "$3"
}

hits() {
    cat "$QM_LAB_DIR"/nodes/*/log/quickmig/crash.log 2>/dev/null | wc -l || :
}

stopped_pid() {
    awk 'END { print $3 }' "$QM_LAB_DIR/nodes/n1/log/quickmig/crash.log"
}

is_above() { # NUMBER COMMAND...
    [[ $("${@:2}") -gt $1 ]]
}

await_reboot() { # FENCINGS before
    lab_wait_until 90 is_above "$1" fence_count n1 || die "n1 is not fenced"
    wait_for_cluster 120 all_online || die "n1 does not come back"
    wait_for_cluster 60 dc_idle || die "the cluster does not become idle"
}

killed() { # PROGRAM POINT HOW protect|unprotect [OPTION...]
    local before fencings
    before=$(hits) fencings=$(fence_count n1)
    vm_remember web
    aim "${@:1:3}"
    run "${@:4}" || : # a node that fails gives no meaningful exit code
    is_above "$before" hits || die "$4 has not reached $2: $OUT"
    [[ $3 != node ]] || await_reboot "$fencings"
    [[ $(vm_copies web) -le 1 ]] || die "$(vm_copies web) copies"
    vm_disk_ok web "${VM_SEQ[web]}"
}

# --- the result

resource_xml() {
    on n1 cibadmin --query --scope resources |
        sed -n '/<primitive[^>]* id="web"/,/<\/primitive>/p'
}

belongs_to() { # libvirt|quickmig|heartbeat
    local resource defined live
    resource=$(resource_xml)
    defined=$(on n1 virsh -q list --all --persistent --name)
    [[ $1 != quickmig ||
        $(on n1 virsh dumpxml --inactive web) != *urn:quickmig:working-copy* ]] ||
        defined=
    wait_for_cluster 60 dc_idle || die "the cluster does not become idle"
    live=$(on n1 virsh dumpxml web) || die "web is not on n1"
    if [[ $1 == libvirt ]]; then
        [[ -z $resource && $defined == web ]] ||
            die "not libvirt's: '$defined' $resource"
    else
        [[ $resource == *"provider=\"$1\""* && -z $defined &&
            $resource != *'name="maintenance"'* &&
            $resource != *'name="is-managed"'* ]] ||
            die "not managed by $1: '$defined' $resource"
        [[ $(vm_node web) == n1 ]] || die "Pacemaker does not see it on n1"
    fi
    if [[ $1 == quickmig ]]; then
        [[ -n $DISK || $live == */quickmig/gate/* ]] || die "it has no gate"
        [[ $(vm_record web state) == RUNNING ]] || die "$(vm_record web state)"
    else
        [[ $live != */quickmig/gate/* ]] || die "it still has a gate"
        [[ $(on n1 quickmig vault show "$VAULT" --json | jq -r .state) == OFF ]] ||
            die "the record is not OFF"
    fi
    OWNER=$1
}

# A guest that is left paused, or whose disk is still reserved, writes nothing.
ends_well() { # OWNER same|other
    local synced
    "vm_$2_boot" web
    belongs_to "$1"
    synced=$(guest_synced web)
    lab_wait_until 30 is_above "${synced:-0}" guest_synced web ||
        die "the guest does not write"
}

# The command that leads to OWNER, unless the VM is there already.
need() { # OWNER
    [[ $OWNER != "$1" ]] || return 0
    if [[ $1 == quickmig ]]; then succeeds protect; else succeeds unprotect; fi
    guest_wait_ticks web 3 60 || die "web does not tick"
    belongs_to "$1"
}

# --- the crash points

crash_case() { # SCENARIO PROGRAM POINT KEEPER HOW
    local command=${1%protect*}protect from=$OUTSIDE to=quickmig boot=same pid
    wanted "$1/$3/$5" || return 0
    [[ $command == protect ]] || from=quickmig to=$OUTSIDE
    [[ $5/$4 != node/source ]] || boot=other
    need "$from"
    pid=$(on n1 cat /run/libvirt/qemu/web.pid)
    killed "$2" "$3" "$5" "$command"
    case $command/$3 in # after the last step nothing is left to do
    protect/resource-managed) refused "it is protected" protect ;;
    unprotect/resource-deleted | unprotect/resource-managed)
        refused web unprotect ;;
    *) succeeds "$command" ;;
    esac
    ends_well "$to" $boot
    [[ $DISK/$5 != file/process || $(on n1 cat /run/libvirt/qemu/web.pid) == "$pid" ]] ||
        die "QEMU was replaced"
}

cases_of() { # SCENARIO
    awk -v scenario="$1" '$1 == scenario {
        print $1, $3, $4, $5, "process"
        if ($6 == "+n") print $1, $3, $4, $5, "node" }' \
        "$QM_SRC/tests/crash/points"
}

# In turns, so that each case sets up the next.
crash_cases() { # SCENARIO SCENARIO
    local lines line words
    mapfile -t lines < <(paste -d '\n' <(cases_of "$1") <(cases_of "$2") | grep .)
    for line in "${lines[@]}"; do
        read -ra words <<<"$line"
        crash_case "${words[@]}"
    done
}

# --- an administrator between the crash and the repetition

writes_and_ends() {
    guest_wait_ticks web 10 60 || die "web does not tick"
    vm_remember web
    on n1 virsh -q destroy web
}

# The image is complete, but the guest has written since.
resumes_it() {
    need libvirt
    killed quickmig-handover image-whole process protect
    on n1 virsh -q resume web
    writes_and_ends
    succeeds protect
    ends_well quickmig other
}

defines_and_boots_it() {
    need libvirt
    killed quickmig-handover adopt-saved process protect
    on n1 virsh -q define "$CONFIG"
    on n1 virsh -q start web
    vm_other_boot web
    refused "libvirt may have booted" protect
    writes_and_ends
    refused "libvirt may have booted" protect
    on n1 quickmig discard --yes "$VAULT"
    succeeds protect
    ends_well quickmig other
}

# There is no definition to boot while the memory is in the vault.
left_a_definition() {
    need quickmig
    on n1 virsh -q define "$CONFIG"
    killed quickmig guest-saved process unprotect
    is_refused on n1 virsh -q start web || die "libvirt has booted it"
    succeeds unprotect
    ends_well libvirt same
}

# The node fails with the disk still reserved.  Its probe removes any definition.
boots_it_on_a_reserved_disk() {
    need quickmig
    killed quickmig resource-held node unprotect
    cluster_idle
    on n1 virsh -q define "$CONFIG"
    on n1 virsh -q start --paused web
    succeeds unprotect
    on n1 virsh -q resume web
    ends_well libvirt other
}

has_failed_probe() {
    on n1 cibadmin --query --xpath \
        "//lrm_resource[@id='web']/lrm_rsc_op[@rc-code='1']" >/dev/null 2>&1
}

# Pacemaker finds libvirt's guest, and would stop it with the deleted resource.
refreshes_it() {
    need quickmig
    killed quickmig defined process unprotect
    on n1 crm_resource --refresh --resource web
    wait_for_cluster 60 has_failed_probe || die "no probe has found the guest"
    succeeds unprotect
    cluster_idle
    ends_well libvirt same
}

# The probe must not take the paused guest for the leftover of a save.
pauses_it() {
    need quickmig
    killed quickmig-handover disowned process unprotect
    on n1 virsh -q suspend web
    on n1 crm_resource --refresh --resource web
    wait_for_cluster 60 has_failed_probe || die "no probe has found the guest"
    on n1 virsh -q resume web
    succeeds unprotect
    ends_well libvirt same
}

# After the crash, only the vault has the edit.
had_edited_it() {
    need libvirt
    on n1 virsh -q desc web --config --title pending
    killed quickmig undefined process protect
    succeeds protect
    [[ $(on n1 quickmig vault show web --xml) == *'<title>pending<'* ]] ||
        die "the edit is lost"
    ends_well quickmig same
}

helpers() {
    on n1 pgrep -c -f '^[^ ]*/quickmig-handover ' || :
}

# The first command is killed, and its helper is still at work.
repeats_it_at_once() {
    local before first second helper
    need libvirt
    vm_remember web
    before=$(hits)
    aim quickmig-handover record-SAVING stop
    run protect &
    first=$!
    lab_wait_until 60 is_above "$before" hits || die "the save does not begin"
    helper=$(stopped_pid)
    # shellcheck disable=SC2016 # for the node's shell
    on n1 sh -c 'kill -KILL $(ps -o ppid= -p "$0")' "$helper"
    wait "$first" || :
    succeeds protect &
    second=$!
    lab_wait_until 60 is_above 1 helpers || die "no second helper"
    on n1 kill -CONT "$helper"
    wait "$second"
    ends_well quickmig same
}

# The guest ends between two of the helper's calls to libvirt.
destroys_it_meanwhile() { # [undefine]
    local before command
    need quickmig
    vm_remember web
    before=$(hits)
    aim quickmig undefined stop
    succeeds unprotect &
    command=$!
    lab_wait_until 60 is_above "$before" hits || die "the guest is not undefined"
    aim quickmig-handover guest-found stop
    on n1 kill -CONT "$(stopped_pid)"
    lab_wait_until 60 is_above $((before + 1)) hits || die "the helper does not find the guest"
    on n1 virsh -q destroy web
    [[ $# == 0 ]] || on n1 virsh -q "$1" web || : # quickmigd may have defined it again
    on n1 kill -CONT "$(stopped_pid)"
    wait "$command"
    ends_well libvirt other
}

removes_it_meanwhile() {
    destroys_it_meanwhile undefine
}

# VirtualDomain must not get a VM whose memory is in the vault.
tries_to_undo_it() {
    need heartbeat
    killed quickmig-handover adopt-saved process protect
    refused "protect was interrupted" unprotect
    succeeds protect
    ends_well quickmig same
}

admin_cases() { # FUNCTION...
    local name
    for name; do
        if wanted "admin/$name"; then "$name"; fi
    done
}

# --- the VM

# It stays on n1.  A constraint that named the resource would block unprotect.
set_up() {
    LAB_UP_OPTIONS=(--auto-reboot)
    cluster_up 2
    [[ -z $DISK ]] || on n1 quickmig pool add vms "$SHARED/vaults"
    on n1 cibadmin --create --scope constraints --xml-text \
        '<rsc_location id="stay" rsc-pattern="^we.$" node="n2" score="-INFINITY"/>'
    # shellcheck disable=SC2046 # an option and its value
    lab vm-xml web $(vm_disk_create web "$DISK") ${DISK:+--pauses} >"$QM_LAB_DIR/shared/web.xml"
    VAULT=$(lab lun create web-vault 512M)
    on n1 virsh -q define "$CONFIG"
    on n1 virsh -q start web
    guest_wait_ticks web 5 60 || die "web does not tick"
}

give_to_virtual_domain() {
    need libvirt
    on n1 virsh -q undefine web
    configure "<primitive id='web' class='ocf' provider='heartbeat'
        type='VirtualDomain'><instance_attributes id='web-instance_attributes'>
        <nvpair id='web-config' name='config' value='$CONFIG'/>
        <nvpair id='web-hypervisor' name='hypervisor' value='qemu:///system'/>
        </instance_attributes><operations>
        <op id='web-start' name='start' interval='0' timeout='120s'/>
        <op id='web-stop' name='stop' interval='0' timeout='120s'/>
        <op id='web-monitor' name='monitor' interval='10s' timeout='60s'/>
        </operations></primitive>"
    cluster_idle
    OWNER=heartbeat
}

use_crash_points
set_up
OUTSIDE=libvirt
crash_cases "protect$DISK" "unprotect$DISK"
admin_cases had_edited_it refreshes_it
[[ -z $DISK ]] || admin_cases pauses_it
[[ -n $DISK ]] || admin_cases resumes_it left_a_definition defines_and_boots_it \
    repeats_it_at_once boots_it_on_a_reserved_disk destroys_it_meanwhile removes_it_meanwhile
give_to_virtual_domain
OUTSIDE=heartbeat
crash_cases "protectvd$DISK" "unprotectvd$DISK"
[[ -n $DISK ]] || admin_cases tries_to_undo_it
[[ $CASES -gt 0 ]] || die "no case matches"
echo "shown: protect and unprotect: killed in $CASES cases"
