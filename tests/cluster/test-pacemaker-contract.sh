#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: it changes only with the simulator or with Pacemaker
# timeout: 180
#
# A real Pacemaker behaves as the simulated one does in sim/scenarios.
set -euo pipefail
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"

cluster_up 2
for node in $NODES; do
    on "$node" mount -t tmpfs agents "${AGENT%/*}"
    on "$node" install "$QM_SRC/tests/sim/recorder" "${AGENT%/*}/Recorder"
done
on n1 "$QM_SRC/tests/sim/pacemaker-contract" "$SHARED/contract" |
    diff -u "$QM_SRC/tests/sim/pacemaker-contract.txt" -
