#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 600
# quick
#
# A random history from a fixed seed.
exec "$(dirname "$0")/run" random --seed 21 --no-shrink --jobs 1
