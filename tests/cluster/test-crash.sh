#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# timeout: 900
#
# Processes and nodes that die at a few of the lines of the protocol where
# something was made durable or visible: tests/crash/run --all has them all.
set -euo pipefail
run=$(dirname "$0")/../crash/run
# shellcheck source=tests/lab/checks.sh
. "$(dirname "$0")/../lab/checks.sh"
! wants_all "more crash points" || exec "$run" --short
# Before the image is complete, just after, and during the restore.
exec "$run" quick/source/VirtualMachine/chunk-written/process \
    quick/source/VirtualMachine/image-whole/node \
    quick/target/VirtualMachine/resumed/process \
    live/target/quickmigd/record-RESTORING/process
