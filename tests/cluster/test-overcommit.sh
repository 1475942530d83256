#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: sim/scenarios has the variations
# timeout: 300
#
# A failover does not overcommit a node, unless its utilization attribute allows it.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

# Six tenths of the machine, in MiB.  The guests touch little of it.
SIZE=$(awk '/^(Mem|Swap)Total:/ { kib += $2 } END { print int(kib * 0.6 / 1024) }' /proc/meminfo)

start_on() { # VM NODE
    vm_create "$1" file -- --memory "$SIZE" --fill 8
    on n1 crm_resource --move -r "$1" -N "$2"
    vm_start "$1"
    on n1 crm_resource --clear -r "$1"
    vm_remember "$1"
}

cluster_up 2
start_on web n1
start_on db n2
lab kill n1
lab_wait_until 90 log_count_exceeds n2 'not enough memory on n2' 0 || die "web was not refused"
cluster_idle
vm_is_gone web || die "web runs"
on n2 crm_attribute --node n2 --utilization --name memory --update $((2 * SIZE))
on n2 crm_resource --cleanup -r web
vm_other_boot web
vm_same_boot db
say ok
