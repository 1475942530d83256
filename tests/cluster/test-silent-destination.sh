#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 200
#
# A migration's destination fails before it has answered.  Pacemaker recovers nothing
# until migrate_to has ended, so that must not wait for the answer.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

cluster_up 3
for node in $NODES; do on "$node" quickmigd; done
vm_create vm1 lun -- --live-safe
vm_start vm1
vm_remember vm1
here=$(vm_node vm1)
# Not the DC, whose successor may restart the VM.
dc=$(on "$here" crmadmin --dc_lookup --quiet | awk '{ print $NF }')
for there in $NODES; do [[ $there == "$here" || $there == "$dc" ]] || break; done

on "$there" pkill -STOP -x quickmigd
on "$here" crm_resource --move -r vm1 -N "$there"
lab_wait_until 30 log_count_exceeds "$here" 'migrate_to: mode: ' 0 || die "no migration"
lab kill "$there"
lab_wait_until 90 log_count_exceeds "$here" 'migrate_to of vm1 failed' 0 ||
    die "migrate_to does not end"
grep "migrate_to of vm1 failed: .*$there has left the cluster" "$(log_of "$here")" ||
    die "it has waited for the answer: $(tail -n 3 "$(log_of "$here")")"
cluster_idle
vm_wait_node vm1 "$here"
vm_same_boot vm1
say ok
