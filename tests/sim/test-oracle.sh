#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# The simulated cluster notices an agent that lacks a protection.
exec "$(dirname "$0")/run" oracle
