#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# quick
#
# Raw XML and the building of parameters stay in their layers, and link cycles are small.
# shellcheck source=tests/style/files.sh
. "$(dirname "$0")/files.sh"
check=$QM_SRC/tests/style/structure.py
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT

plant_cycle() { # NAME LENGTH
    local i next
    for ((i = 0; i < $2; i++)); do
        next=$1$(((i + 1) % $2))
        echo "void $next(void); void $1$i(void) { $next(); }" >"src/ops/$1$i.c"
        gcc -c -o "src/ops/$1$i".{o,c}
    done
}

planted=$(
    cd "$work" && mkdir -p src/{ops/{lookup,move},config,virt} || exit
    cp "$QM_SRC/src/config/param-table.c" src/config
    echo 'xmlNode *n;' | tee src/virt/xml.h >src/ops/xml.h
    echo 'qm_params p = {0};' | tee src/config/params.h >src/ops/params.h
    echo 'getenv("OCF_RESKEY_mode");' >src/ops/env.h
    plant_cycle five 5
    plant_cycle six 6
    echo 'void up(void); void down(void) { up(); }' >src/ops/move/down.c
    echo 'void down(void); void up(void) { down(); }' >src/ops/lookup/up.c
    for file in src/ops/*/*.c; do gcc -c -o "${file%c}o" "$file"; done
    "$check" . src/*/*.h src/ops/*.c src/ops/*/*.c | cut -d: -f1 | xargs
)
[[ $planted == "src/ops/env.h src/ops/params.h src/ops/xml.h src/ops/six0.c \
src/ops/lookup/up.c" ]] || {
    echo "planted violations; seen: $planted"
    exit 1
}

mapfile -t sources < <(files '^(src|include|resource-agents)/.*\.[ch]$')
wrong=$("$check" "${QM_BUILD:?}" "${sources[@]}") || exit 1
echo "$wrong"
[[ -z $wrong ]]
