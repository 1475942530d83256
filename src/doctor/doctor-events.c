/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Would anybody be told of a failure, and has there been one?
 */
#include "config.h"
#include "doctor.h"
#include "events/event-log.h"
#include "events/incident.h"
#include "events/notification.h"
#include "base/units.h"

#define INCIDENTS_MAX 5

static void
check_receiver(cli_examination *x, const qm_receiver *r, GHashTable *open)
{
    const qm_ev *failure = qm__receiver_failure(r, open);
    g_autoptr(GError) why = NULL;

    if (!qm__can_notify(r, &why) || failure != NULL)
        cli_find(
            x, CLI_WARNING, r->name,
            g_strdup_printf("delivery fails on %s: %s",
                            why != NULL ? cli_self_name(x->patient)
                                        : failure->node,
                            why != NULL ? why->message : failure->detail),
            g_strdup_printf(
                "quickmig notify test %s   # after fixing the cause", r->id));
}

void
cli_check_notifications(cli_examination *x)
{
    g_autoptr(GPtrArray) receivers = qm__receivers(x->patient->events);
    g_autoptr(GHashTable) open = qm__ev_open(x->patient->events);
    bool anybody = false;

    QM_EACH_IN (const qm_receiver, r, receivers) {
        anybody |= r->kind != QM_RECEIVER_HEARTBEAT;
        check_receiver(x, r, open);
    }
    if (!anybody && x->patient->events != NULL)
        cli_find(x, CLI_INFO, "cluster",
                 g_strdup("nobody is notified of failures"),
                 g_strdup("quickmig notify add mailto:ADDRESS"));
}

/* Other checks find the problems that last. */
void
cli_check_incidents(cli_examination *x)
{
    g_autoptr(GPtrArray) incidents = qm__incidents(x->patient->events);

    for (guint i = incidents->len, shown = 0;
         i-- > 0 && shown < INCIDENTS_MAX;) {
        const qm_incident *incident = incidents->pdata[i];
        const qm_ev *first = qm__incident_first(incident);
        g_autofree char *time = qm__local_time(first->time_us);

        if (incident->acknowledged || incident->level < QM_LEVEL_OUTAGE)
            continue;
        cli_find(x, CLI_INFO, time, qm__incident_story(incident),
                 g_strconcat("quickmig acknowledge ", first->id, NULL));
        shown++;
    }
}
