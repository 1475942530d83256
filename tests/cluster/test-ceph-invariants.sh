#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: cluster/ceph has each fault by itself
# timeout: 900
#
# cluster/invariants on Ceph.
QM_TARGET=ceph exec "$(dirname "$0")/test-invariants.sh"
