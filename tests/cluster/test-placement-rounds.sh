#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 600
#
# Invariants 9 and 10, as two written rounds of tests/admin/run.
failover="failover verify n2 chap/dir@n3,disk-secret:missing@n3"
failover+=" raw/dir@n1,edit:qemu-device@n1+n3"
exec "$(dirname "$0")/../admin/run" --do "$failover" \
    --do "placement a@n1 b@n3 apart:a:b ban:a:n2 ban:b:n2 drain:n3 move:a:n3"
