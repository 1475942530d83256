#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# quick
#
# The tour on stock hosts (tests/host/tour.sh) runs every command of the command table.
set -euo pipefail
cd "$(dirname "$0")/../.."

mapfile -t commands < <(sed -n 's/^    {"\([a-z -]*\)",.*/\1/p' src/cli/command-table.c)
[[ ${#commands[@]} -eq $(grep -c '\.handler = ' src/cli/command-table.c) ]] || {
    echo "FAIL: cannot read the command table"
    exit 1
}
code=0
for command in "${commands[@]}"; do
    grep -qE "^[^#]*\b(qm n[12]|on n[12] quickmig) $command( |\$)" \
        tests/host/tour.sh tests/host/test-tour-*.sh && continue
    echo "FAIL: no tests/host/test-tour-*.sh runs quickmig $command"
    code=1
done
exit $code
