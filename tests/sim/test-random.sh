#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 600
# quick
#
# Random histories from fixed seeds.
set -eu
# shellcheck source=tests/lab/checks.sh
. "$(dirname "$0")/../lab/checks.sh"
for seed in 21 $(with_all echo 10651); do
    "$(dirname "$0")/run" random --seed "$seed" --no-shrink --jobs 1
done
