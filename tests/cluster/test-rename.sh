#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: restarts the whole cluster five times
# timeout: 600
#
# A node gets another name or ID in maintenance mode while its VM runs.  The VM
# keeps running, and fails over when that node fails.  A host that only gets the
# ID of a removed node does not start that node's VM.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

NAME=n3 # what the cluster calls the lab's n3

# Unlike lib.sh's, it does not depend on the nodes' names.
dc_idle() {
    DC_LAST=n1
    [[ $(on n1 timeout 5 crmadmin -qS "$(on n1 timeout 5 crmadmin -qD)") == S_IDLE ]]
}

maintenance() { # true|false
    on n1 crm_attribute --name maintenance-mode --update "$1"
    cluster_idle
}

stop_cluster() {
    local node
    maintenance true
    for node in n3 n2 n1; do lab pacemaker $node stop; done
}

edit_corosync_conf() { # SED_OPTION...
    sed -i "$@" "$QM_LAB_DIR/corosync.conf"
}

is_online() { # NAME...
    local status name
    status=$(on n1 crm_mon --one-shot --output-as=xml) || return 1
    for name; do
        grep -qi "<node name=\"$name\" id=\"[0-9]*\" online=\"true\".* pending=\"false\"" \
            <<<"$status" || return 1
    done
}

start_cluster() { # NODE...
    local node
    for node; do
        on "$node" cp "$QM_LAB_DIR/corosync.conf" /etc/corosync/
        on "$node" corosync
        lab_wait_until 20 on "$node" corosync-cmapctl -g totem.version
    done
    for node; do
        on "$node" setsid -f env PCMK_logfile=/var/log/pacemaker/pacemaker.log \
            pacemakerd -f >/dev/null 2>&1 </dev/null
    done
}

resume_cluster() {
    wait_for_cluster 90 is_online n1 n2 "$NAME" || die "$NAME does not join"
    on n1 crm_resource -r fence_lab -p pcmk_host_list -v "n1 n2 $NAME"
    on n1 crm_resource -r fence_lab -p pcmk_host_map -v "$NAME:n3"
    cluster_idle
    maintenance false
}

rename() { # NAME
    edit_corosync_conf "s/name: $NAME\$/name: $1/"
    NAME=$1
}

move_to_n3() {
    on n1 crm_resource --move -r vm1 -N "$NAME" --force
    cluster_idle
    on n1 crm_resource --clear -r vm1
    cluster_idle
    [[ $(_copies_on n3 vm1) == 1 ]] || die "vm1 does not migrate to $NAME"
    vm_remember vm1
}

fails_over() {
    vm_same_boot vm1
    lab kill n3
    vm_other_boot vm1
    lab start n3 --no-wait
    wait_for_cluster 90 is_online "$NAME" || die "$NAME does not come back"
    cluster_idle
}

new_name() {
    say "--- a fully qualified name, the same ID"
    move_to_n3
    stop_cluster
    rename n3.example.org
    start_cluster n1 n2 n3
    resume_cluster
    [[ $(vm_record vm1 owner) == "$NAME" ]] || die "the record has the old name"
    fails_over
}

new_id() {
    say "--- another ID, the same name"
    move_to_n3
    stop_cluster
    edit_corosync_conf 's/nodeid: 3$/nodeid: 7/'
    start_cluster n1 n2 n3
    resume_cluster
    lab target restart # the gate has to reserve its disk again
    fails_over
}

# Pacemaker 2.1.5 may keep the history and the shutdown request of a node whose name has
# changed only in case.  It then never becomes idle, or stops the node again.
forget_status() { # NODE-ID
    wait_for_cluster 90 dc_idle || die "no idle DC"
    on n1 cibadmin --delete-all --force --xpath "//node_state[@id='$1']/*"
}

# The other nodes keep running, and so keep the name in its old case.
new_case() {
    say "--- the name in capitals"
    move_to_n3
    maintenance true
    lab pacemaker n3 stop
    forget_status 7
    rename "${NAME^^}"
    start_cluster n3
    resume_cluster
    fails_over
}

new_name_and_boot() {
    say "--- renamed and rebooted, without fencing"
    move_to_n3
    stop_cluster
    lab kill n3
    rename third
    start_cluster n1 n2
    lab start n3 --no-wait
    resume_cluster
    vm_other_boot vm1
}

# As doc/guides/cluster-setup.md has it.
drained() {
    local node
    say "--- drained, and renamed while the others keep running"
    move_to_n3
    on n1 quickmig drain "$NAME" --yes
    lab pacemaker n3 stop
    on n1 crm_node --remove "$NAME" --force
    rename drained
    for node in n1 n2; do on $node cp "$QM_LAB_DIR/corosync.conf" /etc/corosync/; done
    on n1 corosync-cfgtool -R
    start_cluster n3
    resume_cluster
    vm_same_boot vm1
    move_to_n3
    fails_over
}

start_is_refused() {
    [[ $(on n1 quickmig status vm1 2>&1) == *"stonith_admin --confirm $NAME"* ]]
}

id_reused() {
    local id
    say "--- removed while its VM runs, and n2 gets its ID"
    move_to_n3
    id=$(on n3 crm_node --cluster-id)
    stop_cluster
    edit_corosync_conf -z -e 's/  node {\n *ring0_addr: 10.77.0.3[^}]*}\n//' \
        -e "s/nodeid: 2\\n/nodeid: $id\\n/"
    start_cluster n1 n2
    wait_for_cluster 90 is_online n1 n2 || die "no cluster"
    on n1 crm_node --remove "$NAME" --force
    maintenance false
    vm_same_boot vm1
    wait_for_cluster 60 start_is_refused || die "$(on n1 quickmig status vm1 2>&1)"
    lab kill n3
    on n1 stonith_admin --confirm "$NAME"
    on n1 crm_resource --cleanup -r vm1
    vm_other_boot vm1
}

cluster_up 3
vm_create vm1 lun
vm_start vm1
for step in ${STEPS:-new_name new_id new_case new_name_and_boot drained id_reused}; do $step; done
say "PASS"
