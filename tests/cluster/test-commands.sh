#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: sim/scenarios has start and stop, and cockpit/console reads the streams
# shares: a cluster of three nodes
# timeout: 600
#
# What a console needs: status and jobs as streams of lines, which are silent
# while nothing happens; start, stop and reboot, from any node.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/many-vms.sh
. "$(dirname "$0")/many-vms.sh"

WATCHERS=()

# watches NODE FILE ARGUMENT...: quickmig, in the background.
watches() {
    local node=$1 file=$QM_LAB_DIR/$2
    shift 2
    on "$node" quickmig "$@" --json --watch >"$file" 2>&1 &
    WATCHERS+=($!)
}

# All of them.  Their parents here would not take them along.
watch_no_more() {
    local node pid
    for node in n1 n2 n3; do
        on $node pkill -f 'quickmig .*--watch' 2>/dev/null || true
    done
    for pid in "${WATCHERS[@]}"; do
        wait "$pid" || true
    done
    WATCHERS=()
}

# told FILE FILTER [SECONDS]: some line is so, for jq.
told() {
    lab_wait_until "${3:-20}" _told "$1" "$2" ||
        die "no line of $1 is so: $2: $(tail -n 3 "$QM_LAB_DIR/$1" | cut -c1-2000)"
}

_told() {
    jq -es "map(select($2)) | length > 0" "$QM_LAB_DIR/$1" >/dev/null 2>&1
}

streams() {
    local from to lines
    say "--- status --watch, jobs --watch"
    watches n1 status status
    watches n2 jobs jobs
    told status '.vms[0].vm == "c1" and .vms[0].state == "OFF" and
        .vms[0].wanted == false and (.nodes | length) == 3'
    told jobs '.jobs == []'
    vm_start c1
    from=$(vm_node c1)
    to=n1
    [[ $from != n1 ]] || to=n2
    told status ".vms[0] | .state == \"RUNNING\" and .owner == \"$from\""
    lines=$(wc -l <"$QM_LAB_DIR/status")
    told status '.vms[0].storage == "open"' 40
    say "it is paused, and goes on"
    on "$from" virsh -q suspend c1
    told status '.vms[0].paused'
    on "$from" virsh -q resume c1
    told status '.vms[0].paused == false' 20
    say "$from to $to"
    on "$from" quickmig move c1 "$to" --yes >/dev/null
    told status ".vms[0] | .state == \"RUNNING\" and .owner == \"$to\""
    told jobs ".jobs[0] | .to == \"$to\" and .phase == \"done\""
    told jobs '.jobs == []'
    is_silent # or one line would report both VMs
    say "a resource comes and goes"
    configure "$(primitive other VirtualMachine vault=/nowhere -- \
        target-role=Stopped -- start=20s stop=20s monitor=20s)"
    told status '.vms[0] | .resource == "other" and .error != null'
    on n1 cibadmin --delete --xpath "//primitive[@id='other']"
    told status '.removed == ["other"]'
    cluster_idle
    say "lines of status: $lines until it ran, then $(wc -l <"$QM_LAB_DIR/status")"
}

# A gate that a busy machine does not let answer is a change, and so is its next
# answer.
is_silent() {
    say "--- silence"
    lab_wait_until 30 _is_silent ||
        die "lines without a change: $(tail -qn 3 "$QM_LAB_DIR"/{status,jobs})"
}

_is_silent() {
    local line
    line=$(cd "$QM_LAB_DIR" && timeout 6 tail -qn 0 -f status jobs | head -n 1) || true
    [[ -z $line ]]
}

# Nobody reads it any more: it ends, though it has nothing to say.
ends_with_reader() {
    on n3 sh -c 'quickmig status --json --watch | head -n 1 >/dev/null'
    lab_wait_until 10 _no_watcher n3 || die "it goes on without a reader"
}

_no_watcher() {
    ! on "$1" pgrep -f 'quickmig status --json --watch' >/dev/null
}

# is OUTPUT FILTER: for jq.
is() {
    jq -e "$2" <<<"$1" >/dev/null || die "not so: $2: $1"
}

stops_and_starts() {
    local out node
    say "--- stop, start"
    vm_remember c1
    out=$(on n3 quickmig stop c1 --json) || die "stop: $out"
    is "$out" '.state == "SAVED" and .node == null and .changed'
    vm_is_gone c1 || die "c1 is not gone"
    out=$(on n3 quickmig stop c1) || die "stop again: $out"
    grep -q 'stopped already' <<<"$out" || die "stop again: $out"
    out=$(on n3 quickmig start c1 --json) || die "start: $out"
    node=$(vm_node c1)
    is "$out" ".state == \"RUNNING\" and .node == \"$node\" and .changed"
    vm_same_boot c1
    out=$(on n2 quickmig start c1) || die "start again: $out"
    grep -q "runs on $node already" <<<"$out" || die "start again: $out"
}

