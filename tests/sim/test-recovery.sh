#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 900
#
# VMs come back without an administrator, on the simulated cluster.
exec "$(dirname "$0")/run" give-way lost-storage retries
