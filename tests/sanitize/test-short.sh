#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
#
# The programs themselves with AddressSanitizer and UBSan, against a real
# target: the gate serving and fencing; with --all also its process handling,
# logins and the command line.
# tests/sanitize/run does the same with all functional tests, and more.
# timeout: 300
set -euo pipefail
: "${QM_SRC:=$(cd "$(dirname "$(readlink -f "$0")")/../.." && pwd)}"
# shellcheck source=tests/lab/checks.sh
. "$(dirname "$0")/../lab/checks.sh"
names=(gate-serve gate-fencing)
more=(gate-process storage-login cli-directory)
! wants_all "${more[@]}" || names+=("${more[@]}")
QM_SANITIZERS_BUILT=yes exec "$QM_SRC/tests/sanitize/run" functional "${names[@]}"
