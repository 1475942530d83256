#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 600
# all: answers.sim has one case of each kind
#
# All commands agree on a failover, and it then happens, on random clusters.
cd "$(dirname "$0")" || exit
exec ./failovers 1 60
