#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 1100
# all: each case takes minutes; sim/scenarios has them, too
#
# A stopped libvirtd, a wrong clock, a name that cannot be resolved, or an array that is away for
# all nodes costs a running guest nothing.
#
#   test-management.sh [STEP...]
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/pools.sh
. "$(dirname "$0")/pools.sh"
# shellcheck source=tests/cluster/share-outage.sh
. "$(dirname "$0")/share-outage.sh"

has_event() { # TYPE
    on n2 quickmig events --json | jq -e "any(.events[]; .type == \"$1\")" >/dev/null
}

stopped_libvirtd() {
    local node
    say "libvirtd is stopped"
    node=$(vm_node web)
    vm_remember web
    lab libvirtd "$node" stop
    LAB_POLL=2 lab_wait_until 120 has_event libvirt-down || die "it is not reported"
    has_not_failed web
    say "a stop waits for it"
    on n2 crm_resource -r web --meta -p target-role -v Stopped
    await_postponed web
    on n2 crm_resource -r web --meta -p target-role -v Started
    lab libvirtd "$node" start
    await_no_hold
    vm_same_boot web
}

wrong_clock() {
    local node
    say "the clock of n3 is two hours behind"
    [[ $(vm_node web) == n2 ]] || ends n1 0 quickmig move web n2
    lab pacemaker n3 stop
    QM_LAB_ENVIRONMENT="LD_PRELOAD=$QM_BUILD/tests/cluster/.libs/skewed-clock.so QM_SKEW_S=-7200" \
        lab pacemaker n3 start
    lab_wait_until 60 daemon_runs n3 || die "n3 has no quickmigd"
    cluster_idle
    vm_remember web
    for node in n3 n1 n3; do
        vm_move web $node
    done
    on n1 crm_attribute --name unrelated --update 1
    cluster_idle
    vm_same_boot web
    expired_migration
}

has_left_n3() {
    [[ $(vm_node web) == n[12] ]]
}

# Direct migration fails without a migration_uri.
expired_migration() {
    say "a failed migration seems to have expired at once"
    ends n1 0 quickmig set web stop_action=save
    on n1 crm_resource -r web -p mode -v direct
    on n1 crm_resource -r web --meta -p failure-timeout -v 600s
    cluster_idle
    on n1 crm_attribute --node n3 --name standby --update on
    lab_wait_until 60 has_left_n3 || die "it stays on n3"
    cluster_idle
    vm_same_boot web
    on n1 crm_attribute --node n3 --name standby --delete
    on n1 crm_resource -r web -d mode
    on n1 crm_resource -r web --meta -d failure-timeout
    on n1 crm_resource --cleanup
    cluster_idle
}

fencings_of_n3_are() { # COUNT
    on n2 quickmig events --json |
        jq -e "[.events[] | select(.type == \"node-fenced\" and .subject == \"n3\")] | length == $1" >/dev/null
}

# As if n1 had noted the first one while its clock was two hours ahead.
fencing_in_the_future() {
    say "a fencing is reported after one that is dated in the future"
    [[ $(vm_node web) != n3 ]] || ends n1 0 quickmig move web n2
    printf '[earlier-boot]\nid=%032d@1\nfate=6\nwitnessed=true\ntime_us=%s000000\n' \
        1 $(($(date +%s) + 7200)) |
        on n1 tee /var/lib/quickmig/nodes/n3
    lab pacemaker n3 stop
    lab_wait_until 60 fencings_of_n3_are 1 || die "the first one is not reported"
    lab pacemaker n3 start
    lab_wait_until 60 has_event node-returned || die "n3 does not return"
    on n1 stonith_admin --reboot n3
    lab_wait_until 30 fencings_of_n3_are 2 || die "the second one is not reported"
    lab start n3
    lab_wait_until 60 daemon_runs n3 || die "n3 has no quickmigd"
    cluster_idle
    fencings_of_n3_are 2 || die "it is reported again"
}

# The gate needs the name to log in again, and a monitor to read the vault.
lost_name() {
    local node disk vault
    say "the array's name cannot be resolved"
    for node in n1 n2 n3; do
        on $node sh -c 'echo "10.78.0.254 array" >>/etc/hosts'
    done
    disk=$(lab lun create db-disk 64M) vault=$(lab lun create db-vault 512M)
    plain_vm n1 db --disk-url "${disk/10.78.0.254/array}" --tick 1000 --disk 1000 --live-safe
    VM_VAULT[db]=$vault
    ends n1 0 quickmig protect db --vault "${vault/10.78.0.254/array}"
    cluster_idle
    vm_remember db
    for node in n1 n2 n3; do
        on $node sed -i '/ array$/d' /etc/hosts
        is_refused on $node getent hosts array || die "$node still resolves it"
    done
    lab target restart
    on n1 crm_resource --refresh --resource db
    cluster_idle
    vm_same_boot db
    has_not_failed db
    say "a node that has never resolved it cannot take the VM"
    ends n1 4 quickmig move db n2
    says "n2 \(aborted the migration\|cannot run it\): .*array"
    vm_same_boot db
}

cut_destination() {
    local to=n2
    say "a destination that cannot reach the array says so"
    [[ $(vm_node web) != n2 ]] || to=n3
    vm_remember web
    lab cut "$to" storage
    ends n1 4 quickmig move web "$to"
    says "$to aborted the migration: .*10.78.0.254"
    lab heal "$to"
    vm_same_boot web
}

frozen_array() {
    say "the array is away for longer than reconnect_limit"
    vm_remember web
    lab target freeze
    stays_until $((SECONDS + 140))
    lab target thaw
    cluster_idle
    vm_same_boot web
}

# With on_storage_loss=auto the guest is powered off.
returning_array() {
    local node before
    say "the VM stays where it is booted when the array returns"
    ends n1 0 quickmig set web on_storage_loss=auto reconnect_limit=5 stop_action=save
    cluster_idle
    vm_remember web
    before=$(saves)
    lab target freeze
    LAB_POLL=2 lab_wait_until 300 has_failed_start || die "its start does not fail"
    lab target thaw
    vm_other_boot web
    node=$(vm_node web)
    LAB_POLL=2 lab_wait_until 120 is_false has_failed_start || die "a failed start is left"
    cluster_idle
    [[ $(vm_node web) == "$node" && $(saves) == "$before" ]] || die "it has left $node"
}

has_failed_start() {
    cib_has "//nvpair[starts-with(@name,'fail-count-web#start')]"
}

saves() {
    cat "$(log_of n1)" "$(log_of n2)" "$(log_of n3)" | grep -c 'RUNNING -> SAVING' || true
}

cluster_up 3
plain_vm n1 web --disk-url "$(lab lun create web-disk 64M)" --tick 1000 --disk 1000 --live-safe
VM_VAULT[web]=$(lab lun create web-vault 512M)
ends n1 0 quickmig protect web --vault "${VM_VAULT[web]}"
ends n1 0 quickmig set web stop_action=shutdown
cluster_idle
[[ $# -gt 0 ]] || set -- frozen_array stopped_libvirtd returning_array wrong_clock lost_name \
    cut_destination fencing_in_the_future
for step; do "$step"; done
say ok
