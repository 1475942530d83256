#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 450
# all: moves.sim has one case of each kind
#
# drain does whatever a standby would do without harm, on random constraints.
cd "$(dirname "$0")" || exit
exec ./drains 1 60
