#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 200
# extended
#
# The fixes that status and doctor print, pasted on the simulated cluster.
cd "$(dirname "$0")" || exit
exec ./run fixes advice
