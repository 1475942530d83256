#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: no promise of safety
# timeout: 400
#
# A VM that is itself a node of Pacemaker's, a guest node: it moves, and comes
# back after its node's death, as others do; and no command takes it for a host
# of VMs.  What answers for the guest is Debian's pacemaker-remoted, on the
# switch.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

# The package cannot be installed beside Pacemaker.
remote_daemon() {
    local dir=$QM_LAB_DIR/remote n
    mkdir "$dir"
    (cd "$dir" && apt-get download -qq pacemaker-remote && dpkg -x ./*.deb .) \
        >"$dir/log" 2>&1 || die "no pacemaker-remoted: $(<"$dir/log")"
    head -c 64 /dev/urandom | base64 -w 0 >"$dir/key"
    for n in $NODES; do
        on "$n" install -D -m 644 "$dir/key" /etc/pacemaker/authkey
    done
    lab exec sw setsid -f env PCMK_authkey_location="$dir/key" \
        PCMK_logfile="$dir/pacemaker.log" \
        "$dir/usr/sbin/pacemaker-remoted" >"$dir/out" 2>&1
}

is_online() {
    grep -Eq '<node name="guest1"[^>]* online="true"' \
        <<<"$(on "$(any_node)" crm_mon -1 --output-as=xml)"
}

answers() {
    wait_for_cluster 60 is_online ||
        die "guest1 is not online: $(on "$(any_node)" crm_mon -1rf)"
}

is_no_host() {
    local what out
    for what in doctor "hosts vm1" capacity; do
        # shellcheck disable=SC2086 # words
        out=$(on "$(any_node)" quickmig $what 2>&1) || true
        ! grep guest1 <<<"$out" || die "quickmig $what takes it for one: $out"
    done
}

cluster_up 3
remote_daemon
on n1 quickmig pool add vms "$SHARED/vaults" || die "no pool"
read -ra disk <<<"$(vm_disk_create vm1 lun)"
lab vm-xml vm1 "${disk[@]}" --ip 10.77.0.101 >"$QM_LAB_DIR/shared/vm1.xml"
say "--- one line defines vm1 as a guest node"
on n1 crm configure primitive vm1 ocf:quickmig:VirtualMachine \
    config="$SHARED/vm1.xml" meta remote-addr=10.77.0.254 remote-node=guest1
guest_wait_ticks vm1 5 60 || die "vm1 does not boot"
vm_remember vm1
answers
cluster_idle
vm_same_boot vm1
is_no_host
from=$(vm_node vm1)
to=n2
[[ $from != n2 ]] || to=n3
say "--- moved from $from to $to"
on "$from" quickmig move vm1 "$to" --yes || die "not moved"
cluster_idle
vm_same_boot vm1
[[ $(vm_node vm1) == "$to" ]] || die "vm1 is on $(vm_node vm1)"
answers
say "--- $to dies"
vm_remember vm1
lab kill "$to"
vm_other_boot vm1
answers
cluster_idle
is_no_host
say "ok"
