#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# timeout: 1200
# extended
exec "$(dirname "$0")/run" hung-actions hung-libvirt arrivals
