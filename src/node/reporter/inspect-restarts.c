/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A restart that Pacemaker decides on is a stop and a start like any other, so
 * the agent reports nothing.  But a command changes the configuration between
 * two starts, and a crash or a failover has its own event.
 */
#include "config.h"
#include <string.h>
#include "base/each.h"
#include "pacemaker/model/list.h"
#include "inspection.h"

#define LIMIT  3
#define WINDOW (900 * QM_S)

typedef struct {
    int64_t epoch;        /* of the CIB at the last start */
    int64_t times[LIMIT]; /* of the last restarts, newest first; monotonic µs */
    char key[96];         /* the last start's transition key */
} vm_starts;

static bool
had_outage(const qm_inspection *in, const char *id)
{
    int64_t since = g_get_real_time() - WINDOW;

    QM_EACH_IN (const qm_ev, ev, in->log)
        if (ev->topic == QM_TOPIC_VM && ev->level >= QM_LEVEL_OUTAGE &&
            ev->time_us > since && qm__same(ev->subject, id))
            return true;
    return qm__problem_find(in, QM_EV_VM_DOWN, id) != NULL;
}

static bool
is_recent(int64_t time)
{
    return time != 0 && !qm__passed(time + WINDOW);
}

static void
count_start(qm_inspection *in, const qm_cib *cib, const qm_cib_action *a)
{
    const char *key = strchr(a->magic, ';');
    vm_starts *s = g_hash_table_lookup(in->starts, a->resource);

    if (s == NULL) {
        s = g_new0(vm_starts, 1);
        g_hash_table_insert(in->starts, g_strdup(a->resource), s);
    }
    if (key == NULL || strncmp(s->key, key, sizeof s->key - 1) == 0)
        return;
    if (s->epoch == cib->epoch) {
        memmove(s->times + 1, s->times, (LIMIT - 1) * sizeof *s->times);
        s->times[0] = qm__now();
        if (is_recent(s->times[LIMIT - 1]) && !had_outage(in, a->resource))
            qm__problem_seen(in, 0, QM_EV_VM_RESTARTING, a->resource, NULL,
                             "Pacemaker has restarted it three times in 15 "
                             "minutes; quickmig doctor may show why");
    }
    s->epoch = cib->epoch;
    g_strlcpy(s->key, key, sizeof s->key);
}

/* NULL: none, or several. */
static const qm_cib_action *
find_start(const qm_cib *cib, const char *id)
{
    const qm_cib_action *found = NULL;

    QM_EACH (s, cib->states) {
        const qm_cib_action *a = qm__cib_action(cib, id, s->name, "last");

        if (a == NULL || !qm__same(a->operation, "start") || a->magic == NULL ||
            (a->status != QM_EXEC_PENDING && a->rc != 0))
            continue;
        if (found != NULL)
            return NULL;
        found = a;
    }
    return found;
}

static gboolean
is_deleted(gpointer id, gpointer unused, gpointer cib)
{
    return qm__cib_primitive(cib, id) == NULL;
}

void
qm__inspect_restarts(qm_inspection *in, const qm_cib *cib)
{
    if (in->starts == NULL)
        in->starts =
            g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);
    (void) g_hash_table_foreach_remove(in->starts, is_deleted, (gpointer) cib);
    QM_EACH (r, cib->primitives) {
        const qm_cib_action *start = r->vm ? find_start(cib, r->id) : NULL;
        const vm_starts *s;

        if (start != NULL)
            count_start(in, cib, start);
        s = g_hash_table_lookup(in->starts, r->id);
        if (r->vm && (s == NULL || !is_recent(s->times[0])))
            qm__problem_gone(in, WINDOW, QM_EV_VM_STABLE, r->id);
    }
}
