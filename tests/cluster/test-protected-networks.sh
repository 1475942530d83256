#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: it waits out the hysteresis
# timeout: 600
#
# Uplinks that lose carrier.  Each node's br5 has a veth as its uplink, whose
# other end stands for the switch port; on n3 the network is called br6.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/rating.sh
. "$(dirname "$0")/rating.sh"
# shellcheck source=tests/cluster/tools.sh
. "$(dirname "$0")/tools.sh"

VMS="web plain pinned"

network() { # NODE BRIDGE
    on "$1" ip -batch - <<IP
link add name $2 type bridge
link add name up5 type veth peer name port5
link set up5 master $2 up
link set port5 up
link set $2 up
IP
}

cable() { # up|down NODE...
    local n
    for n in "${@:2}"; do on "$n" ip link set port5 "$1"; done
}

_uplinks() { # NODE PATTERN
    [[ $(on n2 attrd_updater -Q -N "$1" -n quickmig-uplinks) =~ $2 ]]
}

# Without a survey by hand: quickmigd has to notice.
reports() { # NODE PATTERN
    lab_wait_until 45 _uplinks "$@" ||
        die "$1 does not report $2: $(on "$1" attrd_updater -Q -n quickmig-uplinks)"
}

# The hysteresis is over when the level has risen for 15 s.
_failed() { # NODE
    # shellcheck disable=SC2016 # for the node's shell
    on "$1" sh -c '[ -n "$(find /run/quickmig/survey/uplinks -type f \
        -not -newermt "17 seconds ago" -exec grep -l down=true {} +)" ]'
}

# After that time, and a survey, no migration has begun.
nothing_moves() { # NODE
    lab_wait_until 40 _failed "$1" || die "$1 has not lost its carrier"
    on "$1" quickmigd --survey
    on "$1" test ! -e /run/quickmig/survey/evacuation ||
        die "$1 evacuates: $(on "$1" cat /run/quickmig/survey/evacuation)"
    is_false grep 'migrating it to' "$(log_of "$1")" || die "a VM was moved"
}

all_affected() {
    say "--- n1 and n3 lose carrier, and n2's bridge has no uplink"
    on n2 ip link set up5 nomaster
    cable down n1 n3
    reports n1 'no carrier on up5, the uplink of bridge br5.*plain'
    reports n3 'no carrier on up5, the uplink of bridge br6'
    on n2 quickmigd --survey
    nothing_moves n1
    [[ $(host web n3 eligible) == false && $(host web n3 doubt) == false &&
        $(host web n3 reason) == 'no carrier on up5'* ]] ||
        die "n3 is a destination: $(on n1 quickmig hosts web)"
    [[ $(host web n2 eligible) == true ]] || die "n2 has no uplink to lose"
}

is_shown() {
    local out
    out=$(on n2 quickmig status 2>&1) || true
    say "$out"
    lab_wait_until 60 on n2 sh -c "quickmig events web | grep 'vm-unhealthy .*no carrier'" ||
        die "no event reports the lost uplink"
    grep -Eq '^web .*no carrier' <<<"$out" || die "status lacks the lost uplink"
    grep -q 'network is down on n1: no carrier on up5' <<<"$out" ||
        die "status lacks the cause"
    out=$(on n2 quickmig doctor 2>&1) && die "doctor is clean: $out"
    say "$out"
    grep -Eq '^error +uplinks: web: .*down on n1: no carrier on up5' <<<"$out" ||
        die "doctor lacks the lost uplink"
    out=$(on n2 quickmig hosts web 2>&1) || true
    say "$out"
    grep -Eq '^n3 .*  no carrier on up5' <<<"$out" || die "hosts offers n3"
}

evacuation() {
    say "--- n3 has carrier again, but a VM that web must avoid"
    on n1 crm configure colocation apart -inf: other web
    cluster_idle
    cable up n3
    reports n3 'not yet stable'
    reports n3 '"br6":\{\}'
    on n1 quickmigd --survey
    lab_wait_until 60 grep 'web: not migrated to n3.*other' "$(log_of n1)" ||
        die "not refused: $(tail "$(log_of n1)")"
    [[ $(vm_node other) == n3 ]] || die "the bystander was stopped"
    say "--- without that constraint"
    on n1 crm configure delete apart
    vm_wait_node web n3 150
    grep 'pinned: not migrated' "$(log_of n1)" || die "pinned was not tried"
    for vm in $VMS; do vm_same_boot "$vm"; done
    [[ $(vm_node plain) == n1 && $(vm_node pinned) == n1 ]] ||
        die "moved: $(on n1 crm_mon -1)"
    follow n1 uplinks 'plain: its network is down'
}

failover() {
    say "--- n3 fails: a node without carrier is better than none"
    on n2 ip link set up5 master br5
    cable down n2
    reports n2 'no carrier'
    surveyed
    cluster_idle
    lab kill n3
    vm_other_boot web
    [[ $(vm_node web) == n[12] ]] || die "web is down"
}

cluster_up 3
network n1 br5
network n2 br5
network n3 br6
node_daemons_up
map=network_map=n3:br5=br6
vm_create web dir $map -- --ip 10.77.0.101 --bridge br5
vm_create plain dir $map protect_networks=false -- --ip 10.77.0.102 --bridge br5
vm_create pinned dir $map -- --ip 10.77.0.103 --bridge br5
on n1 crm_resource -r pinned --meta -p allow-migrate -v false >/dev/null
on n1 crm configure primitive other ocf:pacemaker:Dummy
on n1 crm configure location other-on-n3 other rule -inf: '#uname' ne n3
for vm in $VMS; do
    rules "$vm"
    on n1 crm configure location "$vm-on-n1" "$vm" 50: n1
    vm_start "$vm"
    vm_remember "$vm"
done
surveyed
all_affected
is_shown
evacuation
failover
say "ok"
