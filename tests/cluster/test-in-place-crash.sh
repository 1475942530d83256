#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# all: a guest is handed over some twenty times
# timeout: 900
#
# cluster/protect-crash with a disk file, so that the guest keeps its QEMU.
DISK="file" exec "$(dirname "$0")/test-protect-crash.sh" "$@"
