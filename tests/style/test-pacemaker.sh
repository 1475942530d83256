#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# quick
#
# Only src/pacemaker runs the cluster's tools or uses Pacemaker's libraries, and
# only its tool.c starts a process.  Messages may still name a tool.
# shellcheck source=tests/style/files.sh
. "$(dirname "$0")/files.sh"

TOOLS='crm_(attribute|diff|error|failcount|mon|node|resource|rule|shadow'
TOOLS+='|simulate|standby|ticket|verify)|crmadmin|cibadmin|attrd_updater'
TOOLS+='|stonith_admin|corosync-[a-z]+'

# violations FILE...: prints the files that break a rule.
violations() {
    local file
    for file; do
        case $file in
        src/pacemaker/tool.c | src/pacemaker/*.h) ;;
        src/pacemaker/*)
            grep -lE '\<(qm__spawn(_fed|_with_file)?|g_spawn_\w+|popen|system)\(' "$file"
            ;;
        *)
            grep -lE -e "\"(/[a-z/]*/)?($TOOLS)\"" \
                -e '\[\] = \{"(crm|pcs|sbd)"' -e '#include <(crm/|pacemaker)' \
                -e 'pacemaker/internal\.h' "$file" ||
                grep -lP '\bqm__tool_(?!image_)' "$file" # those are for qemu-img
            ;;
        esac
    done
}

work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
mkdir -p "$work"/src/{cli,pacemaker}
echo 'argv[] = {"crm_mon", NULL};' >"$work/src/cli/a.c"
echo '#include "pacemaker/internal.h"' >"$work/src/cli/b.c"
echo '#include <crm/cib.h>' >"$work/src/cli/c.c"
echo 'warn("see crm_mon -1rf");' >"$work/src/cli/message.c"
echo 'qm__spawn(argv);' >"$work/src/pacemaker/d.c"
echo 'qm__tool_run(argv);' >"$work/src/cli/e.c"
planted=$(cd "$work" && violations src/*/*.c | xargs)
[[ $planted == "src/cli/a.c src/cli/b.c src/cli/c.c src/cli/e.c src/pacemaker/d.c" ]] || {
    echo "planted violations; seen: $planted"
    exit 1
}

mapfile -t sources < <(files '^(src|resource-agents)/.*\.[ch]$')
wrong=$(violations "${sources[@]}")
[[ ${#sources[@]} -gt 100 && -z $wrong ]] || {
    echo "of ${#sources[@]} files, these bypass src/pacemaker: $wrong"
    exit 1
}
