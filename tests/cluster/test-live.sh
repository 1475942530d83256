#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# shares: a cluster of three nodes
# timeout: 600
#
# Live moves under memory and disk write load, there and back: same boot,
# memory intact (full passes of the pattern before and after), disk log
# unbroken, every time.  Then what may go wrong on the way: the target's worker
# killed in each phase, the source's agent killed, the storage away for a
# while, a guest that never converges, two VMs that pass each other.  And quick
# moves: memory is copied once while the guest runs, or less where the vault has
# no room for it twice.
#
#   test-live.sh [MOVES]    how many moves there and back (default 1, 4 with
#                       tests/run --all; 20 by hand)
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
MOVES=${1:-$(with_all echo 4)}
MOVES=${MOVES:-1}

logs() {
    cat "$QM_LAB_DIR"/nodes/*/log/quickmig/quickmig.log
}

count() { # PATTERN
    logs | grep -c "$1" || true
}

_more() { # PATTERN COUNT
    [[ $(count "$1") -gt $2 ]]
}

# Asks for the move, and leaves the machine alone meanwhile.
ask() { # VM NODE
    on "$2" crm_resource --move -r "$1" -N "$2" >/dev/null 2>&1 ||
        die "crm_resource --move $1 $2"
}

clear() { # VM
    on n3 crm_resource --clear -r "$1" >/dev/null 2>&1 || true
}

other_of() { # VM
    [[ $(vm_node "$1") == n1 ]] && echo n2 || echo n1
}

arrive() { # VM NODE
    vm_wait_node "$1" "$2" 120
    clear "$1"
    cluster_idle
    vm_same_boot "$1"
}

move() { # VM NODE
    vm_remember "$1"
    ask "$1" "$2"
    arrive "$1" "$2"
}

there_and_back() {
    local i live
    live=$(count 'mode: live')
    for ((i = 1; i <= MOVES; i++)); do
        move vm1 "$(other_of vm1)"
        say "move $i of $MOVES: $(logs | grep 'resume: guest runs' | sort |
            tail -n 1 | sed 's/.*paused for/paused for/')"
    done
    [[ $(count 'mode: live') == $((live + MOVES)) ]] || die "not live"
    [[ $(count 'receive: resume') -ge $MOVES ]] ||
        die "the target did not follow: $(count 'receive: resume') of $MOVES"
}

# After the commit, migrate_from stands in for the worker.
worker_killed() { # PHASE LOG-LINE
    local to seen
    to=$(other_of vm1)
    say "the target's worker is killed: $1"
    vm_remember vm1
    seen=$(count "$2")
    ask vm1 "$to"
    lab_wait_until 30 _more "$2" "$seen" || die "never seen: $2"
    on "$to" pkill -KILL -f 'quickmigd --receive' || say "it had ended already"
    arrive vm1 "$to"
}

# Before the pause, the migration fails instead, and the guest keeps running.
not_ready() { # LOG-LINE PKILL-ARGUMENT...
    local from to seen failed
    from=$(vm_node vm1)
    to=$(other_of vm1)
    say "the destination is not ready: pkill ${*:2}"
    vm_remember vm1
    seen=$(count "$1")
    failed=$(count "$to is not ready")
    lab slow-qemu "$to" 5
    [[ -n $1 ]] || on "$to" pkill "${@:2}"
    ask vm1 "$to"
    lab_wait_until 30 _more "$1" "$seen" || die "never seen: $1"
    on "$to" pkill "${@:2}"
    lab_wait_until 90 _more "$to is not ready" "$failed" || die "it did not fail"
    lab slow-qemu "$to" 0
    [[ ${RESUME:-yes} == no ]] || on "$to" pkill -CONT -x quickmigd
    arrive vm1 "$from"
}

# A quickmigd that was stopped starts a worker for an offer that has long failed.  The
# next migration has the same image ID, and must not be confused with that one.
late_offer() {
    local to seen
    to=$(other_of vm1)
    RESUME=no not_ready '' -STOP -x quickmigd
    say "the worker of a late offer is replaced"
    on "$to" pkill -CONT -x quickmigd
    lab_wait_until 30 on "$to" pkill -STOP -f 'quickmigd --receive' || die "no worker has started"
    seen=$(count 'receive: resume')
    move vm1 "$to"
    _more 'receive: resume' "$seen" || die "the destination did not follow"
}

daemon_gone() {
    local to
    to=$(other_of vm1)
    say "no quickmigd on the target"
    on "$to" pkill -KILL -x quickmigd
    move vm1 "$to"
    on "$to" quickmigd
}

# The guest keeps its memory, wherever it ends up.
agent_killed() { # LOG-LINE
    local from to seen
    from=$(vm_node vm1)
    to=$(other_of vm1)
    say "the source's migrate_to is killed: $1"
    vm_remember vm1
    seen=$(count "$1")
    ask vm1 "$to"
    lab_wait_until 30 _more "$1" "$seen" || die "never seen: $1"
    on "$from" pkill -KILL -f 'quickmig/VirtualMachine migrate_to' ||
        say "it had ended already"
    cluster_idle 120
    clear vm1
    cluster_idle
    vm_same_boot vm1
}

storage_away() {
    local to seen
    to=$(other_of vm1)
    say "the storage is away for 3 s in the middle"
    vm_remember vm1
    seen=$(count 'RUNNING -> SAVING')
    ask vm1 "$to"
    lab_wait_until 30 _more 'RUNNING -> SAVING' "$seen" || die "no move"
    lab cut "$to" storage
    sleep 3 # as long as the test says
    lab heal "$to" storage
    cluster_idle 120
    clear vm1
    cluster_idle
    vm_same_boot vm1
}

never_converges() {
    local to
    to=$(other_of vm2)
    say "a guest that never converges is paused at last"
    move vm2 "$to"
    logs | grep 'live: the guest is suspended' | tail -n 1 ||
        die "it was not suspended"
}

quick() { # VM REASON
    local seen
    seen=$(count "live: the guest is suspended: $2")
    move "$1" "$(other_of "$1")"
    _more "live: the guest is suspended: $2" "$seen" || die "not: $2"
}

copied_once() {
    say "quick: the guest runs while its memory is copied once"
    on n3 crm_resource -r vm2 -p mode -v quick >/dev/null
    cluster_idle
    quick vm2 "its memory has been copied once"
}

small_vault() {
    say "a vault without room for the memory twice"
    VAULT_SIZE=280M vm_create vm3 lun -- --ip 10.77.0.103 --live-safe \
        --memory 192 --fill 120
    vm_start vm3
    quick vm3 "the vault is full"
    logs | grep 'mode: quick: the vault has space' || die "not quick"
}

# Some versions of QEMU lose memory in a live save: the one that runs the guest
# counts, not one that was installed since.
qemu_installed() {
    local here
    say "a newer QEMU is installed"
    vm_create vm4 lun mode=live -- --ip 10.77.0.104
    vm_start vm4
    here=$(vm_node vm4)
    on "$here" sh -c 'sed -i "s|<version>.*</version>|<version>10000000</version>|" \
        /var/cache/libvirt/qemu/capabilities/*.xml'
    lab libvirtd "$here" restart
    on "$here" virsh version | grep 'hypervisor: QEMU 10' ||
        die "libvirt does not take it for QEMU 10"
    move vm4 "$([[ $here == n1 ]] && echo n2 || echo n1)"
    logs | grep 'mode: quick: QEMU [1-8]\.' || die "not quick"
}

pass_each_other() {
    local a b
    say "two VMs pass each other"
    a=$(vm_node vm1)
    b=$(other_of vm1)
    [[ $(vm_node vm3) == "$b" ]] || move vm3 "$b"
    vm_remember vm1
    vm_remember vm3
    ask vm1 "$b"
    ask vm3 "$a"
    arrive vm1 "$b"
    arrive vm3 "$a"
}

# A guest that writes too much for its limit even when it gets little CPU time,
# and one with a small vault.
other_vms() {
    VAULT_SIZE=2G vm_create vm2 lun mode=live downtime_limit=1 max_throttle=0 -- \
        --ip 10.77.0.102 --live-safe --memory 256 --fill 160 --dirty 400
    vm_start vm2
    [[ $(vm_node vm2) != n3 ]] || vm_move vm2 n1
    never_converges
    copied_once
    # It takes a processor, and is not needed any more.
    on n3 crm_resource -r vm2 --meta -p target-role -v Stopped >/dev/null
    small_vault
    pass_each_other
}

cluster_up 3
for node in n1 n2 n3; do
    on $node quickmigd
done
VAULT_SIZE=1G vm_create vm1 lun mode=live -- --ip 10.77.0.101 --live-safe --fill 64 \
    --dirty 10
vm_start vm1
[[ $(vm_node vm1) != n3 ]] || vm_move vm1 n1
there_and_back
with_all not_ready 'target: .* is ready' -KILL -f 'quickmigd --receive'
worker_killed "the source has committed" 'record: SAVING -> SAVED'
with_all worker_killed "it takes over" 'record: SAVED -> RESTORING'
with_all late_offer
with_all not_ready '' -STOP -x quickmigd
with_all daemon_gone
with_all agent_killed 'RUNNING -> SAVING'
agent_killed 'SAVING -> SAVED'
with_all storage_away
with_all other_vms
with_all qemu_installed
say "ok"
