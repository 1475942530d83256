#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 450
#
# Stops, local faults and their events, on the simulated cluster.
exec "$(dirname "$0")/run" stops local-faults events
