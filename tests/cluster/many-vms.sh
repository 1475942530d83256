# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# For tests of those who watch many VMs, sourced after lib.sh.
#
#   many_vms N                     N VMs that are off, in no time: no node may
#                                  have them, so Pacemaker asks nobody
#   many_vms_gone                  without them
#   ticks_of NAME...               processor time of these programs on all nodes,
#                                  children included, in 1/100 s
#   cheaper_than_polling WHO PROGRAMS COMMAND...
#                                  during COMMAND and the next minute, PROGRAMS use
#                                  less CPU time than polling the status would

many_vms() {
    local i node primitives='' constraints=''
    vm_disk_create many file >/dev/null
    lab vm-xml many --disk-file "$SHARED/many.img" >"$QM_LAB_DIR/shared/many.xml"
    # shellcheck disable=SC2016 # for the node's shell
    on n1 sh -c 'for i in $(seq '"$1"'); do
        read -r uuid </proc/sys/kernel/random/uuid
        mkdir '"$SHARED"'/many$i
        sed "s,<name>many,<name>many$i,; s,<uuid>[^<]*,<uuid>$uuid," '"$SHARED"'/many.xml |
            quickmig vault create '"$SHARED"'/many$i --no-check --xml - \
                >/dev/null 2>'"$SHARED"'/many.err || exit 1
        done' || die "no vaults: $(<"$QM_LAB_DIR/shared/many.err")"
    for ((i = 1; i <= $1; i++)); do
        primitives+=$(primitive "many$i" VirtualMachine \
            vault="$SHARED/many$i" -- \
            target-role=Stopped -- start=20s stop=20s monitor=20s)
        for node in $NODES; do
            constraints+="<rsc_location id='many$i-$node' rsc='many$i'
                node='$node' score='-INFINITY' resource-discovery='never'/>"
        done
    done
    configure_all "$primitives" "$constraints"
    cluster_idle
}

many_vms_gone() {
    on n1 cibadmin --delete-all --force \
        --xpath "//constraints/rsc_location[starts-with(@rsc, 'many')]"
    on n1 cibadmin --delete-all --force \
        --xpath "//resources/primitive[starts-with(@id, 'many')]"
    cluster_idle
}

ticks_of() {
    local node name
    for node in $NODES; do
        for name in "$@"; do
            # shellcheck disable=SC2016 # for the node's shell
            on "$node" sh -c 'for p in $(pgrep -x "$1"); do
                cut -d")" -f2- /proc/$p/stat | cut -d" " -f13-16; done' sh "$name"
        done
    done | tr ' ' '\n' | paste -sd+ | bc
}

# The CPU time of one "quickmig status" on each node.
ticks_of_status() {
    local node
    for node in $NODES; do
        # shellcheck disable=SC2016 # for the node's shell
        on "$node" sh -c 'quickmig status --json >/dev/null
            cut -d")" -f2- /proc/$$/stat | cut -d" " -f15-16'
    done | tr ' ' '\n' | paste -sd+ | bc
}

cheaper_than_polling() { # WHO PROGRAMS COMMAND...
    local interval=30 programs began used polling seconds=$SECONDS
    read -ra programs <<<"$2"
    began=$(ticks_of "${programs[@]}")
    "${@:3}"
    timeout 60 tail -f /dev/null || true
    used=$(($(ticks_of "${programs[@]}") - began))
    seconds=$((SECONDS - seconds))
    polling=$(($(ticks_of_status) * seconds / interval))
    echo "shown: $1 for $seconds s, with a stop and a start:" \
        "$((used / seconds)).$((used * 10 / seconds % 10)) % of a processor," \
        "$((100 * used / polling)) % of polling every $interval s"
    [[ $used -lt $polling ]] || die "watching took $used ticks, polling would take $polling"
}
