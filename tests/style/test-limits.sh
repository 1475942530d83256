#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# quick
#
# Limits that keep the code readable: lines of a file and of a function, SPDX
# headers, and nothing that was left unfinished.
# shellcheck source=tests/style/files.sh
. "$(dirname "$0")/files.sh"
code=0

complain() { # WHAT: for each line of standard input
    local line
    while read -r line; do
        echo "$line: $1"
        code=1
    done
}

mapfile -t sources < <(files '\.[ch]$')
mapfile -t licensed < <(files '\.([chp]|py|sh|mk|ac|am|[1-8])$')
mapfile -t all < <(files . | grep -v '^tests/style/\|^COPYING$')

complain "too long: a file has 600 lines at most, a function 80" < <(awk '
    FNR == 601 { print FILENAME }
    /^{/ { begin = FNR }
    /^}/ && begin { if (FNR - begin > 81) print FILENAME ":" begin
        begin = 0 }' "${sources[@]}")
complain "no SPDX header" < <(for file in "${licensed[@]}"; do
    mapfile -n 4 top <"$file"
    [[ "${top[*]}" == *"SPDX-License-Identifier: LGPL-2.1-or-later"* ]] ||
        echo "$file"
done)
complain "unfinished" < <(grep -nIwE 'TODO|FIXME|XXX' "${all[@]}")
exit $code
