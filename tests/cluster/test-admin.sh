#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 900
#
# A short form of tests/admin/run (doc/internals/admin-test.md): one written round on
# LUNs, then seeded rounds on three other types of disk.
# With --all, every pair of disk and vault.
set -euo pipefail
rounds=1-3
[[ ${QM_ALL:-no} != yes ]] || rounds=1-14
exec "$(dirname "$0")/../admin/run" --seed 14 --steps 6 --only "$rounds" \
    --do "lun/lun clone:alias hang-agent stop:quickmig restore-disk:overwrite"
