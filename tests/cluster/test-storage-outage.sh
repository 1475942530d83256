#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# shares: a cluster of three nodes
# timeout: 600
#
# A VM whose start failed on every node for its storage starts by itself when
# the storage is back.  Until then the failures stay visible.
# Arguments: the steps to run.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

GUEST=(--tick 500 --disk 500 --verify 10)

failed_nodes() { # VM
    on n1 cibadmin --query --scope status |
        grep -c "name=\"fail-count-$1#start_0\"" || true
}

has_failed_on() { # VM COUNT
    [[ $(failed_nodes "$1") == "$2" ]]
}

await_failures() { # VM COUNT
    LAB_POLL=1 lab_wait_until 120 has_failed_on "$@" ||
        die "$1 has failed on $(failed_nodes "$1") nodes, not $2"
}

set_role() { # VM ROLE
    ask_cluster crm_resource -r "$1" --meta -p target-role -v "$2"
}

cleanups() { # VM
    cat "$QM_LAB_DIR"/nodes/*/log/quickmig/quickmig.log |
        grep -c "$1: its storage is reachable again" || true
}

has_polled() { # NODE VM COUNT
    [[ $(on "$1" sed -n 's/^polls=//p' \
        "/run/quickmig/reconcile/$2.memo" 2>/dev/null) -ge $3 ]]
}

starts_by_itself() { # VM
    local began=$SECONDS
    wait_for_cluster 90 is_running "$1" || die "$1 stays down"
    say "$1 runs $((SECONDS - began)) s after its storage came back"
    guest_wait_ticks "$1" 2 60 || die "$1 does not tick"
    [[ $(vm_copies "$1") == 1 ]] || die "$(vm_copies "$1") copies of $1"
}

is_running() { # VM
    [[ $(vm_record "$1" state) == RUNNING && -n $(vm_node "$1") ]]
}

# A start then waits about ten seconds for its storage.
shorten_start() { # VM
    on n1 cibadmin --modify --xml-text "<op id='$1-start-0' timeout='30s'/>"
}

hide() { # FILE
    mv "$QM_LAB_DIR/shared/$1" "$QM_LAB_DIR/shared/$1.away"
}

reveal() { # FILE
    mv "$QM_LAB_DIR/shared/$1.away" "$QM_LAB_DIR/shared/$1"
}

disk_file() {
    say "--- a disk's file system is missing"
    vm_create files file -- "${GUEST[@]}"
    hide files.img
    set_role files Started
    await_failures files 3
    lab_wait_until 30 has_polled n3 files 1 || die "nobody polls"
    [[ $(cleanups files) == 0 ]] || die "a cleanup during the outage"
    reveal files.img
    starts_by_itself files
}

# The nodes on which it does not run are usable again, too.
saved_directory() {
    say "--- the vault's directory is missing; quickmigd restarts meanwhile"
    await_failures files 0
    vm_remember files
    on n1 quickmig stop files
    shorten_start files
    hide files
    set_role files Started
    await_failures files 3
    set_role node-clone Stopped
    cluster_idle
    reveal files
    set_role node-clone Started
    starts_by_itself files
    vm_same_boot files
    on n1 quickmig poweroff files
}

other_causes() {
    say "--- another cause, and a VM that is stopped during the outage"
    vm_create odd file -- "${GUEST[@]}" --ip 10.77.0.109 --bridge br9
    vm_create off file -- "${GUEST[@]}"
    # Without a survey no node declines in advance.
    set_role node-clone Stopped
    cluster_idle
    hide off.img
    set_role odd Started
    set_role off Started
    await_failures odd 3
    await_failures off 3
    set_role off Stopped
    set_role node-clone Started
    reveal off.img
    await_failures off 0
    cluster_idle
    vm_is_gone off || die "a stopped VM was started"
    [[ $(cleanups odd) == 0 ]] || die "another cause is taken for an outage"
    set_role odd Stopped
}

nbd_start() { # EXPORT
    on sw qemu-nbd --fork --persistent --shared 8 --format raw \
        --bind 10.78.0.254 --export-name "$1" "$QM_LAB_DIR/shared/$1.img"
}

nbd_signal() { # SIGNAL
    on sw kill "-$1" "$(on sw pgrep -x qemu-nbd)"
}

nbd_vm() { # VM
    local source="<source protocol='nbd' name='$1'><host name='10.78.0.254'/></source>"
    vm_create "$1" file -- "${GUEST[@]}"
    sed "s|<disk type='file'|<disk type='network'|; s|<source file=[^>]*>|$source|" \
        "$QM_LAB_DIR/$1.xml" | on n1 quickmig vault edit "$1" --xml -
}

has_no_probe() { # NODE
    is_false on "$1" pgrep -f 'guest=[q]uickmig-probe' &&
        [[ $(on "$1" virsh -q list --all --name) != *quickmig-probe* ]]
}

# Only QEMU can open it, as with RBD and Gluster.
network_disk() {
    local before node
    say "--- an NBD server is down"
    nbd_vm net
    set_role net Started
    await_failures net 3
    lab_wait_until 30 has_polled n3 net 1 || die "nobody polls"
    [[ $(cleanups net) == 0 ]] || die "a cleanup during the outage"
    nbd_start net
    starts_by_itself net
    await_failures net 0
    say "--- it hangs while the VM is saved"
    vm_remember net
    on n1 quickmig stop net
    shorten_start net
    before=$(cleanups net)
    nbd_signal STOP
    set_role net Started
    await_failures net 3
    lab_wait_until 60 has_polled n1 net 1 || die "nobody polls"
    [[ $(cleanups net) == "$before" ]] || die "a cleanup during the outage"
    nbd_signal CONT
    starts_by_itself net
    vm_same_boot net
    await_failures net 0
    on n1 quickmig poweroff net
    say "--- it answers, and the start fails for another cause"
    on n1 quickmig vault show net --xml | sed "s|type='raw'|type='qcow2'|" |
        on n1 quickmig vault edit net --xml -
    set_role net Started
    await_failures net 3
    cluster_idle
    for node in $NODES; do
        on "$node" test ! -e /run/quickmig/storage-wait/net.ini ||
            die "$node takes it for an outage"
        has_no_probe "$node" || die "a probe is left on $node"
    done
    set_role net Stopped
    nbd_signal KILL
}

luns() {
    local dc node
    say "--- the target is down for too long, and comes back for one node"
    vm_create san lun on_storage_loss=auto reconnect_limit=5 -- "${GUEST[@]}"
    shorten_start san
    vm_start san
    vm_remember san
    lab target kill
    await_failures san 3
    cluster_idle
    grep -q 'san is down' <<<"$(on n1 quickmig status 2>&1 || true)" ||
        die "status does not say that it is down"
    dc=$DC_LAST
    say "Pacemaker stops on the DC, $dc"
    lab pacemaker "$dc" stop
    for node in $NODES; do [[ $node == "$dc" ]] || break; done
    lab cut "$node" storage
    [[ $(cleanups san) == 0 ]] || die "a cleanup during the outage"
    lab target start
    vm_other_boot san
    [[ $(vm_node san) != "$node" ]] || die "it runs without its storage"
    [[ $(cleanups san) == 1 ]] || die "$(cleanups san) cleanups, not one"
    lab heal "$node" storage
    lab pacemaker "$dc" start
    wait_for_cluster 120 all_online
    await_failures san 0
}

cluster_up 3
node_daemons_up
if [[ $# -gt 0 ]]; then
    for step; do $step; done
    exit
fi
disk_file
with_all saved_directory
with_all other_causes
with_all network_disk
with_all luns
[[ ! -s $QM_LAB_DIR/fence.log ]] || die "a node was fenced"
say "ok"