# With what its XML says now, and asked for on another node.
reboots() {
    local out node other=n1
    say "--- reboot"
    node=$(vm_node c1)
    [[ $node != n1 ]] || other=n2
    vm_remember c1
    on "$node" quickmig vault show c1 --xml |
        sed '0,/<name>c1<\/name>/s//<name>c1<\/name><title>new<\/title>/' \
            >"$QM_LAB_DIR/shared/new.xml"
    on "$node" quickmig vault edit c1 --xml "$SHARED/new.xml"
    out=$(on $other quickmig reboot c1 --json) || die "reboot: $out"
    is "$out" ".state == \"RUNNING\" and .node == \"$node\""
    vm_other_boot c1
    on "$node" virsh dumpxml c1 | grep '<title>new' >/dev/null ||
        die "it was booted from an old XML"
    out=$(on n1 cibadmin --query --scope configuration)
    [[ $out != *c1-reboot-* ]] || die "settings are left: $out"
}

refuses() {
    local out code=0
    say "--- a start that no node can make"
    on n1 quickmig stop c1 >/dev/null
    on n1 cibadmin --create --scope constraints --xml-text \
        "<rsc_location id='never' rsc='c1'><rule id='never-r' score='-INFINITY'>
        <expression id='never-e' attribute='#uname' operation='defined'/></rule>
        </rsc_location>"
    out=$(on n2 quickmig start c1 2>&1) || code=$?
    [[ $code -eq 4 && $out == *'no node may run it'* ]] || die "$code: $out"
    on n1 cibadmin --delete --xpath "//rsc_location[@id='never']"
    vm_wait_node c1 "$(lab_wait_until 60 _runs c1 && vm_node c1)"
    code=0
    on n1 quickmig reboot nobody >/dev/null 2>&1 || code=$?
    [[ $code -eq 3 ]] || die "reboot of nobody: exit code $code"
}

_runs() {
    [[ -n $(vm_node "$1") ]]
}

_has_no_daemon() {
    ! daemon_runs "$1"
}

# Its disk is away for a while, on a node that is not the one that is asked.
storage_elsewhere() {
    local from other=n1
    say "--- another node's storage"
    from=$(vm_node c1)
    [[ $from != n1 ]] || other=n2
    watches $other elsewhere status
    told elsewhere '.vms[0].storage == "open"' 40
    lab cut "$from" storage
    told elsewhere '.vms[0].storage == "reconnecting"' 30
    lab heal "$from" storage
    lab_wait_until 40 _storage_is $other open || die "it is not open again"
    guest_wait_ticks c1 3 60 || die "the guest is silent"
    watch_no_more
}

_storage_is() {
    [[ $(on "$1" quickmig status c1 --json | jq -r '.vms[0].storage') == "$2" ]]
}

# Without its quickmigd nobody can tell what is wrong there.
names_silent_nodes() {
    local out
    say "--- doctor --all without one quickmigd"
    on n3 pkill -x quickmigd
    lab_wait_until 20 _has_no_daemon n3 || die "quickmigd does not end"
    out=$(on n1 quickmig doctor --all --json 2>/dev/null) || true
    is "$out" '[.nodes[] | select(.error != null)] | length == 1 and
        .[0].node == "n3" and (.[0].error | test("does not run on it"))'
    on n3 quickmigd
}

shows_a_death() {
    local began
    say "--- a node dies"
    watch_no_more
    watches n2 death status
    told death '(.nodes | length) == 3' 60
    began=$SECONDS
    lab kill n3
    told death '.nodes | any(.node == "n3" and (.online | not))' 20
    say "seen after $((SECONDS - began)) s"
    watch_no_more
}

_stop_and_start() {
    on n1 quickmig stop c1 >/dev/null
    on n1 quickmig start c1 >/dev/null
    for node in n1 n2 n3; do
        told status-$node '.vms[0].state == "SAVED"'
    done
}

# A page on each node shows 200 VMs: what does that cost?
costs_little() {
    say "--- 200 VMs, watched on three nodes"
    watch_no_more
    many_vms 200
    for node in n1 n2 n3; do
        watches $node status-$node status
        watches $node jobs-$node jobs
    done
    for node in n1 n2 n3; do
        told status-$node '.vms | length == 201' 60
    done
    cheaper_than_polling "watching: 200 VMs on three nodes" quickmig _stop_and_start
}

cluster_up 3
for node in n1 n2 n3; do
    on $node quickmigd
done
VAULT_SIZE=256M vm_create c1 lun -- --ip 10.77.0.121 --memory 96 --fill 8
streams
is_silent
ends_with_reader
watch_no_more
stops_and_starts
reboots
with_all refuses
names_silent_nodes
with_all storage_elsewhere
with_all costs_little
with_all shows_a_death
say "ok"
