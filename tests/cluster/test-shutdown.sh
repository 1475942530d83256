#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# shares: a cluster of three nodes
# timeout: 400
#
# quickmig shutdown and poweroff leave a VM OFF and stopped, from a node that
# does not run it and whatever the guest's state.  A killed command does not
# affect a later stop.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

has_request() {
    [[ $(on n2 cibadmin --query --scope resources) =~ quickmig-stop|reboot- ]]
}

turns_off() { # COMMAND CAUSE
    local out
    out=$(on n2 quickmig "$1" web --json 2>"$QM_LAB_DIR/err") || die "$1: $out"
    jq -e --arg cause "$2" '.state == "OFF" and .node == null and .changed and
        (.cause | test($cause))' <<<"$out" >/dev/null || die "$1: $out"
    vm_is_gone web || die "$1 left a QEMU"
    [[ $(on n2 crm_resource -r web --meta -g target-role) == Stopped ]] ||
        die "$1 did not stop the resource"
    ! has_request || die "$1 left its request in the CIB"
}

paused_guest() {
    say "--- shutdown of a paused guest"
    vm_start web
    on n1 virsh -q suspend web
    turns_off shutdown 'guest shut down'
}

killed_command() {
    say "--- a killed poweroff does not affect the next stop"
    vm_start web
    # shellcheck disable=SC2016 # for the node's shell
    on n2 timeout "$(patient 20)" sh -c 'quickmig poweroff web &
        until cibadmin --query --scope resources | grep -q quickmig-stop; do :; done
        kill -9 $!'
    cluster_idle
    has_request || die "the command was not killed in time"
    [[ $(vm_record web state) == OFF ]] || die "the request was not carried out"
    vm_start web
    on n2 crm_resource -r web --meta -p target-role -v Stopped
    cluster_idle
    [[ $(vm_record web state) == SAVED ]] || die "the old request was obeyed"
    say "--- poweroff of a saved VM"
    turns_off poweroff discarded
}

deaf_guest() {
    say "--- shutdown of a guest that ignores the power button"
    sed 's|<cmdline>|&module_blacklist=button |' "$QM_LAB_DIR/web.xml" |
        on n1 quickmig vault edit web --xml -
    on n1 crm_resource -r web -p shutdown_timeout -v 2
    vm_start web
    turns_off shutdown 'powered off'
    grep -q 'did not shut down' "$QM_LAB_DIR/err" || die "no warning"
}

cluster_up 3
vm_create web lun
on n1 crm_resource --move -r web -N n1

say "--- shutdown of a saved VM"
vm_start web
vm_remember web
out=$(on n2 quickmig stop web)
[[ $out == *'quickmig shutdown web'*'quickmig poweroff web'* ]] || die "stop: $out"
turns_off shutdown 'guest shut down'
[[ $(guest_boot_id web) == "${VM_BOOT[web]}" ]] || die "booted, not resumed"
[[ $(on n2 quickmig shutdown web --json | jq .changed) == false ]] ||
    die "a second shutdown reports a change"

say "--- poweroff of a running VM"
vm_start web
vm_other_boot web
turns_off poweroff 'powered off'

with_all paused_guest
with_all killed_command
with_all deaf_guest
say ok
