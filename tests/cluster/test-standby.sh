#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# shares: a cluster of three nodes
# all: five guests take a while to boot
# timeout: 900
#
# Pacemaker's own standby empties a node of five VMs: several move at a time, and
# all keep their memory.  So they do when the standby is cancelled in the middle.
# When a target dies in the middle, only those that ran there already are booted,
# once.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

VMS='s1 s2 s3 s4 s5'
declare -A SIZE GENERATION # of a VM's console, and its record's

# s1 takes longer to migrate than the others.
guest_options() { # NUMBER
    echo --ip "10.77.0.11$1" --memory 96 --fill $(($1 == 1 ? 32 : 8)) --live-safe
}

# The first one as people do it, which sets up the cluster, too.
protect_first() {
    local disk
    read -ra disk <<<"$(vm_disk_create s1 lun)"
    # shellcheck disable=SC2046 # several
    lab vm-xml s1 "${disk[@]}" $(guest_options 1) >"$QM_LAB_DIR/s1.xml"
    VM_VAULT[s1]=$(vm_lun s1-vault 272M)
    on n1 quickmig protect s1 --xml "$QM_LAB_DIR/s1.xml" \
        --vault "${VM_VAULT[s1]}" --stopped || die "protect"
}

# They come back to n1 by themselves.
make_vms() {
    local i
    protect_first
    for i in 2 3 4 5; do
        # shellcheck disable=SC2046 # several
        VAULT_SIZE=272M vm_create s$i lun -- $(guest_options $i)
    done
    for i in 1 2 3 4 5; do
        echo "location home-s$i s$i 1000: n1"
    done >"$QM_LAB_DIR/shared/homes"
    on n1 crm configure load update "$SHARED/homes"
    for i in 1 2 3 4 5; do
        ask_cluster crm_resource -r s$i --meta -p target-role -v Started
    done
    cluster_idle 180
    for i in 1 2 3 4 5; do
        guest_wait_ticks s$i 5 60 || die "s$i does not tick"
        [[ $(vm_node s$i) == n1 ]] || die "s$i is on '$(vm_node s$i)'"
    done
}

remember() {
    local vm
    LINES_BEFORE=$(wc -l <"$(log_of n1)")
    for vm in $VMS; do
        vm_remember "$vm"
        SIZE[$vm]=$(stat -c %s "$(guest_console "$vm")")
        GENERATION[$vm]=$(vm_record "$vm" generation)
    done
}

# How many moves from n1 were under way at the same time?  Each says at its end
# how long it took.
most_at_once() {
    local day time ms end
    tail -n +$((LINES_BEFORE + 1)) "$(log_of n1)" |
        sed -nE 's/^(\S+) (\S+) .*: migrate_to done in ([0-9]+) ms$/\1 \2 \3/p' |
        while read -r day time ms; do
            end=$(date -d "$day $time" +%s%3N)
            echo $((end - ms)) "$end"
        done | awk '{ from[NR] = $1; to[NR] = $2 }
            END {
                for (i in from) {
                    n = 0
                    for (k in from)
                        n += from[k] <= from[i] && from[i] < to[k]
                    most = n > most ? n : most
                }
                print most + 0
            }'
}

records() { # FILTER of a VM's record
    on n2 quickmig status --json | jq -e "[.vms[] | select($1)] | length" |
        grep -vx 0
}

all_same_boot() {
    local vm
    for vm in $VMS; do vm_same_boot "$vm"; done
}

none_on() { # NODE
    local vm
    for vm in $VMS; do
        [[ $(vm_node "$vm") =~ ^n[1-3]$ && $(vm_node "$vm") != "$1" ]] ||
            die "$vm is on '$(vm_node "$vm")'"
    done
}

# Fencing reboots it, and it may then get the VMs that have not left n1 yet.
ran_on_n3() { # VM BEFORE-MS
    on n2 quickmig history "$1" --json |
        jq -e --argjson g "${GENERATION[$1]}" --argjson ms "$2" '.entries |
            any(.node == "n3" and .to == "RUNNING" and .generation > $g and
                .time_us < $ms * 1000)' >/dev/null
}

booted_once() { # VM
    vm_other_boot "$1"
    [[ $(tail -c +$((${SIZE[$1]} + 1)) "$(guest_console "$1")" |
        grep -ac 'BOOT boot=') == 1 ]] || die "$1 was booted more than once"
}

# How many moves there did not wait 10 s for its quickmigd, which comes back with them?
hasty_to_n1() {
    cat "$(log_of n2)" "$(log_of n3)" |
        grep -cE 'no quickmigd on n1: .* \(\+[0-9]{1,4} ms\)$' || true
}

