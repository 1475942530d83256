#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: cluster/real-guest runs on qcow2
# timeout: 1200
#
# cluster/real-guest on Ceph.
exec "$(dirname "$0")/test-real-guest.sh" ceph
