#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: it waits for many monitors
# timeout: 800
#
# Real panics, halts and watchdogs: the guest is reported and restarted as its
# policy says, and its memory is never saved.  A guest that is paused, reboots or
# has only a silent agent keeps running.  Arguments: the steps to run.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

GUEST=(--tick 500 --disk 500 --verify 10)

on_owner() { # VM COMMAND...
    on "$(vm_node "$1")" "${@:2}"
}

other_node() { # VM
    [[ $(vm_node "$1") == n1 ]] && echo n2 || echo n1
}

tell_agent() { # VM COMMAND [ARGUMENTS]
    lab_wait_until 30 on_owner "$1" virsh -q qemu-agent-command "$1" \
        '{"execute":"guest-ping"}' >/dev/null || die "$1 has no agent"
    # A guest that dies may not get to answer.
    on_owner "$1" virsh -q qemu-agent-command "$1" --timeout 3 \
        "{\"execute\":\"$2\"${3:+,\"arguments\":$3}}" >/dev/null 2>&1 || true
}

# As the other node sees it.
health_is() { # VM NAME
    [[ $(on "$(other_node "$1")" quickmig status --json "$1" |
        jq -r '.vms[0].health') == "$2" ]]
}

await_health() { # VM NAME
    LAB_POLL=2 lab_wait_until 60 health_is "$@" || die "$1 is not $2"
}

# Each completed check rewrites the note.
checked_since() { # VM NOTE
    [[ $(health_note "$1") != "$2" ]]
}

health_note() { # VM
    on_owner "$1" stat -c %y "/run/quickmig/vm/$(vm_record "$1" uuid)/health"
}

await_checks() { # VM COUNT
    local i
    for ((i = 0; i < $2; i++)); do
        LAB_POLL=1 lab_wait_until 60 checked_since "$1" "$(health_note "$1")" ||
            die "$1 is not checked"
    done
}

set_param() { # VM NAME VALUE
    on n1 crm_resource -r "$1" -p "$2" -v "$3" >/dev/null
    cluster_idle
}

history_has() { # VM TEXT
    grep -q "$2" <<<"$(on n1 quickmig history --json "$1")"
}

is_restarted_for() { # VM TEXT
    local began=$SECONDS
    vm_other_boot "$1"
    say "$1 runs again after $((SECONDS - began)) s"
    cluster_idle
    history_has "$1" "$2" || die "the history of $1 lacks: $2"
    is_false history_has "$1" SAVED || die "$1 was saved"
    vm_remember "$1"
}

create() { # VM SED_SCRIPT vm_create-ARGUMENT...
    MONITOR_INTERVAL=3s vm_create "$1" "${@:3}" "${GUEST[@]}"
    sed "$2" "$QM_LAB_DIR/$1.xml" | on n1 quickmig vault edit "$1" --xml -
    vm_start "$1"
    vm_remember "$1"
}

retire() { # VM
    on n1 quickmig poweroff "$1" >/dev/null
}

# Like virt-install's: an agent channel and no panic device.
protected() {
    say "--- a VM as protect configures it"
    lab vm-xml web --disk-url "$(lab lun create web-disk 64M)" --agent \
        --vcpus 2 "${GUEST[@]}" >"$QM_LAB_DIR/web.xml"
    on n1 virsh -q define "$QM_LAB_DIR/web.xml"
    on n1 quickmig protect web --vault "$(lab lun create web-vault 512M)"
    guest_wait_ticks web 2 60 || die "web does not tick"
    vm_remember web
    await_health web good
    set_param web health_misses 2
    set_param web health_timeout "$(patient 1)"
    say "a silent agent is only reported"
    tell_agent web lab-silent '{"ms":3600000}'
    await_health web unresponsive
    await_checks web 1
    vm_same_boot web
    on_owner web virsh -q reset web
    vm_other_boot web
    vm_remember web
    await_health web good
    say "a panic"
    tell_agent web lab-panic
    is_restarted_for web "the guest kernel panicked or halted"
    retire web
}

unchecked() {
    say "--- an existing resource without an agent or a panic device"
    create plain 's/panic=-1/panic=0 unknown_nmi_panic/' file --
    await_checks plain 1
    health_is plain unknown || die "its health is not unknown"
    say "paused by an administrator"
    on_owner plain virsh -q suspend plain
    await_checks plain 3
    on_owner plain virsh -q resume plain
    vm_same_boot plain
    say "a panic"
    on_owner plain virsh -q inject-nmi plain
    is_restarted_for plain "the guest kernel panicked or halted"
    say "a panic, and a stop before any monitor has seen it"
    on n1 cibadmin --modify --xml-text '<op id="plain-monitor-3s" enabled="false"/>'
    cluster_idle
    on_owner plain virsh -q inject-nmi plain
    lab_wait_until 30 panicked plain 2 || die "no panic"
    on n1 quickmig stop plain || true # it says that the memory is lost
    [[ $(vm_record plain state) == OFF ]] || die "its dead memory was saved"
}

