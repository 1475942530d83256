#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 900
# all: it boots three Debian guests; unit/copy_scheduler_test has the rules
# alone: on a busy machine, zstd's level is lower
exec "$(dirname "$0")/../bench/copy-counts.py"
