# shellcheck shell=bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# For style tests, sourced: files REGEX prints ours whose path matches.
set -u
cd "${QM_SRC:?the source directory}" || exit 1
# shellcheck source=tests/lab/checks.sh
. "$QM_SRC/tests/lab/checks.sh"

# As git knows them; from a release, all but build directories.
files() {
    if [[ -e .git ]] && command -v git >/dev/null; then
        git -c safe.directory='*' ls-files
    else
        find . -path './build*' -prune -o -type f -print | sed 's|^\./||'
    fi | grep -E -- "$1" | while read -r file; do
        [[ ! -e $file ]] || echo "$file"
    done
}

need() {
    command -v "$1" >/dev/null || {
        echo "SKIP: $1 is missing"
        exit 77
    }
}

# A commit whose files have all passed the slow static checks.  It may advance to any
# commit that has passed; --all also finds what a change causes in other files.
CHECKED=07aae15e

# Filters paths: without --all, those that are unchanged since then are left out.
unchecked() {
    local git=(git -c safe.directory='*') changed
    if [[ -e .git ]] && changed=$("${git[@]}" diff --name-only $CHECKED 2>/dev/null) &&
        ! wants_all "files that are unchanged since $CHECKED"; then
        grep -xF -e "$changed" -e "$("${git[@]}" ls-files --others --exclude-standard)" || true
    else
        cat
    fi
}
