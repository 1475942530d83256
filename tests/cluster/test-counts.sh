#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 700
# all: sim/scenarios counts the updates of the CIB
# alone: on a busy machine, a drain has more waves
exec "$(dirname "$0")/../bench/counts.py"
