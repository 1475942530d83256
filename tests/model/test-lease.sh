#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# quick
#
# lease.pml has no error, and has one without each of its steps.
# shellcheck source=tests/model/small.sh
. "$(dirname "$0")/small.sh"

holds lease
holds lease -DSTALL=1
needs lease RECHECK LOCKS RECORD
