/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Each node's timer backs up that node's VMs.  A VM is on no list if it
 * migrates between their starts, or if its node has no timer.  To notice that,
 * each run publishes "TIME RESOURCE..." in a private node attribute.
 */
#include "config.h"
#include "backup-batch.h"
#include <inttypes.h>
#include "base/strv.h"
#include "pacemaker/cib.h"
#include "pacemaker/model/published.h"

#define ATTRIBUTE     "quickmig-backup-run"
#define SAME_ROUND    (5 * 60 * QM_S)
#define DAY           (24 * 3600 * QM_S)
#define ANNOUNCE_TIME (20 * QM_S)

/* The nodes' timers may be staggered, so a round is this timer's period. */
qm_timer_run
qm__timer_announce(const qm_op_context *ctx, GStrv resources)
{
    int64_t now = g_get_real_time(), previous = now - DAY;
    g_autofree char *list = g_strjoinv(" ", resources);
    g_autofree char *value = g_strdup_printf("%" PRIi64 " %s", now, list);
    g_autoptr(qm_cluster) cluster = NULL;
    g_autoptr(GHashTable) runs = NULL;
    g_autoptr(GError) why = NULL;
    const char *own = NULL;

    if (qm__cluster_open(qm__op_deadline(ctx), &cluster, &why) &&
        qm__cluster_get_told(ATTRIBUTE, qm__op_deadline(ctx), &runs, &why) &&
        qm__cluster_share(cluster, ATTRIBUTE, value, false,
                          qm__op_deadline(ctx), &why))
        own = g_hash_table_lookup(runs, qm__cluster_self(cluster)->name);
    else
        qm__op_warn(ctx, "cannot tell the other nodes: %s", why->message);
    if (own != NULL && *own != '\0')
        previous = MIN(g_ascii_strtoll(own, NULL, 10), now);
    return (qm_timer_run){now, MIN(previous + SAME_ROUND, now - SAME_ROUND),
                          qm__deadline_in(ANNOUNCE_TIME)};
}

static void
drop_announced(const char *value, int64_t since_us, GPtrArray *refs)
{
    g_auto(GStrv) words = g_strsplit(value != NULL ? value : "", " ", 0);

    if (words[0] == NULL || g_ascii_strtoll(words[0], NULL, 10) < since_us)
        return;
    for (guint i = refs->len; i-- > 0;)
        if (qm__strv_has(words + 1, ((qm_vm_ref *) refs->pdata[i])->resource))
            g_ptr_array_remove_index(refs, i);
}

void
qm__timer_drop_covered(const qm_op_context *ctx, const qm_timer_run *run,
                       GPtrArray *refs)
{
    for (;; g_usleep(QM_S)) {
        g_autoptr(GHashTable) runs = NULL;
        g_autoptr(GList) values = NULL;

        if (qm__cluster_get_told(ATTRIBUTE, qm__op_deadline(ctx), &runs, NULL))
            values = g_hash_table_get_values(runs);
        QM_EACH (v, values)
            drop_announced(v->data, run->since_us, refs);
        if (refs->len == 0 || qm__passed(run->deadline) ||
            qm__op_cancelled(ctx))
            return;
    }
}
