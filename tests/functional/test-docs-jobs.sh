#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# quick
#
# The manual shows the job table and the stop table as the code has them.
set -eu -o pipefail
: "${QM_SRC:?the source directory}" "${QM_BUILD:?the build directory}"

sed -n '/^| running job /,/^$/p' "$QM_SRC/doc/internals/architecture.md" | sed '1,2d; /^$/d' |
    diff -u - <("$QM_BUILD/tests/unit/job-table-doc")
sed -n '/^| obstacle is one of /,/^$/p' "$QM_SRC/doc/internals/stop.md" | sed '1,2d; /^$/d' |
    diff -u - <("$QM_BUILD/tests/unit/stop-table-doc")
