#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
#
# Every known input, and new ones from a fixed seed (with --all: a minute of
# random ones).  No reader of outside data crashes, hangs, leaks or breaks its
# promises.
# timeout: 300
set -euo pipefail
: "${QM_SRC:=$(cd "$(dirname "$(readlink -f "$0")")/../.." && pwd)}"
# shellcheck source=tests/lab/checks.sh
. "$(dirname "$0")/../lab/checks.sh"
wants_all "random inputs" || exec "$QM_SRC/tests/fuzz/run" --runs 2000
exec "$QM_SRC/tests/fuzz/run" --seconds 60
