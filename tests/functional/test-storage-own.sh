#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 500
#
# The other storage tests once more, with the built-in initiator and with tgt's
# default parameters: logins, reservations, lost sessions, takeovers.  With --all
# also vaults and gates.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
export QM_ISCSI_INITIATOR=builtin TGT_UNTUNED=1
# shellcheck source=tests/lab/checks.sh
. "$(dirname "$0")/../lab/checks.sh"
names=(storage-{login,reservation,lost,barrier,race,takeover})
more=(storage-vault gate-{serve,fencing,reconnect} faults-array)
! wants_all "${more[@]}" || names+=("${more[@]}")
for name in "${names[@]}"; do
    echo "=== $name"
    TMPDIR=$(mktemp -d) "$here/test-$name.sh"
done
