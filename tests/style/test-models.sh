#!/bin/bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# One model of a disk, and no branches on disk types, vault backends or
# transports outside their own folders and tables.  models.py has the rules.

# shellcheck source=tests/style/files.sh
. "$(dirname "$0")/files.sh"
need python3
check=$PWD/tests/style/models.py

# It sees what it is there for, and nothing else.
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
plant() { # RULE FOLDER CODE; RULE "": none is broken
    local seen
    mkdir -p "$work/src/$2"
    printf '%b\n' "$3" >"$work/src/$2/a.c"
    seen=$(cd "$work" && python3 "$check" "src/$2/a.c") || exit 1
    [[ $(cut -d' ' -f2 <<<"$seen" | sort -u) == "${1:+$1:}" ]] || {
        echo "planted in src/$2: $3; expected: ${1:-nothing}; seen: $seen"
        exit 1
    }
}
struct='typedef struct {\n char *target, *path;\n char *format;\n}'
plant struct ops "$struct my_disk;"
plant struct send "$struct stored;"' QM_KEY("path", stored, path)'
plant struct send 'struct image {\n struct image *backing;\n};'
plant "" domain "$struct qm_disk;"
plant reader virt 'f() { qm__walk_child(n, "backingStore"); }'
plant reader engine 'f() { strstr(xml, "<mirror"); }'
plant "" domain 'f() { qm__walk_child(n, "backingStore"); }'
plant in-use ops 'f() { qm__disk_list_chain(note->added->pdata[0], l); }'
plant name ops 'f() { if (qm__layer_is_rbd(l)) g(); }'
plant name disk/iscsi 'f() { if (qm__layer_is_rbd(l)) g(); }'
plant "" disk/rbd 'f() { if (qm__layer_is_rbd(l)) g(); }'
plant "" disk 'static const ops *const types[] = {&qm__disk_rbd_ops};'
plant "" ops '/* RBD */ f() { warn("is it on Ceph?"); drbd(); }'
plant name engine 'f() { qm__fencing_attached.check(e); }'
plant name vault 'f() { return ops == &qm__vault_dir_ops; }'
plant name engine 'f() { return t == &qm__transport_direct; }'
plant test ops 'f() { return g_str_has_prefix(s->source,\n "rbd:"); }'
plant test ops 'f() { return strcmp(d->kind, "block") == 0; }'
plant test doctor 'f() { if (url->iqn != NULL) g(); }'
plant test engine 'f() { if (layer->url == NULL) g(); }'
plant test cli 'f() { return job->direct ? a : b; }'
plant "" engine/migrate/direct 'f() { return job->direct ? a : b; }'

mapfile -t sources < <(files '^(src|resource-agents)/.*\.[ch]$')
[[ ${#sources[@]} -gt 100 ]] || {
    echo "only ${#sources[@]} sources found"
    exit 1
}
wrong=$(python3 "$check" "${sources[@]}") || exit 1
[[ -z $wrong ]] || {
    echo "$wrong"
    exit 1
}
echo "shown: style/models: ${#sources[@]} files, one disk model, types in tables"
