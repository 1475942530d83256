#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 1800
#
# Each operation on the simulated cluster, with one call after another failing
# or hanging, or meeting a fault of the node's own means.
faults=4
[[ ${QM_ALL:-no} == no ]] || faults=150
exec "$(dirname "$0")/run" sweeps --sweep $faults
