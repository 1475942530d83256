#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: cluster/drain has the main case, and functional/planner the other kinds
# timeout: 900
#
# A move, drain or undrain stops no other resource unless it is forced, and a
# refusal changes nothing: with constraints, without capacity, and with random
# constraints.  hosts and capacity give the same verdicts.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
VMS=(a b c)

# expect CODE FILTER ARGUMENT...: quickmig's exit code, and a test of its JSON.
expect() {
    local code=0 want=$1 filter=$2
    shift 2
    OUT=$(on n1 quickmig "$@" --json) || code=$?
    [[ $code -eq $want ]] || die "$* ended with $code, not $want: $OUT"
    jq -e "$filter" <<<"$OUT" >/dev/null || die "$*: not $filter: $OUT"
}

# Constraints, standby and places.
state() {
    local vm
    on n1 cibadmin --query --scope constraints
    on n1 cibadmin --query --scope nodes | grep -E 'standby|drained' || true
    for vm in "${VMS[@]}"; do vm_node "$vm"; done
}

# refused RESOURCE ACTION CAUSE ARGUMENT...
refused() {
    local before
    before=$(state)
    expect 4 ".can_force and any(.effects[]; .harmful and (.resource | test(\"$1\"))
        and .action == \"$2\" and (.cause | test(\"$3\")))" "${@:4}" --yes
    [[ $(state) == "$before" ]] || die "${*:4} has changed something"
}

constrain() { # XML
    on n1 cibadmin --create --scope constraints --xml-text "$1"
    cluster_idle
}

unconstrain() {
    on n1 cibadmin --delete-all --force --xpath '//constraints/*'
    cluster_idle
}

place() { # NODE NODE NODE: of a, b and c
    local vm
    for vm in "${VMS[@]}"; do
        [[ $(vm_node "$vm") == "$1" ]] || expect 0 .moved move "$vm" "$1"
        shift
    done
}

undisturbed() {
    local vm
    for vm in "${VMS[@]}"; do vm_same_boot "$vm"; done
    [[ $(on n1 cibadmin --query) != *'id="cli-'* ]] || die "a constraint is left"
}

anti_colocation() {
    say "--- a and b must run apart, and two nodes are usable"
    constrain "<rsc_colocation id='apart' rsc='a' with-rsc='b' score='-INFINITY'/>"
    expect 0 '.hosts[] | select(.node == "n3") | .eligible and .first_choice and
        .can_fail_over and (.verified | not)' hosts b
    expect 0 '.moved == 0' drain n3 --yes
    refused a stop 'constraint apart' drain n2
    expect 4 '.can_force | not' move a n2
    expect 0 '.others == ["Migrate a ( n1 -> n2 )"]' plan b n1
    constrain "<rsc_location id='not-n2' rsc='a' node='n2' score='-INFINITY'/>"
    refused a stop 'constraint apart' move b n1
    expect 4 '(.possible | not) and .can_force' plan b n1
    expect 0 '.failover_node == null and all(.hosts[]; .here or
        (.eligible | not))' hosts a
    expect 5 'any(.nodes[].stopped[]; .constraint == "apart")' capacity
    on n1 quickmig hosts b
    undisturbed
    say "--- forced, on a terminal"
    on n1 script --quiet --return --command "quickmig drain n2 --force" \
        /dev/null <<<y >"$QM_LAB_DIR/out" || die "$(<"$QM_LAB_DIR/out")"
    grep -zq 'a will be stopped on n1.*y/N.*safe to' "$QM_LAB_DIR/out" ||
        die "not shown first: $(<"$QM_LAB_DIR/out")"
    [[ -z $(vm_node a) && $(vm_node b) == n1 ]] || die "not as it said"
    unconstrain
    expect 0 '.moved == 1' undrain n2
}

no_capacity() {
    local node vm
    say "--- no capacity is left"
    for node in $NODES; do
        on n1 crm_attribute --node "$node" --utilization --name memory --update 2
    done
    for vm in "${VMS[@]}"; do
        on n1 crm_resource -r "$vm" --utilization -p memory -v 1
    done
    on n1 crm_resource -r b --meta -p priority -v 10
    on n1 crm_attribute --name placement-strategy --update balanced
    cluster_idle
    refused '[ac]' stop capacity drain n2
    expect 5 '.nodes[] | select(.name == "n2") | .without_room != []' capacity
    expect 0 '.moved == 0' undrain n3
    say "--- with a third node there is"
    expect 0 '.safe and any(.effects[]; .resource == "b" and .to == "n3")' \
        drain n2 --yes
    expect 0 '.moved == 1' undrain n2
    on n1 crm_attribute --name placement-strategy --delete
    undisturbed
}

