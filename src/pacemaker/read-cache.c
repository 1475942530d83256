/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Each read starts a process, and costs more with every VM.  So a read for each
 * VM would make a command's cost grow with the square of their number.
 */
#include "config.h"
#include "base/timeouts.h"
#include "read-cache.h"

#define VALID (3 * QM_S)

typedef struct {
    void *value;
    GBoxedCopyFunc ref;
    GDestroyNotify unref;
    int64_t until;
} entry;

static struct qm_read_cache {
    GMutex lock;
    _Atomic unsigned steps;
    GHashTable *entries; /* NULL: empty */
} own;

static void
free_entry(gpointer data)
{
    entry *e = data;

    e->unref(e->value);
    g_free(e);
}

void
qm__read_cache_renew(void)
{
    if (own.steps == 0)
        qm__read_cache_flush();
}

qm_read_cache *
qm__read_cache_begin(void)
{
    qm__read_cache_renew();
    own.steps++;
    return &own;
}

void
qm__read_cache_end(qm_read_cache *cache)
{
    if (cache != NULL)
        own.steps--;
}

void
qm__read_cache_flush(void)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&own.lock);

    g_clear_pointer(&own.entries, g_hash_table_unref);
}

void *
qm__read_cache_get(const char *key)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&own.lock);
    const entry *e =
        own.entries != NULL ? g_hash_table_lookup(own.entries, key) : NULL;

    return e != NULL && !qm__passed(e->until) ? e->ref(e->value) : NULL;
}

void
qm__read_cache_put(const char *key, void *value, GBoxedCopyFunc ref,
                   GDestroyNotify unref)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&own.lock);
    const entry e = {ref(value), ref, unref, qm__deadline_in(VALID)};

    if (own.entries == NULL)
        own.entries =
            g_hash_table_new_full(g_str_hash, g_str_equal, g_free, free_entry);
    g_hash_table_insert(own.entries, g_strdup(key), g_memdup2(&e, sizeof e));
}
