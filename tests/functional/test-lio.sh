#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# timeout: 90
#
# The kernel's own target, LIO, in a machine of its own: who may write, and what
# becomes of a write that its medium holds up.  With sessions like those of gates
# and vaults; lio-storage repeats it with the built-in initiator.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
export QM_TARGET=lio LUN_TOOL_BULK=1
for name in reservation barrier; do
    echo "=== $name"
    TMPDIR=$(mktemp -d) "$here/test-storage-$name.sh"
done
