#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 600
# all: each of these is there with tgt, and the most important ones are in lio
#
# LIO: takeovers under load, nodes that take a LUN from each other, two paths, targets
# that die, vaults; with libiscsi and with the built-in initiator.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
export QM_TARGET=lio LUN_TOOL_BULK=1
for name in initiators takeover race paths lost vault; do
    echo "=== $name"
    TMPDIR=$(mktemp -d) "$here/test-storage-$name.sh"
done
export QM_ISCSI_INITIATOR=builtin
for name in reservation barrier takeover race lost; do
    echo "=== $name, the built-in initiator"
    TMPDIR=$(mktemp -d) "$here/test-storage-$name.sh"
done
