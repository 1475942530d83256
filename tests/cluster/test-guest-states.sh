#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# shares: a cluster of three nodes
# timeout: 600
#
# A stop keeps the memory of a guest whose agent hangs or that sleeps, does not
# wait for one that cannot run, and does not hold up another node's failover.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

is_in_state() { # VM STATE
    [[ $(on n1 virsh domstate "$1" --reason) == "$2"* ]]
}

logged() { # TEXT
    grep -q "$1" "$QM_LAB_DIR/nodes/n1/log/quickmig/quickmig.log"
}

create_on_n1() { # VM SED_SCRIPT vm_create-ARGUMENT...
    vm_create "$1" "${@:3}"
    sed "$2" "$QM_LAB_DIR/$1.xml" | on n1 quickmig vault edit "$1" --xml -
    on n1 crm_resource --move -r "$1" -N n1
    vm_start "$1"
    vm_remember "$1"
}

# Far sooner than the stop's timeout of five minutes.
stops_as() { # VM STATE
    on n1 timeout "$(patient 90)" quickmig stop "$1" || die "$1 does not stop"
    [[ $(vm_record "$1" state) == "$2" ]] ||
        die "$1 is not $2: $(vm_record "$1" cause)"
}

keeps_memory() { # VM
    stops_as "$1" SAVED
    on n1 quickmig start "$1"
    vm_same_boot "$1"
}

tell_agent() { # JSON
    lab_wait_until 30 on n1 virsh qemu-agent-command web "$1"
}

put_to_sleep() {
    tell_agent '{"execute":"guest-ping"}'
    on n1 virsh dompmsuspend web mem
    lab_wait_until 30 is_in_state web pmsuspended
}

sleeping_guest() {
    say "--- suspended to RAM"
    put_to_sleep
    keeps_memory web
}

# Once it has slept, this guest has neither a power button nor a power switch.
sleeping_guest_is_asked() {
    say "--- suspended to RAM, then shut down"
    put_to_sleep
    on n1 quickmig shutdown web &
    lab_wait_until 30 grep -aq 'AGENT guest-shutdown' "$(guest_console web)" ||
        die "the guest's agent was not asked after the wake-up"
    on n1 quickmig poweroff web
    wait $! || true # it was overruled
    on n1 quickmig start web
    vm_other_boot web
    vm_remember web
}

# A query of another client is stuck too, so libvirt queues ours behind it.
hanging_agent() {
    say "--- the guest agent hangs"
    tell_agent '{"execute":"lab-silent","arguments":{"ms":3600000}}'
    on n1 virsh guestinfo web >/dev/null 2>&1 &
    keeps_memory web
    wait $! || true
}

crashed_guest() {
    say "--- crashed, on_crash=preserve"
    on n1 virsh qemu-monitor-command web --hmp 'o /b 0x505 1'
    lab_wait_until 30 is_in_state web crashed
    stops_as web OFF
    logged "powering the guest off: the guest has failed" || die "no reason"
}

# Its LUN becomes read-only, so each resume ends in the same error.
io_error() {
    say "--- paused by an I/O error, stop_action=shutdown"
    on n1 crm_resource -r web -p stop_action -v shutdown
    on n1 quickmig start web
    vm_other_boot web
    lab exec sw tgtadm --lld iscsi --mode logicalunit --op update --lun 1 \
        --tid "$(sed -n 's/^TID=//p' "$QM_LAB_DIR/luns/web-disk.conf")" \
        --params readonly=1
    lab_wait_until 30 is_in_state web 'paused (I/O error)'
    on n1 timeout "$(patient 90)" quickmig stop web || die "web does not stop"
    logged "cannot shut down: it is paused by an I/O error" || die "no reason"
}

slow_shutdown() {
    local victim=n2
    say "--- a node fails while a guest ignores its shutdown"
    create_on_n1 deaf 's|<cmdline>|&module_blacklist=button |' \
        file stop_action=shutdown --
    [[ $DC_LAST != n2 ]] || victim=n3 # a new DC would not wait for the stop
    on n1 crm_resource -r deaf --meta -p target-role -v Stopped
    lab_wait_until 30 logged "deaf.*asking the guest to shut down"
    lab kill "$victim"
    say "$victim is dead"
    lab_wait_until 90 grep -q "$victim" "$QM_LAB_DIR/fence.log" ||
        die "the stop holds up fencing"
    say "$victim is being fenced"
    logged "the failover of node $victim is waiting" || die "no reason"
    stops_as deaf SAVED
    wait_for_cluster 120 all_online
}

LAB_UP_OPTIONS=(--auto-reboot)
cluster_up 3
# QEMU would load the unpacked kernel again at a wake-up, over the running one.
cp "$(find "${QM_LAB_CACHE:-$QM_SRC/tests/lab/.cache}/guest/kernel" -type f -name 'vmlinuz*')" \
    "$QM_LAB_DIR/guest/vmlinuz"
create_on_n1 web "s|</devices>|<panic model='isa'/>&|; s|/vmlinux|/vmlinuz|" \
    lun on_guest_crash=preserve -- --agent --on-crash preserve
sleeping_guest_is_asked
sleeping_guest
hanging_agent
crashed_guest
io_error
slow_shutdown
say "ok"
