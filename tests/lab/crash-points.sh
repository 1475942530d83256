# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors

# Points QM_DEST at programs with crash points.  Call it before a node starts.
use_crash_points() {
    ! grep -q '^#define QM_CRASH_POINTS 1' "$QM_BUILD/config.h" || return 0
    export QM_SRC QM_BUILD QM_DEST
    if ! "$QM_SRC/tests/build.sh" crash >"$QM_BUILD/crash.log" 2>&1; then
        tail -n 20 "$QM_BUILD/crash.log" >&2
        echo "FAIL: cannot build the programs with crash points" >&2
        exit 1
    fi
    QM_DEST=$QM_BUILD/crash/dest
}
