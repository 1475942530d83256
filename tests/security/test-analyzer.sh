#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# extended
# timeout: 900
#
# Static analysis; with --all, that of "make check-security".
# shellcheck source=tests/lab/checks.sh
. "$(dirname "$0")/../lab/checks.sh"
wants_all "deep analysis" cppcheck || set -- --shallow
exec "$(dirname "$0")/check" "$@"
