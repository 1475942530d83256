#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# quick
#
# The guide's table has every parameter of the installed VirtualDomain agent.
set -euo pipefail
: "${QM_SRC:?the source directory}"
export OCF_ROOT=/usr/lib/ocf
agent=$OCF_ROOT/resource.d/heartbeat/VirtualDomain

[[ -x $agent ]] || {
    echo "skipped: $agent is missing"
    exit 77
}
names=$("$agent" meta-data | grep -oP '<parameter name="\K[^"]+')
listed=$(sed -n '/^## Parameters/,/^## /p' "$QM_SRC/doc/guides/from-virtualdomain.md" |
    cut -s -d '|' -f 2)
for name in $names; do
    grep -qF "\`$name\`" <<<"$listed" || {
        echo "FAIL: the table in from-virtualdomain.md lacks $name"
        exit 1
    }
done
echo "$(wc -w <<<"$names") parameters"
