#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 600
# shares: a cluster of three nodes
#
# No parameter causes an outage: changes right after a probe, invalid values, and
# values that one node does not understand.
#
#   test-parameters.sh [STEP...]    only these steps
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

expect() { # CODE REGEX ARGUMENT...: of quickmig
    local code=0 out
    out=$(on n1 quickmig "${@:3}" 2>&1) || code=$?
    [[ $code == "$1" && $out =~ $2 ]] || die "quickmig ${*:3}: exit $code: $out"
}

set_unchecked() { # NAME=VALUE...
    local pair
    for pair; do
        on n1 crm_resource -r web -p "${pair%%=*}" -v "${pair#*=}" >/dev/null
    done
}

remember() {
    GENERATION=$(vm_record web generation)
}

expect_undisturbed() {
    cluster_idle
    [[ $(vm_record web state) == RUNNING &&
        $(vm_record web generation) == "$GENERATION" ]] || die "web was stopped"
}

has_no_duplicate() {
    local cib
    cib=$(on n1 cibadmin --query) && [[ $cib != *'"web_last_failure_0"'* ]]
}

# Pacemaker logs this since 2.1.7.
caused_no_election() {
    is_false grep 'an election after .* triggered by quickmig' \
        "$QM_LAB_DIR"/nodes/*/log/pacemaker/pacemaker.log
}

reprobe() {
    on n1 crm_resource --refresh -r web >/dev/null
    cluster_idle
}

add_parameters() { # XML
    on n1 cibadmin --modify --scope resources --xml-text "<primitive id='web'>$1</primitive>"
}

# A set of parameters that applies only on that node.
override_on() { # NODE NAME VALUE
    add_parameters "<instance_attributes id='only' score='10'>
        <rule id='only-rule' score='INFINITY'>
        <expression id='only-node' attribute='#uname' operation='eq' value='$1'/></rule>
        <nvpair id='only-value' name='$2' value='$3'/></instance_attributes>"
}

end_override() {
    on n1 cibadmin --delete --xml-text "<instance_attributes id='only'/>"
}

protect_web() {
    lab vm-xml web --disk-url "$(vm_lun web-disk 64M)" --live-safe >"$QM_LAB_DIR/web.xml"
    on n1 virsh -q define "$QM_LAB_DIR/web.xml"
    on n1 virsh -q start web
    guest_wait_ticks web 3 60 || die "web does not tick"
    VM_VAULT[web]=$(vm_lun web-vault 512M)
    on n1 quickmig protect web --vault "${VM_VAULT[web]}"
    has_no_duplicate || die "protect leaves the duplicate of its probe"
}

step_after_protect() {
    say "Pacemaker's tools change a parameter right after protect"
    set_unchecked threads=1
    expect_undisturbed
}

step_set() {
    local daemon
    say "set, after a probe whose duplicate quickmigd has not removed"
    daemon=$(on n1 pgrep -xo quickmigd)
    on n1 kill -STOP "$daemon"
    reprobe
    expect 0 'downtime_limit is now 1500ms' set web downtime_limit=1.5s max_throttle=80%
    on n1 kill -CONT "$daemon"
    expect 2 'expected auto save shutdown' set web downtime_limit=7 stop_action=shutdwn
    expect 2 'unknown parameter' set web downtime=7
    expect 2 'NAME=VALUE' set web downtime_limit
    expect 4 'vault move' set web vault=/srv/other
    expect 4 'needs migration_uri' set web mode=direct
    expect 4 'secret' set web image_secret=5ca1ab1e-0000-4000-8000-000000000bad
    expect 0 'would be 7ms' set web downtime_limit=7 --dry-run
    expect 0 'max_throttle +set +80%' set web --list
    [[ $(on n1 crm_resource -r web -g downtime_limit) == 1500 ]] || die "not stored as 1500"
    on n2 quickmig set web max_throttle= --json | jq -e '.changed and
        (.parameters[0] | .value == "99" and .previous == "80" and (.configured | not))'
    expect_undisturbed
}

stop_leaves() { # STATE
    on n1 crm_resource -r web --meta -p target-role -v Stopped
    cluster_idle
    [[ $(vm_record web state) == "$1" ]] || die "web is $(vm_record web state), not $1"
    vm_start web
}

migrate() {
    if [[ $(vm_node web) == n1 ]]; then vm_move web n2; else vm_move web n1; fi
}

step_after_migration() {
    say "a stop uses what was set before the VM migrated, and after"
    expect 0 '' set web stop_action=poweroff
    migrate
    stop_leaves OFF
    migrate
    expect 0 '' set web stop_action=save
    stop_leaves SAVED
    [[ $(vm_node web) == n1 ]] || vm_move web n1 # as the other steps expect
}

step_after_probe() {
    say "quickmigd removes a probe's duplicate without waiting for its survey"
    reprobe
    LAB_PATIENCE=1 wait_for_cluster 15 has_no_duplicate || die "the duplicate stays"
    set_unchecked threads=2
    expect_undisturbed
}

step_rule() {
    say "set does not claim a change that a rule overrides"
    override_on "$(vm_node web)" compress lz4
    expect 4 'from a rule' set web compress=none
    end_override
    expect_undisturbed
}

step_later_vault() {
    say "n3 does not know the vault's kind of address"
    override_on n3 vault nvme://array/1
    reprobe
    expect_undisturbed
    on n1 cibadmin --query --xpath "//lrm_rsc_op[@on_node='n3' and @rc-code='5']" >/dev/null
    agent n1 web monitor OCF_RESKEY_vault=nvme://array/1 || die "its own node denies it"
    end_override
    reprobe
    wait_for_cluster 60 has_no_duplicate || die "the duplicate stays"
}

step_invalid() {
    say "invalid values are reported, and the VM runs and migrates"
    set_unchecked downtime_limit=500ms stop_action=shutdwn compress=gzip bogus=1
    expect_undisturbed
    expect 0 'stop_action="shutdwn".*using save.*compress="gzip".*using auto' status
    expect 6 'quickmig set web stop_action=.*unknown parameter "bogus"' doctor
    log_count_exceeds n1 'compress="gzip".*using auto' 0 || die "not logged"
    vm_remember web
    expect 0 '' move web n2 --yes
    vm_wait_node web n2
    vm_same_boot web
    remember
    expect 0 'bogus is now unset' set web bogus= stop_action= compress= downtime_limit=
    expect_undisturbed
}

runs_elsewhere() { # NODE
    [[ $(vm_node web) == n? && $(vm_node web) != "$1" &&
        $(guest_boot_id web) != "${VM_BOOT[web]}" ]]
}

step_failover() {
    say "it fails over with invalid values"
    [[ $(vm_node web) == n2 ]] || vm_move web n2
    remember
    set_unchecked mode=warp reconnect_limit=1G allow_unfenced=maybe image_secret=x network_map=x
    expect_undisturbed
    vm_remember web
    lab kill n2
    wait_for_cluster 120 runs_elsewhere n2 || die "no failover"
    vm_other_boot web
    expect 0 '' set web mode= reconnect_limit= allow_unfenced= image_secret= network_map=
}

step_small_vault() {
    local node
    say "a vault without space for the memory can be edited, moved and rebuilt"
    lab vm-xml db --disk-url "$(vm_lun db-disk 64M)" >"$QM_LAB_DIR/db.xml"
    on n1 virsh -q define "$QM_LAB_DIR/db.xml"
    on n1 quickmig protect db --vault "$(vm_lun db-first 8M)" \
        --migration-uri 'qemu+ssh://%n/system' --stop-action shutdown
    on n1 quickmig start db
    node=$(vm_node db)
    on "$node" virsh -q setmaxmem db 333M --config
    on "$node" env VISUAL="sed -i s/340992/454656/" quickmig edit db
    VM_VAULT[db]=$(vm_lun db-vault 8M)
    on "$node" quickmig vault move db --vault "${VM_VAULT[db]}"
    cluster_idle
    dd if=/dev/zero of="$QM_LAB_DIR/luns/db-vault.img" bs=1M count=8 conv=notrunc status=none
    on "$node" quickmig vault rebuild db
    expect 0 '>454656</memory>' vault show db --xml
    expect 4 'has space for' set db stop_action=save
    on n1 quickmig poweroff db
}

steps=(after_protect set)
! wants_all after_migration after_probe rule later_vault invalid small_vault failover ||
    steps=(after_protect set after_migration after_probe rule later_vault invalid small_vault failover)
[[ $# -eq 0 ]] || steps=("$@")
cluster_up 3
protect_web
for step in "${steps[@]}"; do
    remember
    "step_$step"
done
[[ $(vm_copies web) == 1 ]] || die "web has $(vm_copies web) copies"
caused_no_election || die "quickmig has started a DC election"
say ok