together() {
    say "--- c starts after a: they leave together, and return together"
    constrain "<rsc_order id='a-first' first='a' then='c'/>"
    on n1 crm_resource -r a --meta -p allow-migrate -v false
    cluster_idle
    refused c restart 'constraint a-first' move a n3
    on n1 crm_resource -r a --meta -p allow-migrate -v true
    expect 4 '.error.message | test("c would be stopped.*a-first")' stop a
    expect 0 true stop a --force
    [[ -z $(vm_node c) ]] || die "c runs without a"
    expect 0 true start a
    cluster_idle
    place n1 n2 n1
    expect 0 '.safe and .moved == 2' drain n1 --yes
    expect 0 '.moved == 2' undrain n1
    [[ $(vm_node a) == n1 && $(vm_node c) == n1 ]] || die "they did not return"
    undisturbed
    unconstrain
}

# A stop that no simulation can foresee.
surprise() {
    say "--- a resource fails to start elsewhere"
    on n3 mkdir -p /run/only-n3
    configure "<primitive id='app' class='ocf' provider='pacemaker' type='Dummy'>
        <instance_attributes id='app-i'><nvpair id='app-state' name='state'
        value='/run/only-n3/state'/></instance_attributes></primitive>"
    cluster_idle
    [[ $(vm_node app) == n3 ]] || die "app is on '$(vm_node app)'"
    expect 4 '.error.message | test("app, which ran on n3, has stopped")' \
        drain n3 --yes
    on n1 cibadmin --delete --xml-text "<primitive id='app'/>"
    expect 0 true undrain n3
}

random_constraint() { # ID
    local i=$((RANDOM % 2)) scores=(INFINITY -INFINITY -INFINITY 500)
    local first=${VMS[i]} then=${VMS[i + 1 + RANDOM % (2 - i)]}
    local score=${scores[RANDOM % 4]}
    case $((RANDOM % 4)) in
    0) XML="<rsc_order id='$1' first='$first' then='$then'/>" ;;
    1) XML="<rsc_location id='$1' rsc='$then' node='n$((RANDOM % 3 + 1))'
        score='-INFINITY'/>" ;;
    *) XML="<rsc_colocation id='$1' rsc='$then' with-rsc='$first'
        score='$score'/>" ;;
    esac
}

# The starts in Pacemaker's history; a migration is none.
starts() { # NAMES: one letter each
    on n1 cibadmin --query --scope status |
        sed -n 's/.*operation_key="['"$1"'-]_start_0".*transition-key="\([^"]*\)".*/\1/p'
}

random_round() { # SEED
    local before code=0 node spare id started vm others=
    RANDOM=$1
    for id in r1 r2; do
        random_constraint $id
        say "$XML"
        constrain "$XML"
    done
    node=$(vm_node a)
    spare=n$((${node#n} % 3 + 1))
    # With two usable nodes, more drains are refused.
    if (($1 % 2 == 0)); then
        on n1 crm_standby -N "$spare" -v on
        cluster_idle
    fi
    before=$(state)
    # Pacemaker may finish a drained VM's migration with a start (placement.md).
    # It keeps its memory, which "undisturbed" checks.
    for vm in "${VMS[@]}"; do
        [[ $(vm_node "$vm") == "$node" ]] || others+=$vm
    done
    started=$(starts "$others")
    OUT=$(on n1 quickmig drain "$node" --yes --json) || code=$?
    cluster_idle
    say "seed $1: drain $node: $code $(jq -c '[.effects[]?.text]' <<<"$OUT")"
    if ((code != 0)); then
        jq -e 'any(.effects[]; .constraint != null)' <<<"$OUT" >/dev/null ||
            die "no constraint is named: $OUT"
        [[ $(state) == "$before" ]] || die "a refusal has changed something"
    fi
    [[ -z $(comm -13 <(sort <<<"$started") <(starts "$others" | sort)) ]] ||
        jq -e 'any(.effects[]; .vm and (.harmful | not) and
            (.action == "move" or .action == "start"))' <<<"$OUT" >/dev/null ||
        die "a VM on another node was restarted"
    [[ $(state | grep -c '^n[0-9]$') -ge $(grep -c '^n[0-9]$' <<<"$before") ]] ||
        die "a VM was stopped"
    unconstrain
    expect 0 true undrain "$node" --stay
    expect 0 true undrain "$spare" --stay
    undisturbed
}

cluster_up 3
for i in 0 1 2; do
    VAULT_SIZE=256M vm_create "${VMS[i]}" lun mode=quick -- \
        --ip 10.77.0.11$((i + 1)) --memory 96 --fill 8
    constrain "<rsc_location id='home$i' rsc='${VMS[i]}' node='n$((i % 2 + 1))'
        score='50'/>"
    vm_start "${VMS[i]}"
    vm_remember "${VMS[i]}"
done
unconstrain
anti_colocation
place n1 n2 n1
no_capacity
together
surprise
for seed in ${SEEDS:-1 2 6 10}; do
    random_round "$seed"
done
say "ok"
