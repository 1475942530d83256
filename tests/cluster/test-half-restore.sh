#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 600
#
# A VM whose LUNs are half restored never boots; see tests/data/storages.py.
exec "$(dirname "$0")/../data/run" --do "lun backup:full half-restore"
