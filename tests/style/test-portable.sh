#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# quick
#
# Mistakes that neither the build nor the lab would show: a function that the
# oldest supported GLib lacks, and a systemd unit that forbids what quickmigd does.
# shellcheck source=tests/style/files.sh
. "$(dirname "$0")/files.sh"
oldest=$(sed -n 's/.*glib-2.0 >= 2\.\([0-9]*\).*/\1/p' configure.ac)
include=$(pkg-config --variable=includedir glib-2.0)
code=0

functions_after() { # MINOR VERSION
    find "$include"/{glib,gio-unix}-2.0 -name '*.h' -exec cat {} + |
        awk -v oldest="$1" '
            /^[A-Z]+_AVAILABLE_IN_2_/ { split($1, v, "_"); new = v[5] + 0 > oldest }
            new && match($0, /g_[a-z0-9_]+ *\(/) {
                print substr($0, RSTART, RLENGTH)
                new = 0
            }' | tr -d ' ('
}

if [[ $(functions_after 66) != *g_memdup2* ]]; then
    echo "cannot read the versions in GLib's headers"
    code=1
fi
mapfile -t sources < <(files '\.[ch]$')
grep -nwFf <(functions_after "$oldest") "${sources[@]}"
if [[ $? -ne 1 ]]; then
    echo "GLib 2.$oldest does not have these functions"
    code=1
fi
if grep ^RestrictRealtime src/node/quickmigd.service.in; then
    echo "quickmigd's workers need real-time scheduling (src/base/urgent.c)"
    code=1
fi
exit $code
