#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# quick
# timeout: 60
#
# Programs built against a baseline release keep working with today's libquickmig.
# Functions, types, constants and trailing enum values may be added; nothing that the
# baseline declares may change.
set -euo pipefail
: "${QM_SRC:?the source directory}" "${QM_BUILD:?the build directory}"
if [[ $# -eq 0 ]]; then
    exec "$0" de75a5ee
fi
BASELINE=$1
SONAME=libquickmig.so.0
libraries=$QM_BUILD/src/.libs
read -ra glib <<<"$(pkg-config --cflags --libs glib-2.0)"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

die() {
    echo "FAIL: $*" >&2
    exit 1
}

# One variable for each function and type of the baseline.  abidiff compares builds of
# this file, so the result does not depend on the library's own debug information,
# and covers types that no function mentions, such as the error codes.
write_interface() {
    (cd baseline && printf '#include <%s>\n' quickmig/*.h) >headers.h
    gcc -E -P -Ibaseline "${glib[@]}" headers.h | grep -v autoptr |
        grep -oE '\bqm_[a-z0-9_]+\(?' | sort -u |
        sed -E 's/(.*)\($/__typeof__(\1) *abi_\1 = \1;/; t; s/.*/& *abi_&;/' |
        cat headers.h - >interface.c
}

describe() { # HEADERS
    gcc -g -shared -fPIC -I"$1" interface.c "${glib[@]}" -o "$1.so" ||
        die "the $1 headers lack a declaration of $BASELINE"
    gcc -E -dM -I"$1" "${glib[@]}" headers.h | grep '^#define QM_' | sort >"$1.macros"
}

same_abi() { # HEADERS
    describe "$1"
    abidiff --no-default-suppression baseline.so "$1.so" &&
        comm -23 baseline.macros "$1.macros" | diff - /dev/null
}

# Linking interface.c needs every function of the baseline.
client_works() { # HEADERS
    gcc -Wall -Wextra -Werror -I"$1" "$QM_SRC/tests/abi/client.c" interface.c \
        -L"$libraries" -lquickmig "${glib[@]}" -o client || die "cannot build the client"
    [[ $(readelf -d client) == *"[$SONAME]"* ]] || die "the soname is not $SONAME"
    ulimit -c 0
    LD_LIBRARY_PATH=$libraries QM_RUN_DIR=$work ./client "$(mktemp -d -p "$work")"
}

detects() { # CHECK SED-SCRIPT EXPECTED-OUTPUT
    rm -rf changed
    cp -r baseline changed
    sed -i "$2" changed/quickmig/*.h
    if ("$1" changed) >report 2>&1 || ! grep -q "$3" report; then
        die "$1 does not detect '$2': $(<report)"
    fi
}

command -v abidiff >/dev/null || { echo "SKIP: no abidiff, see tests/lab/deps"; exit 77; }
"$QM_SRC/tests/cluster/old-version" "$BASELINE" include >baseline.tar
tar -xf baseline.tar --transform 's/^include/baseline/'
ln -s "$QM_SRC/include" current
write_interface
describe baseline

same_abi current || die "the public headers break the ABI of $BASELINE"
client_works baseline || die "a program built with the headers of $BASELINE fails"

detects same_abi 's/uint64_t key;/uint64_t added; &/' 'data member insertion'
detects same_abi 's/bool suspended;/& bool in_padding;/' in_padding
detects same_abi 's/^    QM_ERROR_IO,/QM_ERROR_ADDED, &/' 'enumerator change'
detects same_abi 's/bool force,/int64_t force,/' qm_vault_format
detects same_abi 's/QM_RECORD_SIZE 4096/QM_RECORD_SIZE 8192/' QM_RECORD_SIZE
detects client_works '/uint64_t key;/d' 'assertion failed.*guard'
echo "shown: abi: $(grep -c abi_ interface.c) functions and types are as in $BASELINE"
