#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 90
#
# The kernel's own target, LIO, in a machine of its own: who may write, and what
# becomes of a write that its medium holds up.  With our own initiator, which gates
# and vaults use; lio-storage repeats it with libiscsi.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
export QM_TARGET=lio LUN_TOOL_OWN=1
for name in reservation barrier; do
    echo "=== $name"
    TMPDIR=$(mktemp -d) "$here/test-storage-$name.sh"
done
