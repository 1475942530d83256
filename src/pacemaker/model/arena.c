/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "arena.h"

struct qm_arena {
    GStringChunk *strings;
    GPtrArray *blocks;
    GHashTable *tails; /* a list's address to its last item */
};

qm_arena *
qm__arena_new(void)
{
    qm_arena *a = g_new(qm_arena, 1);

    *a = (qm_arena){g_string_chunk_new(4096),
                    g_ptr_array_new_with_free_func(g_free),
                    g_hash_table_new(NULL, NULL)};
    return a;
}

void
qm__arena_free(qm_arena *a)
{
    g_string_chunk_free(a->strings);
    g_ptr_array_unref(a->blocks);
    g_hash_table_unref(a->tails);
    g_free(a);
}

void *
qm__arena_alloc(qm_arena *a, size_t size)
{
    void *block = g_malloc0(size);

    g_ptr_array_add(a->blocks, block);
    return block;
}

void *
qm__arena_append(qm_arena *a, void *list, size_t size)
{
    void *item = qm__arena_alloc(a, size);
    void *last = g_hash_table_lookup(a->tails, list);

    memcpy(last != NULL ? last : list, &item, sizeof item);
    g_hash_table_insert(a->tails, list, item);
    return item;
}

const char *
qm__arena_string(qm_arena *a, const char *text)
{
    return text != NULL ? g_string_chunk_insert(a->strings, text) : NULL;
}

const char *
qm__arena_text(qm_arena *a, const xmlNode *n, const char *name)
{
    g_autofree char *text = qm__walk_get(n, name);

    return qm__arena_string(a, text);
}

int64_t
qm__arena_number(const xmlNode *n, const char *name, int64_t otherwise)
{
    g_autofree char *text = qm__walk_get(n, name);

    return text != NULL ? g_ascii_strtoll(text, NULL, 10) : otherwise;
}
