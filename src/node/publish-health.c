/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Publishes what the monitors have found out about the guests on this node.
 */
#include "config.h"
#include "base/log.h"
#include "base/timeouts.h"
#include "virt/health.h"
#include "pacemaker/cluster.h"
#include "publish-health.h"
#include "virt/stall.h"

#define CALL (20 * QM_S)
#define END  QM_S /* a stop waits for it */

static char *published; /* entries; NULL: none yet */
static int64_t refresh_at;

void
qm__health_collect(GString *entries, const qm_local *vm)
{
    g_autofree char *text = NULL;
    qm_guest_health stall = qm__stall_get(vm->uuid, vm->generation, &text);
    qm_health h;

    if (stall != QM_GUEST_UNKNOWN) {
        qm__health_report_add_stall(entries, vm->resource, stall, text);
        qm__health_report_add(entries, vm->resource, vm->generation, stall);
        return;
    }
    qm__health_read(vm->uuid, vm->generation, &h);
    qm__health_report_add(entries, vm->resource, vm->generation,
                          qm__health_current(&h, qm__now()));
}

static void
set_report(const char *entries, int64_t deadline)
{
    g_autofree char *report =
        qm__health_report_format(entries, g_get_real_time());
    g_autoptr(qm_cluster) cluster = NULL;
    g_autoptr(GError) why = NULL;

    if (!qm__cluster_open(deadline, &cluster, &why) ||
        !qm__cluster_share(cluster, QM_ATTRIBUTE_HEALTH, report, false,
                           deadline, &why))
        qm__info("cannot publish the guests' health: %s", why->message);
}

bool
qm__task_health(const char *entries, GError **error)
{
    set_report(entries, qm__deadline_in(CALL));
    return true;
}

/* A report without entries may expire. */
void
qm__health_publish(const char *entries)
{
    if (g_strcmp0(entries, published) == 0 &&
        (*entries == '\0' || !qm__passed(refresh_at)))
        return;
    if (!qm__task_start(QM_TASK_HEALTH, entries, NULL))
        return;
    refresh_at = qm__deadline_in(QM_HEALTH_REFRESH_S * QM_S);
    g_free(published);
    published = g_strdup(entries);
}

void
qm__health_withdraw(void)
{
    if (published != NULL && *published != '\0')
        set_report("", qm__deadline_in(END));
}
