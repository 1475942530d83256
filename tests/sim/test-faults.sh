#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 900
# timeout with --all: 14400
#
# Each operation on the simulated cluster, with one call after another failing
# or hanging: a sample, and with --all every call.
# shellcheck source=tests/lab/checks.sh
. "$(dirname "$0")/../lab/checks.sh"
faults=(--every)
wants_all "every fault in turn" || faults=(--sweep 20)
exec "$(dirname "$0")/run" sweeps "${faults[@]}"
