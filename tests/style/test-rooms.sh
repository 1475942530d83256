#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# Includes go down only: a file includes its own room and rooms on lower floors
# of the table in doc/internals/architecture.md.  A room or a public header that the
# table does not know fails, too.
# shellcheck source=tests/style/files.sh
. "$(dirname "$0")/files.sh"

# upward FILE...: the includes that break the rule.
upward() {
    awk '
        function room_of(file, parts) { # path of a source file or header
            sub(/^\.\//, "", file)
            if (split(file, parts, "/") < 2)
                return ""
            if (parts[1] == "src")
                return "src/" parts[2]
            return parts[1] == "include" ? owner[parts[3]] : parts[1]
        }
        function complain(text) {
            print FILENAME ":" FNR ": " text
        }
        FILENAME == "doc/internals/architecture.md" {
            if (split($0, cell, "|") == 6 && cell[2] ~ /^ [0-9]+ $/) {
                gsub(/[` ]/, "", cell[3])
                floor[cell[3]] = cell[2] + 0
                gsub(/`/, "", cell[4])
                n = split(cell[4], header, " ")
                for (i = 1; i <= n; i++)
                    owner[header[i]] = cell[3]
            }
            next
        }
        FNR == 1 {
            own = room_of(FILENAME)
            if (!(own in floor))
                complain("doc/internals/architecture.md has no room for it")
        }
        /^#[ \t]*include[ \t]*["<]/ {
            split($0, quoted, /["<>]/)
            name = quoted[2]
            if (name ~ /^quickmig\//)
                room = room_of("include/" name)
            else if (name !~ /\//)
                next
            else if (!((room = room_of(name)) in floor)) # resource-agents/...
                room = room_of("src/" name)
            if (name ~ /\.\.\//)
                complain(name ": name it from src/ on")
            else if (name ~ /^quickmig\// && !(room in floor))
                complain(name ": doc/internals/architecture.md has no room for it")
            else if (room in floor && room != own && floor[room] >= floor[own])
                complain(name " is on floor " floor[room] ", " own \
                    " on floor " floor[own])
        }' doc/internals/architecture.md "$@"
}

# It sees what it is there for.
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
mkdir -p "$work/doc/internals" "$work"/src/{base,storage,domain,engine,node}
cp doc/internals/architecture.md "$work/doc/internals"
echo '#include "storage/lun.h"' >"$work/src/base/up.c"
echo '#include "domain/cpu.h"' >"$work/src/storage/across.c"
echo '#include <quickmig/vault.h>' >"$work/src/domain/public.c"
echo '#include "resource-agents/agent.h"' >"$work/src/engine/agent.c"
echo '#include "resource-agents/agent.h"' >"$work/src/node/down.c"
echo '#include "base/log.h"' >"$work/src/domain/down.c"
planted=$(cd "$work" && upward src/*/*.c | cut -d: -f1 | xargs)
[[ $planted == "src/base/up.c src/domain/public.c src/engine/agent.c \
src/storage/across.c" ]] || {
    echo "planted includes that run upwards; seen: $planted"
    exit 1
}

mapfile -t sources < <(files '^(src|include|resource-agents)/.*\.[ch]$')
[[ ${#sources[@]} -gt 100 ]] || {
    echo "only ${#sources[@]} sources found"
    exit 1
}
wrong=$(upward "${sources[@]}")
[[ -z $wrong ]] || {
    echo "$wrong"
    exit 1
}
echo "shown: style/rooms: ${#sources[@]} files, no include runs upwards"
