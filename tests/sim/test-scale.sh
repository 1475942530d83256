#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 2400
# all: sim/scenarios has the same counts for ten VMs
exec "$(dirname "$0")/run" scale