back_home() {
    local vm before
    before=$(hasty_to_n1)
    on n2 crm_standby -N n1 -v off
    cluster_idle 180
    [[ $(hasty_to_n1) == "$before" ]] || die "quickmigd was not waited for"
    for vm in $VMS; do
        [[ $(vm_node "$vm") == n1 ]] || die "$vm is on '$(vm_node "$vm")'"
    done
}

emptied() {
    local began=$SECONDS most
    say "--- standby"
    remember
    on n1 crm node standby n1
    cluster_idle 180
    most=$(most_at_once)
    say "empty after $((SECONDS - began)) s, up to $most moves at a time"
    none_on n1
    all_same_boot
    [[ $most -ge 2 ]] || die "one after the other"
}

# In one transition, quickmigd stops on n2, starts on n1, and VMs migrate.
swapped() {
    say "--- one node enters standby while another leaves it"
    remember
    on n3 crm_resource --move -r s1 -N n2 --force
    vm_wait_node s1 n2
    on n3 crm_attribute --name maintenance-mode --update true
    on n3 crm_resource --clear -r s1
    on n3 crm_standby -N n2 -v on
    on n3 crm_standby -N n1 -v off
    on n3 crm_attribute --name maintenance-mode --delete
    cluster_idle 180
    none_on n2
    all_same_boot
    on n3 crm_standby -N n2 -v off
    on n3 crm_standby -N n1 -v on
    cluster_idle 180
}

cancelled() {
    say "--- standby, cancelled when the first VM has arrived"
    remember
    on n1 crm node standby n1
    lab_wait_until 90 records '.state == "RUNNING" and .owner != "n1"' ||
        die "none arrives"
    records '.owner == "n1"' >/dev/null || die "all have left"
    back_home
    all_same_boot
}

# Of a move in a direction that a VM has taken before, Pacemaker takes the last
# time's end for this one's: when it is called off, the VM counts as stopped, and
# is started where it is not.
called_off_again() {
    say "--- a move, and the same again, called off in the middle"
    on n2 crm_resource --move -r s1 -N n3 --force
    vm_wait_node s1 n3
    on n2 crm_resource --clear -r s1
    vm_wait_node s1 n1
    vm_remember s1
    lab limit n1 100mbit storage
    on n2 crm_resource --move -r s1 -N n3 --force
    lab_wait_until 60 records '.state == "SAVING" and .target == "n3"' ||
        die "no move"
    on n2 crm_resource --clear -r s1
    lab limit n1 none storage
    vm_wait_node s1 n1 180
    vm_same_boot s1
    grep -q ' s1: error: start of s1 failed: .* may still run it' "$(log_of n1)" ||
        say "Pacemaker did not lose sight of it this time"
    on n2 crm_failcount -r s1 -N n1 --query -q | grep -qx 0 ||
        die "a failure is left"
}

arrivals_on_n3() {
    grep -c 'RESTORING -> RUNNING' "$(log_of n3)" || true
}

has_arrived_on_n3() { # ARRIVALS-BEFORE
    [[ $(arrivals_on_n3) -gt $1 ]]
}

migrating_to_both() {
    on n2 quickmig status --json | jq -e '["n2", "n3"] -
        [.vms[] | select(.state == "SAVING").target] == []' >/dev/null
}

# s1 goes to n2, the others to n3, four at a time.  Slow storage makes the middle
# long.
target_dies() {
    local vm before killed booted=''
    say "--- standby, and a target dies when it has one VM and gets another"
    remember
    before=$(arrivals_on_n3)
    on n1 crm configure location then-n2 s1 50: n2
    on n1 crm configure location then-n3 '/^s[2-5]$/' 50: n3
    lab limit n1 100mbit storage
    lab limit n2 10mbit storage # s1 must outlast the first migration to n3
    on n1 crm node standby n1
    lab_wait_until 120 has_arrived_on_n3 "$before" || die "none arrives on n3"
    lab limit n1 20mbit storage
    lab_wait_until 60 migrating_to_both ||
        die "not migrating to both: $(on n2 quickmig status)"
    lab kill n3
    killed=$(now_wall_ms)
    lab limit n1 none storage
    lab limit n2 none storage
    cluster_idle 180
    none_on n1
    for vm in $VMS; do
        if ran_on_n3 "$vm" "$killed"; then
            booted_once "$vm"
            booted+=" $vm"
        else
            vm_same_boot "$vm"
        fi
    done
    say "booted anew:$booted; the others have their memory"
}

cluster_up 3
make_vms
called_off_again
emptied
swapped
back_home
cancelled
target_dies
say "ok"
