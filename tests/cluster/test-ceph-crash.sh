#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: it needs a build with crash points
# timeout: 900
#
# The agent is killed at each step of fencing an RBD disk.
QM_ALL=no exec "$(dirname "$0")/test-ceph.sh" crash_points
