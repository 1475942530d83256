#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 900
# all: it needs a build of its own
#
# The unit tests of modules with threads, with ThreadSanitizer.
exec "$(dirname "$0")/run" threads
