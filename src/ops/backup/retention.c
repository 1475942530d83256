/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * As in restic, each rule counts for itself.  It is applied twice: to the sound
 * backups, so that a damaged one displaces none, and to all, because the rest
 * of a damaged one may still be of use.
 */
#include "config.h"
#include "retention.h"
#include <string.h>
#include "backup-point.h"

/* @format NULL: its chain. */
static char *
period_of(const qm_backup_point *p, const char *format)
{
    g_autoptr(GDateTime) time =
        g_date_time_new_from_unix_local(p->label.time_us / QM_S);

    return format != NULL && time != NULL ? g_date_time_format(time, format)
                                          : g_strdup(p->dir);
}

static void
apply(const GPtrArray *points, const char *format, unsigned count, bool sound,
      GHashTable *kept)
{
    g_autoptr(GHashTable) seen =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);

    for (guint i = points->len; i-- > 0 && g_hash_table_size(seen) < count;) {
        qm_backup_point *p = points->pdata[i];

        if ((!sound || p->damage == NULL) &&
            g_hash_table_add(seen, period_of(p, format)))
            g_hash_table_add(kept, p);
    }
}

/* The chains in which a label names this VM, and none is of a later release. */
static GPtrArray *
select_own(const GPtrArray *points, const char *uuid)
{
    g_autoptr(GHashTable) chains = g_hash_table_new(g_str_hash, g_str_equal);
    GPtrArray *own = g_ptr_array_new();

    QM_EACH_IN (const qm_backup_point, p, points)
        if (p->too_new)
            g_hash_table_remove(chains, p->dir);
        else if (g_strcmp0(p->label.uuid, uuid) == 0)
            g_hash_table_add(chains, p->dir);
    QM_EACH_IN (qm_backup_point, p, points)
        if (g_hash_table_contains(chains, p->dir))
            g_ptr_array_add(own, p);
    return own;
}

GPtrArray *
qm__retention_expired(const GPtrArray *points, const char *uuid,
                      const qm_retention *keep)
{
    g_autoptr(GPtrArray) own = select_own(points, uuid);
    g_autoptr(GHashTable) kept = g_hash_table_new(NULL, NULL);
    GPtrArray *expired = g_ptr_array_new();
    const char *needed = NULL; /* a chain, from here to its start */

    for (int sound = 0; sound <= 1; sound++) {
        apply(own, NULL, keep->chains, sound, kept);
        apply(own, "%F", keep->daily, sound, kept);
        apply(own, "%G-%V", keep->weekly, sound, kept);
        apply(own, "%Y-%m", keep->monthly, sound, kept);
    }
    for (guint i = own->len; g_hash_table_size(kept) > 0 && i-- > 0;) {
        qm_backup_point *p = own->pdata[i];

        if (g_hash_table_contains(kept, p))
            needed = p->dir;
        else if (g_strcmp0(p->dir, needed) != 0)
            g_ptr_array_insert(expired, 0, p);
    }
    return expired;
}
