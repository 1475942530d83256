#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 1800
# all: it slows the unit tests down a lot
#
# The unit tests under valgrind.
exec "$(dirname "$0")/run" valgrind
