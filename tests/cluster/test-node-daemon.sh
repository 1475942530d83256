#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# timeout: 400
#
# quickmigd as a clone: it is started everywhere and again when it dies, its
# VMs untouched; monitors and reads of the CIB work with its resident processes and
# without them; a QEMU that dies is reported at once, long before the next
# monitor, also after libvirtd was restarted; moves and stops are no failures.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

reports() {
    cat "$QM_LAB_DIR"/nodes/*/log/quickmig/quickmig.log |
        grep -c 'unexpectedly: notifying Pacemaker' || true
}

_reported() { # COUNT
    [[ $(reports) -gt $1 ]]
}

_listens() { # NODE COUNT
    [[ $(grep -c 'listening to libvirt' \
        "$QM_LAB_DIR/nodes/$1/log/quickmig/quickmig.log") -ge $2 ]]
}

listening() { # NODE
    grep -c 'listening to libvirt' \
        "$QM_LAB_DIR/nodes/$1/log/quickmig/quickmig.log" || true
}

everywhere() {
    local node
    for node in n1 n2 n3; do
        lab_wait_until 30 daemon_runs $node || die "no quickmigd on $node"
        lab_wait_until 30 _listens $node 1 || die "$node does not listen"
    done
}

daemon_dies() {
    local pid
    say "--- quickmigd dies"
    vm_remember vm1
    # The oldest: one that it is about to start has its name for a moment.
    pid=$(on "$HERE" pgrep -ox quickmigd)
    on "$HERE" kill -KILL "$pid"
    lab_wait_until 60 daemon_runs "$HERE" || die "it is not started again"
    cluster_idle
    [[ $(vm_node vm1) == "$HERE" ]] || die "vm1 was moved"
    vm_same_boot vm1
    lab_wait_until 30 _listens "$HERE" 2 || die "it does not listen"
}

helper() {
    on "$HERE" pgrep -of -- 'quickmigd --launcher'
}

# Page faults of the monitors that it has done, and whose processes have ended.
helped() {
    on "$HERE" sh -c "cut -d ' ' -f 11 /proc/$1/stat"
}

# With one more monitor, if it was too busy for the last one.
_has_helped() { # PID BEFORE
    [[ $(helped "$1") -gt $2 ]] || {
        agent "$HERE" vm1 monitor
        return 1
    }
}

monitors() {
    local pid before
    say "--- monitors by quickmigd, and without"
    vm_remember vm1
    lab_wait_until 30 helper || die "no process for monitors"
    pid=$(helper)
    before=$(helped "$pid")
    agent "$HERE" vm1 monitor || die "monitor"
    lab_wait_until 10 _has_helped "$pid" "$before" || die "the agent did it itself"
    on "$HERE" kill -STOP "$pid"
    agent "$HERE" vm1 monitor || die "monitor while it is stopped"
    on "$HERE" kill -KILL "$pid"
    agent "$HERE" vm1 monitor || die "monitor without it"
    lab_wait_until 30 helper || die "it is not started again"
    vm_same_boot vm1
}

# Of one minute's monitors one logs in to the vault; and all do that of a VM for
# which libvirt and its gates do not vouch.
monitors_spare_the_vault() {
    local note first
    note=/run/quickmig/vm/$(xmllint --xpath 'string(/domain/uuid)' \
        "$QM_LAB_DIR/vm1.xml")/seen
    say "--- monitors that need no vault"
    on "$HERE" rm -f "$note"
    regular_monitor
    first=$(on "$HERE" cat "$note") || die "the vault was not read"
    regular_monitor
    [[ $(on "$HERE" cat "$note") == "$first" ]] || die "it was read again"
    on "$HERE" virsh -q suspend vm1
    regular_monitor
    [[ $(vm_record vm1 paused) == true ]] || die "its pause is not noted"
    on "$HERE" virsh -q resume vm1
    on "$HERE" rm -f "$note"
    regular_monitor
    [[ $(vm_record vm1 paused) == false ]] || die "it is still paused"
}

regular_monitor() {
    agent "$HERE" vm1 monitor OCF_RESKEY_CRM_meta_interval=10000 ||
        die "monitor"
}

qemu_dies() { # WHAT
    local seen began
    say "--- QEMU dies$1"
    seen=$(reports)
    vm_remember vm1
    HERE=$(vm_node vm1)
    began=$(now_wall_ms)
    on "$HERE" pkill -KILL -f 'qemu-system.*guest=vm1,'
    lab_wait_until 20 _reported "$seen" || die "it was not reported"
    say "reported after $(($(now_wall_ms) - began)) ms"
    vm_other_boot vm1
    say "the guest has booted after $(($(now_wall_ms) - began)) ms"
    # The monitor comes once in 10 minutes here.
    [[ $(($(now_wall_ms) - began)) -lt 300000 ]] || die "that was the monitor"
    [[ $(vm_node vm1) != "" ]] || die "it runs nowhere"
    cluster_idle
}

_monitor_finds_none() {
    local code=0
    agent "$HERE" vm1 monitor OCF_RESKEY_CRM_meta_interval=10000 || code=$?
    [[ $code == 7 ]]
}

# Pacemaker would count two failures.
monitor_is_first() {
    local seen pid
    say "--- QEMU dies, and a monitor is faster than quickmigd"
    seen=$(reports)
    vm_remember vm1
    HERE=$(vm_node vm1)
    pid=$(on "$HERE" pgrep -ox quickmigd)
    on "$HERE" kill -STOP "$pid"
    on "$HERE" pkill -KILL -f 'qemu-system.*guest=vm1,'
    lab_wait_until 20 _monitor_finds_none || die "the monitor does not find it"
    on "$HERE" kill -CONT "$pid"
    lab_wait_until 20 grep -q 'vm1 has ended: already reported' "$(log_of "$HERE")" ||
        die "quickmigd has sent $(($(reports) - seen)) reports"
    [[ $(reports) == "$seen" ]] || die "it was reported twice"
    # That monitor was not Pacemaker's.
    on "$HERE" crm_resource --fail -r vm1 -N "$HERE"
    vm_other_boot vm1
    cluster_idle
}

no_false_alarm() {
    local seen
    say "--- a move and a stop are no failures"
    seen=$(reports)
    vm_remember vm1
    vm_move vm1 "$([[ $(vm_node vm1) == n1 ]] && echo n2 || echo n1)"
    vm_same_boot vm1
    on n3 crm resource stop vm1 >/dev/null 2>&1
    cluster_idle
    on n3 crm resource start vm1 >/dev/null 2>&1
    cluster_idle
    vm_same_boot vm1
    [[ $(reports) == "$seen" ]] || die "a false alarm"
}

_holds() { # NODE PID COUNT: so many descriptors at most
    [[ $(on "$1" sh -c "ls /proc/$2/fd | wc -l") -le $3 ]]
}

libvirtd_restarts() {
    local seen pid before i
    HERE=$(vm_node vm1)
    seen=$(listening "$HERE")
    pid=$(on "$HERE" pgrep -x -o quickmigd)
    before=$(on "$HERE" sh -c "ls /proc/$pid/fd | wc -l")
    say "--- libvirtd is restarted"
    for i in 1 2 3; do
        lab libvirtd "$HERE" restart
        lab_wait_until 60 _listens "$HERE" $((seen + i)) || die "it is deaf"
    done
    lab_wait_until 30 _holds "$HERE" "$pid" "$before" ||
        die "it held $before descriptors: $(on "$HERE" ls -l "/proc/$pid/fd")"
}

nobody_listens() {
    local seen
    say "--- QEMU dies while libvirtd is away"
    seen=$(reports)
    vm_remember vm1
    HERE=$(vm_node vm1)
    lab libvirtd "$HERE" stop
    on "$HERE" pkill -KILL -f 'qemu-system.*guest=vm1,'
    lab libvirtd "$HERE" start
    lab_wait_until 60 _reported "$seen" || die "it was not reported"
    vm_other_boot vm1
    cluster_idle
}

_surveyed() { # NODE TIME
    [[ $(on "$1" stat -c %Y /run/quickmig/survey/net) != "$2" ]] &&
        ! on "$1" pgrep -f -- 'quickmigd --survey' >/dev/null
}

_says() { # NODE NAME VALUE
    on "$1" attrd_updater -Q -N "$1" -n "quickmig-eligible-$2" 2>/dev/null |
        grep -q "value=\"$3\""
}

# A "no" that nobody would take back any more; all of them in no time.
takes_back() {
    local node=n3 other=n2 i
    say "--- what it has said is taken back when it ends"
    lab_wait_until 60 _surveyed $node \
        "$(on $node stat -c %Y /run/quickmig/survey/net)" || die "no survey"
    for i in a b.c d-e; do
        on $node attrd_updater -n "quickmig-eligible-$i" -U no
        on $other attrd_updater -n "quickmig-eligible-$i" -U no
    done
    on $node attrd_updater -n quickmig-eligible-f -U doubt
    lab_wait_until 10 _says $node d-e no || die "not set"
    cluster_idle
    on $node pkill -TERM -x -o quickmigd
    for i in a b.c d-e; do
        lab_wait_until 10 _says $node $i last || die "$i: it still says no"
        ! _says $other $i last || die "$i: of $other, too"
    done
    ! _says $node f last || die "it was no \"no\""
    lab_wait_until 60 daemon_runs $node || die "it is not started again"
    cluster_idle
}

cib_keeper() {
    on "$HERE" pgrep -f 'quickmig-pcmk serve'
}

# Without quickmig-pcmk, only the copy can answer.
_copy_answers() {
    on "$HERE" env QM_PCMK_PROGRAM=/bin/false quickmig status vm1
}

cib_copy() {
    local pid
    say "--- the resident copy of the CIB, and without it"
    lab_wait_until 30 _copy_answers || die "the copy is not used"
    [[ $(on "$HERE" stat -c %a /run/quickmig/cib.sock) == 700 ]] || die "not root's alone"
    on "$HERE" python3 - <"$QM_SRC/tests/cluster/check-cib-copy.py" || die "the copy is wrong"
    pid=$(cib_keeper)
    on "$HERE" kill -STOP "$pid"
    is_refused _copy_answers || die "a stopped process has answered"
    on "$HERE" quickmig status vm1 || die "status while it is stopped"
    on "$HERE" kill -KILL "$pid"
    on "$HERE" quickmig status vm1 || die "status without it"
    lab_wait_until 30 _copy_answers || die "it is not started again"
}

# The second time, crm_mon is a script that only leaves a trace.
_status_is_kept() {
    on "$HERE" sh -es "$QM_LAB_DIR/spy" <<'SH'
spy=$1
mkdir -p $spy
printf '#!/bin/sh\ntouch %s/ran\nexit 1\n' $spy >$spy/crm_mon
chmod +x $spy/crm_mon
rm -f $spy/ran
quickmig status vm1
PATH=$spy:$PATH quickmig status vm1
test ! -e $spy/ran
SH
}

status_cache() {
    say "--- crm_mon runs once for each version of the CIB"
    lab_wait_until 30 _status_is_kept || die "crm_mon runs every time"
    on "$HERE" crm_resource --resource vm1 --meta -p is-managed -v false
    on "$HERE" quickmig status vm1 | grep -i 'unmanaged\|not manage' || die "an old status"
    on "$HERE" crm_resource --resource vm1 --meta -d is-managed
    on "$HERE" crm configure location dated vm1 rule 1: date lt 2000-01-01
    cluster_idle
    is_refused _status_is_kept || die "it is kept in spite of a date rule"
    on "$HERE" crm configure delete dated
    cluster_idle
}

# Its agent looks at the lock that the daemon takes.
starts_often() {
    local i agent=/usr/lib/ocf/resource.d/quickmig/Node
    say "--- stopped and started thirty times"
    on n1 crm configure property maintenance-mode=true
    for ((i = 0; i < 30; i++)); do
        on "$HERE" env OCF_ROOT=/usr/lib/ocf OCF_RESOURCE_INSTANCE=node \
            sh -c "$agent stop && $agent start" ||
            die "start $i: $(grep 'is held' "$(log_of "$HERE")")"
    done
    on n1 crm configure property maintenance-mode=false
    cluster_idle
}

cluster_up 3
NODE_INTERVAL=5s node_daemons_up
everywhere
VAULT_SIZE=1G vm_create vm1 lun -- --ip 10.77.0.101 --live-safe
on n1 crm_resource --resource vm1 --meta -p migration-threshold -v 1000 \
    >/dev/null
on n1 sh -c 'crm configure show xml vm1 |
    sed "s/\(name=\"monitor\" timeout=\"[0-9]*s\"\) interval=\"10s\"/\1 interval=\"600s\"/" |
    crm configure load xml update -' >/dev/null 2>&1 || die "crm configure load"
on n1 crm configure show xml vm1 | grep -c 'interval="600s"' >/dev/null ||
    die "the monitor's interval was not changed"
vm_start vm1
HERE=$(vm_node vm1)
monitors
monitors_spare_the_vault
cib_copy
status_cache
daemon_dies
with_all no_false_alarm
with_all monitor_is_first
qemu_dies ""
with_all libvirtd_restarts
with_all qemu_dies " after that"
with_all nobody_listens
with_all takes_back
with_all starts_often
say "ok"
