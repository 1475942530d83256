#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: cluster/admin has a placement round, and unit/eligible_test the logic
# timeout: 400
#
# Where a VM may run: a node without the bridge, and one whose libvirt does not
# know the CPU model, are never chosen, by us or by Pacemaker, and "hosts" says
# why; an opinion stops no VM, and where no node can have one, somebody tries.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/rating.sh
. "$(dirname "$0")/rating.sh"

# What it says, and what Pacemaker makes of it.
is_refused() { # VM NODE PATTERN DOUBT SCORE
    [[ $(host "$1" "$2" eligible) == false && $(host "$1" "$2" doubt) == "$4" ]] &&
        grep -qE "$3" <<<"$(host "$1" "$2" reason)" &&
        grep -q "$1 allocation score on $2: $5" <<<"$(scores "$1")"
}

expect_refused() { # VM NODE PATTERN DOUBT SCORE
    soon is_refused "$@" ||
        die "not so: $*; $(on n1 quickmig hosts "$1" --json) $(scores "$1")"
    say "$1 not on $2: $(host "$1" "$2" reason)"
}

expect_no() { # VM NODE PATTERN
    expect_refused "$@" false -INFINITY
}

# Pacemaker may take it.
expect_doubt() { # VM NODE PATTERN
    expect_refused "$@" true '[0-9]'
}

# Pacemaker's own view, as if the VM were to be started.
scores() { # VM
    on n1 cibadmin --query | sed '/-target-role"/s/"Stopped"/"Started"/' \
        >"$QM_LAB_DIR/shared/cib.xml"
    on n1 crm_simulate --show-scores --xml-file "$SHARED/cib.xml" |
        grep ": $1 allocation score"
}

is_welcome() { # VM NODE
    [[ $(host "$1" "$2" eligible) == true ]]
}

expect_yes() { # VM NODE
    soon is_welcome "$1" "$2" ||
        die "$2 may not have $1: $(host "$1" "$2" reason)"
}

# A libvirt that does not know this CPU model.
forget_cpu() { # NODE MODEL
    local dir=$QM_LAB_DIR/cpu_map
    cp -r /usr/share/libvirt/cpu_map "$dir"
    sed -i "/x86_$2[.-]/d" "$dir/index.xml" # and those that build on it
    on "$1" mount --bind "$dir" /usr/share/libvirt/cpu_map
    lab libvirtd "$1" restart
}

# Changes what the vault of a VM says; surveys see it at once.
vault_sed() { # VM EXPRESSION [OPTION...]
    local n
    on n1 quickmig vault show "$1" --xml | sed "$2" \
        >"$QM_LAB_DIR/shared/changed.xml"
    on n1 quickmig vault edit "$1" --no-check --xml "$SHARED/changed.xml" \
        "${@:3}" >/dev/null
    for n in $NODES; do
        on "$n" rm -f "/run/quickmig/survey/$1.xml"
    done
}

cluster_up 3
bridge_up
forget_cpu n3 Nehalem
node_daemons_up
vm_create bridged lun mode=quick -- --ip 10.77.0.101 --bridge br5
vm_create modelled lun -- --cpu-model Nehalem
vm_create huge lun -- --ip 10.77.0.104
vm_create odd file -- --ip 10.77.0.105
for vm in bridged modelled huge odd; do rules $vm; done
# More memory than any node has; it is not started.
vault_sed huge "s,<memory[^<]*</memory>,<memory unit='TiB'>1</memory>,"
# libvirt finds that no host here has this, and does not ask for it at a start.
vault_sed odd "s,</os>,&<cpu mode='custom' match='exact' check='none'>\
<model fallback='forbid'>qemu64</model>\
<feature policy='require' name='hle'/></cpu>,"
surveyed
on n1 quickmig hosts bridged
expect_no bridged n1 'no bridge br5'
expect_yes bridged n2
expect_no modelled n3 'CPU: .*(Nehalem|model)'
expect_yes modelled n1
expect_doubt huge n1 'MiB of memory are free, it needs'
expect_doubt huge n2 'MiB of memory are free'
for n in $NODES; do expect_yes odd "$n"; done

say "--- an uplink without carrier, and an nwfilter that only n1 has"
on n3 ip link add name up5 master br5 up type veth peer name port5
on n1 virsh -q nwfilter-define /dev/stdin <<<"<filter name='f1'/>" >/dev/null
vault_sed huge "s,</interface>,<filterref filter='f1'/>&,"
surveyed
expect_no bridged n3 'no carrier on up5, the uplink of bridge br5'
expect_no huge n2 'interface: nwfilter f1 is not defined here'
expect_doubt huge n1 'MiB of memory are free'
on n3 ip link del up5

if wants_all "VMs that fit on no node"; then
    say "--- no node can have it: one tries, and libvirt says why"
    vault_sed odd "s/bridge='br0'/bridge='br9'/"
    # Nodes that look at different moments may all refuse it until they look again.
    one_is_left() {
        survey
        [[ $(scores odd | grep -c -- -INFINITY) == 2 ]]
    }
    surveyed
    lab_wait_until 60 one_is_left || die "not one node is left: $(scores odd)"
    ask_cluster crm_resource -r odd --meta -p target-role -v Started
    cluster_idle
    # Another survey may have been between the last look and the start.
    says_why() {
        grep -q "odd start on .*br9" <<<"$(on n1 crm_mon -1)"
    }
    soon says_why || die "not libvirt's error: $(on n1 crm_mon -1)"
    ask_cluster crm_resource -r odd --meta -p target-role -v Stopped
    ask_cluster crm_resource -r odd --cleanup
    cluster_idle
    # An alias, as earlier releases stored it: only libvirt could pin it.
    vault_sed odd "s/bridge='br9'/bridge='br0'/; s/machine='[^']*'/machine='q35'/" \
        --connect 'qemu+unix:///system?socket=/run/no-libvirt'

    say "--- every node is short of memory, and the VM runs"
    printf 'MemTotal: 8388608 kB\nMemFree: 9000 kB\nMemAvailable: 10240 kB\n' \
        >"$QM_LAB_DIR/shared/meminfo"
    for n in $NODES; do on "$n" mount --bind "$SHARED/meminfo" /proc/meminfo; done
    surveyed
    for n in $NODES; do expect_doubt odd "$n" '10 MiB of memory are free'; done
    vm_start odd
    vm_remember odd
    from=$(vm_node odd)
    surveyed
    cluster_idle
    [[ $(vm_node odd) == "$from" ]] || die "odd has left $from"
    vm_same_boot odd
    # Its XML says q35, and others have to know which one that is.
    [[ $(on "$from" attrd_updater -n quickmig-machine-odd -Q) == *'"pc-q35-'* ]] ||
        die "which machine type odd has is not told"
    for n in $NODES; do on "$n" umount /proc/meminfo; done
    ask_cluster crm_resource -r odd --meta -p target-role -v Stopped
    cluster_idle
fi

vm_start bridged
[[ $(vm_node bridged) != n1 ]] || die "Pacemaker took n1"
say "ok"
