#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# shares: a cluster of three nodes
# timeout: 400
#
# quickmig drain: a node with several VMs is emptied without one reboot, and only
# then called safe; one whose VM cannot be moved is not put into standby.  The
# VMs are spread over the other nodes; so are those of a node that dies
# afterwards, and the one that was drained takes its share.  A drain that would
# stop another resource is refused.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
VMS="d1 d2 $(with_all echo d3 d4 d5)"

standby_of() { # NODE
    on n1 crm_attribute --type nodes --node "$1" --name standby --query \
        --quiet --default off 2>/dev/null
}

# In a line, for the end of a log: the last drain, and what nodes think of VMs.
why_there() {
    on n3 cibadmin --query --local | grep -oE \
        'name="quickmig-(reason|rating)[^>]*value="[^"]*"' |
        cat "$QM_LAB_DIR/out" - | tr '\n' ';'
}

# A node that could not read a vault in time says no to its VM until its next look.
all_willing() {
    local cib
    cib=$(on n1 cibadmin --query --local) &&
        ! grep -E 'name="quickmig-eligible-[^>]*value="(no|doubt|last)"' <<<"$cib"
}

# Half of them each, but for the odd one.
expect_halves() { # NODE NODE
    local vm node count=(0 0)
    for vm in $VMS; do
        node=$(vm_node "$vm")
        case $node in
        "$1") count[0]=$((count[0] + 1)) ;;
        "$2") count[1]=$((count[1] + 1)) ;;
        *) die "$vm is on '$node'" ;;
        esac
    done
    say "VMs on $1 and $2: ${count[*]}"
    ((count[0] - count[1] <= 1 && count[1] - count[0] <= 1)) ||
        die "not spread: ${count[*]}; $(why_there)"
}

cluster_up 3
for node in n1 n2 n3; do
    on $node quickmigd
done
i=0
for vm in $VMS; do
    i=$((i + 1))
    VAULT_SIZE=256M vm_create "$vm" lun mode=quick -- --ip 10.77.0.11$i \
        --memory 96 --fill 8
done
for vm in $VMS; do
    cat <<CRM
location at-$vm $vm 50: n2
location never-$vm $vm rule -inf: quickmig-eligible-$vm eq no
location where-$vm $vm rule quickmig-rating-$vm: defined quickmig-rating-$vm
CRM
done >"$QM_LAB_DIR/shared/locations"
on n1 crm configure load update "$SHARED/locations"
for vm in $VMS; do
    on n1 crm resource start "$vm"
done
cluster_idle 180
for vm in $VMS; do
    guest_wait_ticks "$vm" 5 60 || die "$vm does not tick"
    [[ $(vm_node "$vm") == n2 ]] || die "$vm is on $(vm_node "$vm")"
    vm_remember "$vm"
done

stays() {
    local code=0
    say "--- a VM that cannot be moved"
    on n1 crm configure location only-d1 d1 rule -inf: '#uname' ne n2
    on n1 quickmig drain n2 --yes --parallel 1 >"$QM_LAB_DIR/out" 2>&1 || code=$?
    cat "$QM_LAB_DIR/out"
    [[ $code -eq 4 ]] || die "exit code $code instead of 4"
    [[ $(standby_of n2) == off ]] || die "n2 is in standby"
    [[ $(vm_node d1) == n2 ]] || die "d1 left n2"
    on n1 crm --force configure delete only-d1
    cluster_idle
}
with_all stays

# With a home that outweighs its stickiness it would go back at once.
on n1 crm configure location home-d1 d1 500: n2
kept_away() {
    say "--- a VM is moved away from its home"
    on n1 quickmig move d1 n1 --yes 2>&1 | tee "$QM_LAB_DIR/out"
    cluster_idle
    [[ $(vm_node d1) == n1 ]] || die "d1 went back to $(vm_node d1)"
    grep -q 'crm_resource --clear --resource d1' "$QM_LAB_DIR/out" ||
        die "it does not say what keeps it there"
    on n1 crm_resource --clear --resource d1
    vm_wait_node d1 n2
}
with_all kept_away
generation=$(vm_record d1 generation)

say "--- a drain that would stop a resource on another node is refused"
on n1 cibadmin --modify --allow-create --scope configuration --xml-text \
    "<configuration><resources><primitive id='app' class='ocf'
    provider='pacemaker' type='Dummy'/></resources><constraints>
    <rsc_colocation id='apart' rsc='app' with-rsc='d1' score='-INFINITY'/>
    <rsc_location id='app-not-n3' rsc='app' node='n3' score='-INFINITY'/>
    <rsc_location id='d1-not-n3' rsc='d1' node='n3' score='-INFINITY'/>
    </constraints></configuration>"
code=0
on n3 quickmig drain n2 --yes >"$QM_LAB_DIR/out" 2>&1 || code=$?
if [[ $code -ne 4 || $(standby_of n2) != off || $(vm_node d2) != n2 ]] ||
    ! grep -q 'app would be stopped on n1 (colocation constraint apart)' \
        "$QM_LAB_DIR/out"; then
    die "exit code $code: $(<"$QM_LAB_DIR/out")"
fi
on n1 cibadmin --delete-all --force --xpath \
    "//constraints/*[@rsc='app' or @id='d1-not-n3'] | //primitive[@id='app']"

