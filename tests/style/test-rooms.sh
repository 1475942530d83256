#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# quick
#
# Dependencies go down only: a file includes and calls its own folder and lower
# layers of the table in doc/internals/architecture.md.  A folder or a public header
# that the table lacks fails, too.  Calls are read from the objects in $QM_BUILD.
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
            else if (name ~ /-private\.h$/ && room != own)
                complain(name " is private to " room)
            else if (name ~ /^quickmig\// && !(room in floor))
                complain(name ": doc/internals/architecture.md has no room for it")
            else if (room in floor && room != own && floor[room] >= floor[own])
                complain(name " is on floor " floor[room] ", " own \
                    " on floor " floor[own])
        }' doc/internals/architecture.md "$@"
}

# upward_symbols BUILD SOURCE...: the undefined symbols that break the rule.
# src/ops and src/send must not use the terminal or signals either.
upward_symbols() {
    local build=$1 source dir name object objects=()
    shift
    for source; do
        dir=${source%/*} name=${source##*/}
        name=${name%.c}.o
        for object in "$dir/.libs/$name" "$dir/$name" "$dir/quickmigd-$name" \
            "$dir/quickmig-$name" "$dir/quickmig_handover-$name" \
            "$dir/resource_agents_VirtualMachine-$name" "$dir/Node-$name"; do
            [[ ! -e $build/$object ]] || objects+=("$object")
        done
    done
    (cd "$build" && nm -AgP "${objects[@]}") | awk '
        FILENAME != "-" {
            if (split($0, cell, "|") == 6 && cell[2] ~ /^ [0-9]+ $/) {
                gsub(/[` ]/, "", cell[3])
                floor[cell[3]] = cell[2] + 0
            }
            next
        }
        {
            split($1, parts, "/")
            room = parts[1] == "src" ? "src/" parts[2] : parts[1]
            if ($3 == "U") {
                user[++n] = $1; from[n] = room; symbol[n] = $2
            } else {
                home[$2] = room; defines[room, $2] = 1
            }
        }
        END {
            terminal = "^(g_print(err)?|(__)?printf(_chk)?|puts|isatty|" \
                "std(in|out|err)|signal|sigaction)$"
            for (i = 1; i <= n; i++) {
                s = symbol[i]
                if (from[i] ~ /^src\/(ops|send)$/ && s ~ terminal)
                    print user[i] " " s ": use the context (ops/op.h)"
                else if (s in home && !((from[i], s) in defines) &&
                    floor[home[s]] >= floor[from[i]])
                    print user[i] " " s " is in " home[s]
            }
        }' doc/internals/architecture.md -
}

# It sees what it is there for.
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
mkdir -p "$work/doc/internals" "$work"/src/{base,storage,domain,engine,node}
cp doc/internals/architecture.md "$work/doc/internals"
echo '#include "storage/scsi/lun.h"' >"$work/src/base/up.c"
echo '#include "domain/cpu.h"' >"$work/src/storage/across.c"
echo '#include <quickmig/vault.h>' >"$work/src/domain/public.c"
echo '#include "resource-agents/agent.h"' >"$work/src/engine/agent.c"
echo '#include "resource-agents/agent.h"' >"$work/src/node/down.c"
echo '#include "engine/engine-private.h"' >"$work/src/node/private.c"
echo '#include "base/log.h"' >"$work/src/domain/down.c"
planted=$(cd "$work" && upward src/*/*.c | cut -d: -f1 | xargs)
[[ $planted == "src/base/up.c src/domain/public.c src/engine/agent.c \
src/node/private.c src/storage/across.c" ]] || {
    echo "planted includes that run upwards; seen: $planted"
    exit 1
}

# A declaration of its own gets a call past the check of includes.
mkdir -p "$work"/built/src/{cli,ops,send}
plant() { # OBJECT CODE
    gcc -x c -c -o "$work/built/src/$1.o" - <<<"$2" || exit 1
}
plant cli/top 'void low(void); void top(void) { low(); }'
plant ops/low 'void low(void) {}'
plant ops/prints 'void g_printerr(void); void prints(void) { g_printerr(); }'
plant send/up 'void top(void); void up(void) { top(); }'
planted=$(upward_symbols "$work/built" src/cli/top.c src/ops/{low,prints}.c \
    src/send/up.c | cut -d: -f1 | xargs)
[[ $planted == "src/ops/prints.o src/send/up.o" ]] || {
    echo "planted calls that run upwards; seen: $planted"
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

library=${QM_BUILD:-}/src/.libs/libquickmig.so
[[ -e $library && -e $QM_BUILD/src/cli/quickmig ]] || {
    echo "SKIP: the includes are fine, but the calls need a build"
    exit 77
}
mapfile -t units < <(files '^(src|resource-agents)/.*\.c$')
wrong=$(upward_symbols "$QM_BUILD" "${units[@]}"
    readelf -d "$library" |
        grep -E 'NEEDED.*lib(virt|crm|cib|stonith|pacemaker|cpg|cmap|quorum)')
[[ -z $wrong ]] || {
    echo "$wrong"
    exit 1
}
echo "shown: style/rooms: ${#sources[@]} files, no include or call runs upwards"
