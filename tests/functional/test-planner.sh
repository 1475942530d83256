#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# timeout: 600
#
# Plans of moves, drains and failovers on CIB files: one case of each kind, and
# random constraints, checked against what crm_simulate executes.

# shellcheck source-path=SCRIPTDIR source=cli-functions.sh
. "${QM_SRC:?the source directory}/tests/functional/cli-functions.sh" || exit 1
requires cibadmin crm_simulate crm_resource crm_attribute python3
requires_built tests/functional/planner-tool
begin "$@"

step "known cases"
python3 -B "$QM_SRC/tests/functional/planner-cases.py" || fail "a wrong plan"

step "random constraints"
seeds=3
! wants_all "more seeds" || seeds=100
python3 -B "$QM_SRC/tests/functional/planner-random.py" 1 $seeds ||
    fail "a plan differs from what Pacemaker does"