say "--- drain"
# shellcheck disable=SC2086 # several
on n1 crm --force configure delete ${VMS//d/at-d}
cluster_idle
lab_wait_until 90 all_willing || die "a node refuses a VM"
on n3 quickmig drain n2 --yes 2>&1 | tee "$QM_LAB_DIR/out" || die "drain"
grep -q 'safe to switch it off' "$QM_LAB_DIR/out" || die "it does not say so"
[[ $(standby_of n2) == on ]] || die "n2 is not in standby"
expect_halves n1 n3
for vm in $VMS; do
    vm_same_boot "$vm"
done
[[ $(vm_record d1 generation) == $((generation + 1)) ]] ||
    die "d1 went back and forth"
on n1 crm --force configure delete home-d1
left=$(on n2 virsh -q list --name) || die "virsh"
[[ -z $left ]] || die "a domain is left on n2: $left"
left=$(on n1 cibadmin --query --local --scope constraints) || die "cibadmin"
[[ $left != *'id="cli-'* ]] || die "a constraint is left"

say "--- undrain: what ran there comes back, but what was stopped"
on n1 quickmig stop d2 >/dev/null
out=$(on n1 quickmig undrain n2 --json) || die "undrain: $out"
jq -e ".node == \"n2\" and .moved == $(wc -w <<<"$VMS") - 1 and .stayed == []" \
    <<<"$out" >/dev/null || die "undrain: $out"
[[ $(standby_of n2) == off ]] || die "n2 is still in standby"
cluster_idle
[[ $(vm_node d1) == n2 && -z $(vm_node d2) ]] || die "d1 or d2 is elsewhere"
vm_same_boot d1
on n1 quickmig start d2 >/dev/null

undrain_stay() {
    local out
    say "--- undrain --stay"
    lab_wait_until 90 all_willing || die "a node refuses a VM"
    on n3 quickmig drain n2 --yes 2>&1 | tee "$QM_LAB_DIR/out"
    on n1 quickmig undrain n2 --stay
    cluster_idle
    expect_halves n1 n3
    out=$(on n1 quickmig undrain n2 --json)
    jq -e '.moved == 0' <<<"$out" >/dev/null || die "the note was kept: $out"
    expect_halves n1 n3
}
with_all undrain_stay

evens_out() {
    local out vm memory
    say "--- balance"
    lab_wait_until 60 all_measured || die "no memory of a node is known"
    memory=$(on n1 crm_attribute --node n1 --utilization --name memory --query \
        --quiet)
    for vm in $VMS; do
        on n1 crm_resource -r "$vm" --utilization -p memory -v $((memory / 5))
    done
    all_on_n1
    out=$(on n3 quickmig balance --dry-run --json)
    jq -e '.dry_run and (.moves | length) > 0 and (.moves | all(.moved | not))' \
        <<<"$out" >/dev/null || die "balance --dry-run: $out"
    for vm in $VMS; do
        [[ $(vm_node "$vm") == n1 ]] || die "a dry run has moved $vm"
    done
    out=$(on n3 quickmig balance --yes --json) || die "balance: $out"
    jq -e '.moves | all(.from == "n1" and .moved)' <<<"$out" >/dev/null ||
        die "balance: $out"
    [[ $(on n3 quickmig balance --dry-run --json | jq '.moves | length') == 0 ]] ||
        die "it would go on moving"
    for vm in $VMS; do
        vm_same_boot "$vm"
    done
}

all_on_n1() {
    for vm in $VMS; do
        [[ $(vm_node "$vm") == n1 ]] || on n1 quickmig move "$vm" n1 --yes
    done
    lab_wait_until 90 all_willing || die "a node refuses a VM"
}

# By the first survey on each of them.
all_measured() {
    local node
    for node in n1 n2 n3; do
        on n1 crm_attribute --node $node --utilization --name memory --query ||
            return 1
    done
}

is_even() {
    [[ $(on n3 quickmig balance --dry-run --json | jq .apart_percent) -le 20 ]]
}

# By itself, of what has been uneven for a while.
unasked() {
    say "--- quickmigd evens out"
    node_daemons_up
    on n1 crm_resource -r node -p balance -v yes
    cluster_idle
    all_on_n1
    ! is_even || die "it is even already"
    for node in n1 n2 n3; do
        on $node quickmigd --survey
    done
    ! is_even || die "it did not wait"
    on n1 test -e /run/quickmig/survey/uneven || die "n1 does not notice it"
    on n1 touch -d '10 minutes ago' /run/quickmig/survey/uneven
    on n1 quickmigd --survey
    lab_wait_until 90 is_even || die "it is not evened out"
    cluster_idle
    on n1 crm_resource -r node -d balance
    cluster_idle
}

all_run() {
    local vm
    for vm in $VMS; do
        [[ $(vm_node "$vm") =~ ^n[23]$ ]] || return 1
    done
}

node_dies() {
    local node
    say "--- a node dies"
    for node in n1 n2 n3; do
        on $node quickmigd --survey
    done
    lab kill n1
    lab_wait_until 120 all_run || die "not all VMs run again"
    expect_halves n2 n3
}
evens_out
with_all unasked
with_all node_dies

code=0
on n3 quickmig drain nowhere --yes || code=$?
[[ $code -eq 3 ]] || die "a node that is not there: exit code $code"
say "ok"
