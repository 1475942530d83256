#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 600
# extended
#
# Failovers that need a second transition, and moves whose command has died.
exec "$(dirname "$0")/run" stalled-recovery interrupted-moves
