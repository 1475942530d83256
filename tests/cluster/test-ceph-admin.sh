#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: cluster/admin runs on files and LUNs
# timeout: 1500
#
# Seeded rounds of tests/admin/run with disk and vault in Ceph.
exec "$(dirname "$0")/../admin/run" --ceph --seed 3 --steps 10 --only 1-4 --keep-going \
    --do "rbd/ceph clone:alias back-up-vault move:live restore-vault node-failure"
