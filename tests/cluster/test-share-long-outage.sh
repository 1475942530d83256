#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: it waits for a long outage
# timeout: 900
#
# The file server hangs for QM_OUTAGE_SECONDS (default 120), for VMs that have
# their disk, their vault or both on it.  Meanwhile Pacemaker probes and stops
# VMs, quickmigd restarts, and libvirtd blocks on a file.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=tests/cluster/pools.sh
. "$(dirname "$0")/pools.sh"
# shellcheck source=tests/cluster/share-outage.sh
. "$(dirname "$0")/share-outage.sh"

shared_cluster_up
vm_create both file
vm_create vault dir
create_with_disk_only disk
vm_create stopped file
for vm in both vault disk stopped; do start_impatient "$vm"; done
await_health disk good

say "the outage begins"
began=$SECONDS
lab share wedge
for vm in both vault disk; do await_health "$vm" no-storage; done
on n2 crm_resource -r stopped --meta -p target-role -v Stopped
await_postponed stopped
guest_wait_ticks vault 5 60 || die "a guest on a LUN is held up"

say "libvirtd blocks on a disk; probes; quickmigd restarts"
on n1 virsh domblkinfo disk vda >/dev/null 2>&1 &
on n1 virsh blockresize both vda 64M >/dev/null 2>&1 &
for vm in both vault disk; do
    has_not_failed "$vm"
    on n2 crm_resource --refresh -r "$vm"
done
for role in Stopped Started; do
    on n2 crm_resource -r node-clone --meta -p target-role -v "$role"
    cluster_idle
done
helpers=$(helpers_on n1)
stays_until $((SECONDS + 2 * MONITOR_TIMEOUT))
stays_until $((began + ${QM_OUTAGE_SECONDS:-120})) both vault disk node
say "helpers on n1: $helpers, now $(helpers_on n1)"
(($(helpers_on n1) <= helpers + 5)) || die "blocked calls pile up"
for node in n1 n2; do
    answers "$node" "$HUNG" status
    answers "$node" "$HUNG" doctor
    answers "$node" "$HUNG" pool list
done

say "the server is back after $((SECONDS - began)) s"
lab share resume
wait
await_no_hold
[[ $(vm_record stopped state) == SAVED ]] || die "the stop has not saved the guest"
vm_start stopped
for vm in both vault disk stopped; do
    vm_same_boot "$vm"
    has_not_failed "$vm"
done
await_health disk good
