#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# quick
#
# Each header compiles alone, the public ones also in their users' C11 and C++17.
# shellcheck source=tests/style/files.sh
. "$(dirname "$0")/files.sh"
packages=(glib-2.0 gio-2.0 gio-unix-2.0 json-glib-1.0 libxml-2.0 liblz4 uuid
    libzstd
    libcpg libcmap libquorum pacemaker pacemaker-cib pacemaker-fencing libvirt
    libiscsi)
read -ra flags <<<"$(pkg-config --cflags "${packages[@]}")"
code=0

compile() { # LANGUAGE STANDARD HEADER
    gcc -x "$1" -std="$2" \
        -fsyntax-only -Wall -Werror -D_GNU_SOURCE -include "$3" \
        -Iinclude -Isrc -I"$(dirname "$3")" "${flags[@]}" /dev/null || {
        echo "does not compile alone: $3 ($2)"
        code=1
    }
}

for header in $(files '^(include|src|resource-agents|tests/unit)/.*\.h$' | unchecked); do
    compile c gnu23 "$header"
    [[ $header == include/* ]] || continue
    compile c gnu11 "$header"
    ! command -v g++ >/dev/null || compile c++ gnu++17 "$header"
done
exit $code
