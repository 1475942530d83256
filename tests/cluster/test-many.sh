#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: forty guests take a while to boot
# alone: forty guests keep two processors busy
# timeout: 3000
#
# A full host: QM_MANY VMs, 40 by default, on one node of three, protected as
# "quickmig protect" does it.  The node is drained, stopped, the whole cluster is
# switched off and on, and the node dies: no guest loses its memory where that was
# saved, none is left down.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

MANY=${QM_MANY:-40}
LONG=1500 # seconds, for all of them
declare -A PASS
TICKS=()

# One change of the CIB for all.
protect_all() {
    local i vm primitives='' constraints='' disk
    for ((i = 1; i <= MANY; i++)); do
        vm=vm$i
        read -ra disk <<<"$(DISK_SIZE=16M vm_disk_create $vm lun)"
        lab vm-xml $vm "${disk[@]}" --memory 96 --fill 1 --verify 1 \
            --tick 2000 --disk 2000 >"$QM_LAB_DIR/$vm.xml"
        VAULT_SIZE=264M vm_vault_create $vm lun
        primitives+=$(primitive $vm VirtualMachine \
            vault="${VM_VAULT[$vm]}" -- allow-migrate=true \
            resource-stickiness=200 -- start=180s stop=300s monitor=30s \
            migrate_to=300s migrate_from=180s)
        constraints+="
<rsc_location id='quickmig-$vm-never' rsc='$vm'>
<rule id='quickmig-$vm-eligible' score='-INFINITY'>
<expression id='quickmig-$vm-eligible-is' attribute='quickmig-eligible-$vm'
 operation='eq' value='no'/></rule></rsc_location>
<rsc_location id='quickmig-$vm' rsc='$vm'>
<rule id='quickmig-$vm-rating' score-attribute='quickmig-rating-$vm'>
<expression id='quickmig-$vm-rating-is' attribute='quickmig-rating-$vm'
 operation='defined'/></rule></rsc_location>
<rsc_order id='quickmigd-after-$vm' kind='Mandatory' first='$vm'
 first-action='stop' then='node-clone' then-action='stop' symmetrical='false'/>
<rsc_location id='home-of-$vm' rsc='$vm' node='n1' score='1000'/>"
    done
    configure_all "$primitives" "$constraints"
}

# "vm1 n2"
places() {
    on "$(any_node)" crm_mon -1 --include=none,resources |
        sed -n 's/^ *\* \(vm[0-9]*\)\s.*Started \(n[0-9]\).*/\1 \2/p'
}

all_run() {
    [[ $(places | wc -l) == "$MANY" ]]
}

# One QEMU each.
no_copies() {
    local node vms
    vms=$(for node in $NODES; do on "$node" virsh -q list --name; done |
        sed '/^$/d' | sort)
    [[ $(wc -l <<<"$vms") == "$MANY" && -z $(uniq -d <<<"$vms") ]] ||
        die "copies: $vms"
}

all_settled() {
    cluster_idle $LONG
    lab_wait_until 60 all_run || die "left down: $(on "$(any_node)" crm_mon -1rf)"
    no_copies
    say "$1 after $((SECONDS - BEGAN)) s: $(places | cut -d' ' -f2 | sort |
        uniq -c | xargs)"
}

remember() {
    local i
    for ((i = 1; i <= MANY; i++)); do vm_remember vm$i; done
    BEGAN=$SECONDS
}

# They tick and check their memory at the same time.
same_boots() {
    local i vm lost=''
    for ((i = 1; i <= MANY; i++)); do TICKS[i]=$(guest_ticks vm$i); done
    for ((i = 1; i <= MANY; i++)); do
        lab_wait_until 120 _guest_ticks_ge vm$i $((TICKS[i] + 2)) ||
            die "vm$i is silent"
        PASS[vm$i]=$(guest_field vm$i pass)
    done
    for ((i = 1; i <= MANY; i++)); do
        vm=vm$i
        lab_wait_until 120 _guest_pass_ge $vm $((PASS[$vm] + 2)) ||
            die "$vm does not check its memory"
        guest_mem_ok $vm || die "memory of $vm is damaged"
        vm_disk_ok $vm "${VM_SEQ[$vm]}"
        [[ $(guest_boot_id $vm) == "${VM_BOOT[$vm]}" ]] || lost+=" $vm"
    done
    [[ -z $lost ]] || die "have lost their memory:$lost"
}

each_node() { # COMMAND...: for all at once
    local node pids=() pid
    for node in $NODES; do
        "${@//NODE/$node}" &
        pids+=($!)
    done
    for pid in "${pids[@]}"; do wait "$pid" || die "$*"; done
}

# Pacemaker goes by this machine's processors and load, and would begin one action
# after the other: as on a host that has ten and is at rest.
like_a_large_host() {
    on n1 crm_attribute --name node-action-limit --update 20
    on n1 crm_attribute --name load-threshold --update 10000%
}

BEGAN=$SECONDS
cluster_up 3
like_a_large_host
node_daemons_up
protect_all
say "$MANY VMs are made"
all_settled "they run"
for ((i = 1; i <= MANY; i++)); do
    lab_wait_until 120 _guest_ticks_ge vm$i 2 || die "vm$i does not tick"
done

say "--- their node is drained"
remember
on n2 quickmig drain n1 --yes || die "not drained"
all_settled "drained"
same_boots
BEGAN=$SECONDS
on n2 quickmig undrain n1
all_settled "back"

say "--- it is stopped"
remember
lab pacemaker n1 stop
all_settled "stopped"
same_boots
BEGAN=$SECONDS
lab pacemaker n1 start
all_settled "back"
same_boots

say "--- the whole cluster is switched off, and on"
remember
each_node lab pacemaker NODE stop
say "off after $((SECONDS - BEGAN)) s"
BEGAN=$SECONDS
each_node lab pacemaker NODE start
all_settled "on"
same_boots

# The others need a moment to notice.
n1_is_left() {
    ! places | grep -q ' n1$'
}

say "--- the node dies"
remember
lab kill n1
NODES='n2 n3'
lab_wait_until 60 n1_is_left || die "its VMs are not started elsewhere"
all_settled "elsewhere"
for ((i = 1; i <= MANY; i++)); do
    guest_wait_boot vm$i "${VM_BOOT[vm$i]}" 120 || die "vm$i has not booted"
    vm_disk_ok vm$i "${VM_SEQ[vm$i]}"
done
say "ok"
