#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# quick
#
# Python files pass flake8, except the older ones in python-exempt.txt.
# shellcheck source=tests/style/files.sh
. "$(dirname "$0")/files.sh"
need flake8

python_files() {
    files '\.py$'
    files '(^|/)[^.]*$' | while read -r file; do
        read -r -n 64 first <"$file"
        [[ $first != '#!'*python* ]] || echo "$file"
    done
}

set -o pipefail
python_files | sort -u | comm -23 - <(sort tests/style/python-exempt.txt) |
    xargs --no-run-if-empty flake8
