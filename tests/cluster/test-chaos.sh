#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 1500
#
# Fixed rounds of tests/chaos/run: a migration's destination is fenced and a
# gate is killed; quickmigd and a gate are killed during a pre-copy; all VMs
# move at once; a node leaves.  Meanwhile the share hangs, fills up or drops
# locks, and QEMU starts slowly.
#
# With --all, also two rounds in which a stop has to wait for its storage (the
# iSCSI target restarts while two nodes are off; a gate dies twice), the first
# rounds with direct migration, faults of the nodes' own means, and two minutes
# of another seed.
set -euo pipefail
chaos=$(dirname "$0")/../chaos/run
"$chaos" --seed 5 --only 2,3,5,6 --minutes 60 --share
# shellcheck source=tests/lab/checks.sh
. "$(dirname "$0")/../lab/checks.sh"
wants_all "four VMs" direct "local faults" "random rounds" || exit 0
"$chaos" --seed 20261218 --vms 4 --only 6
"$chaos" --seed 90210 --vms 4 --only 12
"$chaos" --seed 5 --only 3,5,6 --minutes 60 --direct
"$chaos" --seed 11 --only 2-5 --minutes 60 --local
exec "$chaos" --minutes 2 --seed "${1:-3}"