panicked() { # VM COUNT
    [[ $(grep -ac 'end Kernel panic' "$(guest_console "$1")") == "$2" ]]
}

expire_watchdog() { # VM
    on_owner "$1" virsh -q qemu-monitor-command "$1" --hmp 'o /b 0x443 0xf'
}

crash_is_shown() { # VM
    local node out
    node=$(other_node "$1")
    out=$(on "$node" quickmig status 2>&1) || true
    say "$out"
    grep -Eq "^$1 .* crashed" <<<"$out" || die "status lacks the crash"
    [[ $out == *"panicked or halted"*"quickmig poweroff $1"* ]] ||
        die "status lacks the cause or the fix"
    out=$(on "$node" quickmig doctor 2>&1) && die "doctor is clean: $out"
    say "$out"
    grep -Eq "^error +guest-health: $1: .*panicked or halted" <<<"$out" || die "doctor lacks the crash"
}

devices() {
    say "--- a panic device with on_crash=preserve, and a watchdog that pauses"
    create dev "s|</devices>|<panic model='isa'/><watchdog model='ib700' action='pause'/>&|" \
        lun -- --agent --on-crash preserve
    tell_agent dev lab-panic
    is_restarted_for dev "the guest kernel panicked\""
    expire_watchdog dev
    is_restarted_for dev "the guest's watchdog expired"
    is_false history_has dev "paused outside quickmig" || die "taken for a pause"
    say "on_guest_crash=preserve"
    set_param dev on_guest_crash preserve
    tell_agent dev lab-halt
    await_health dev crashed
    crash_is_shown dev
    is_refused on n1 quickmig move dev "$(other_node dev)" ||
        die "a halted guest was migrated"
    cluster_idle
    await_checks dev 2
    [[ $(guest_boot_id dev) == "${VM_BOOT[dev]}" ]] || die "dev was restarted"
    set_param dev on_guest_crash restart
    is_restarted_for dev "the guest kernel panicked or halted"
    retire dev
}

restart_on_silence() {
    say "--- health_check=restart, set while the VM runs"
    create strict '' lun health_misses=2 shutdown_timeout=5 health_grace=20 \
        health_timeout="$(patient 1)" -- --agent
    set_param strict health_check restart
    set_param strict protect_networks true
    vm_same_boot strict
    await_health strict good
    tell_agent strict lab-silent '{"ms":3600000}'
    is_restarted_for strict "failed its health checks"
    await_health strict good
    tell_agent strict lab-quit
    is_restarted_for strict "failed its health checks"
    retire strict
    say "an agent that has never answered"
    create mute "s|<cmdline>|&module_blacklist=virtio_console |" lun \
        health_check=restart health_misses=1 health_grace=0 -- --agent
    await_checks mute 2
    health_is mute unknown || die "its health is not unknown"
    vm_same_boot mute
    retire mute
}

has_failed_to_start() { # VM NODE
    grep -q "start of $1 failed: .*its last 5 boots" "$(log_of "$2")"
}

stopped_qemu() {
    local pid
    say "--- a QEMU that does not respond is reported, and keeps its guest"
    vm_create frozen file -- "${GUEST[@]}"
    vm_start frozen
    vm_remember frozen
    pid=$(on_owner frozen cat /run/libvirt/qemu/frozen.pid)
    on_owner frozen kill -STOP "$pid"
    await_health frozen unchecked
    on_owner frozen kill -CONT "$pid"
    await_health frozen unknown
    vm_same_boot frozen
    retire frozen
}

crash_loop() {
    say "--- a kernel that panics at every boot"
    MONITOR_INTERVAL=3s vm_create loop file -- "${GUEST[@]}"
    sed 's|panic=-1|panic=0|; /<initrd>/d' "$QM_LAB_DIR/loop.xml" |
        on n1 quickmig vault edit loop --xml -
    on n1 crm configure location loop-home loop 1000: n1
    on n1 crm_resource -r loop --meta -p target-role -v Started
    LAB_POLL=2 lab_wait_until 200 has_failed_to_start loop n1 || die "it restarts without end"
    vm_wait_node loop n2
    retire loop
}

cluster_up 2
node_daemons_up
[[ $# -gt 0 ]] || set -- protected unchecked devices restart_on_silence stopped_qemu crash_loop
for step; do $step; done
[[ $(fence_count n1)$(fence_count n2) == 00 ]] || die "a node was fenced"
say "ok"
