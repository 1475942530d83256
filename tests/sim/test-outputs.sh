#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 240
# all: it guards a restructuring; the scenarios check what the commands say
#
# The commands' JSON is as it was kept.
exec "$(dirname "$0")/outputs"
