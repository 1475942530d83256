#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 300
#
# A stopped libvirtd and a wrong clock, on the simulated cluster.
exec "$(dirname "$0")/run" management
