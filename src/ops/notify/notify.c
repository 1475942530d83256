/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A change is an event in this node's log.  The reporter passes it on, also to
 * nodes that join later.
 */
#include "config.h"
#include "base/daemon.h"
#include "base/strv.h"
#include "events/event-log.h"
#include "events/incident.h"
#include "events/notification.h"
#include "notify.h"
#include "ops/resource/resource-plan.h"
#include "pacemaker/cib.h"

#define POLL         (100 * QM_MS)
#define START_TIME   (60 * QM_S)
#define CONFIRM_TIME (20 * QM_S)

static bool
need_reporter(const qm_op_context *ctx, const qm_cib *cib, GError **error)
{
    int64_t deadline = qm__deadline_in(START_TIME);
    g_autofree char *ready = qm__ev_run_path("self");

    if (!qm__reporter_runs() && !qm__need_daemons(ctx, cib, error))
        return false;
    while (!qm__reporter_runs() || !g_file_test(ready, G_FILE_TEST_EXISTS))
        if (!qm__poll_again(POLL, deadline))
            return qm__refuse(
                error, "quickmigd does not run on this node, or has not been "
                       "restarted since its upgrade: see quickmig doctor");
    return true;
}

static bool
has_confirmed(uint32_t node)
{
    g_autoptr(GPtrArray) log = qm__ev_log_load();
    g_autofree char *own = qm__receivers_digest(log), *its = NULL;
    g_autofree char *path = qm__receivers_digest_path(node);

    return g_file_get_contents(path, &its, NULL, NULL) && qm__same(own, its);
}

static void
await_nodes(const qm_op_context *ctx, const qm_cib *cib)
{
    int64_t deadline = MAX(qm__op_deadline(ctx), qm__deadline_in(CONFIRM_TIME));
    g_autofree char *self = qm__ev_self();

    QM_EACH (state, cib->states) {
        const qm_cib_node *n = qm__cib_node(cib, state->name);

        if (n == NULL || n->remote || !state->online ||
            n == qm__cib_node(cib, self))
            continue;
        while (!has_confirmed(n->id) && qm__poll_again(POLL, deadline))
            continue;
        if (!has_confirmed(n->id))
            qm__op_warn(
                ctx,
                "%s has not confirmed the change; it gets it as soon as a "
                "current quickmigd runs there",
                n->name);
    }
}

/* An unchanged one keeps its time, and so the messages that wait for it. */
static bool
store(const qm_receiver *r, bool wanted, GError **error)
{
    g_autoptr(GPtrArray) log = qm__ev_log_load();
    g_autoptr(GPtrArray) all = qm__receivers(log);
    g_autoptr(qm_ev) change = qm__receiver_change(log, r, wanted);
    const qm_receiver *same = qm__receiver_require(all, r->id, NULL);
    g_autoptr(qm_ev) baseline = NULL;

    if (wanted && same == NULL && all->len >= QM_RECEIVERS_MAX)
        return qm__refuse(
            error,
            "there are %d receivers already; one mailto URL can have "
            "several addresses, separated by commas",
            QM_RECEIVERS_MAX);
    if (wanted && same != NULL && same->kind == r->kind)
        return true;
    baseline = wanted ? qm__notification_baseline(log, change) : NULL;
    return (baseline == NULL || qm__ev_log_add(baseline, error)) &&
           qm__ev_log_add(change, error);
}

bool
qm__op_notify_set(const qm_op_context *ctx, const qm_receiver *r, bool wanted,
                  GError **error)
{
    g_autoptr(GError) why = NULL;
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__op_cib(ctx, &cib, error) || !need_reporter(ctx, cib, error) ||
        !store(r, wanted, error))
        return false;
    if (!wanted)
        qm__ev_resolve(QM_EV_DELIVERY_OK, r->name, "it was removed");
    else if (!qm__can_notify(r, &why))
        qm__op_warn(ctx, "%s", why->message);
    await_nodes(ctx, cib);
    return true;
}

const qm_receiver *
qm__receiver_require(const GPtrArray *receivers, const char *what,
                     GError **error)
{
    QM_EACH_IN (const qm_receiver, r, receivers)
        if (qm__same(r->id, what) || qm__same(r->url, what))
            return r;
    g_set_error(error, QM_ERROR, QM_ERROR_NOT_FOUND,
                "there is no such receiver: see quickmig notify list");
    return NULL;
}

bool
qm__op_notify_test(const qm_op_context *ctx, const qm_receiver *r,
                   GError **error)
{
    g_autofree char *self = qm__ev_self();
    g_autofree char *text =
        g_strdup_printf("This is a test message from %s.", self);
    g_autoptr(qm_notification) n = qm__notification_new(text);
    g_autoptr(qm_cib) cib = NULL;
    g_autoptr(GError) why = NULL;
    const char *cluster = qm__op_cib(ctx, &cib, NULL)
                              ? qm__cib_property(cib, "cluster-name")
                              : NULL;

    (void) qm__notification_send(n, cluster != NULL ? cluster : "", r, &why);
    qm__receiver_record(r, why);
    return why == NULL || qm__propagate(error, &why);
}

static bool
exists(const GPtrArray *incidents, const char *id)
{
    QM_EACH_IN (const qm_incident, incident, incidents)
        if (qm__same(qm__incident_first(incident)->id, id))
            return true;
    return false;
}

bool
qm__op_acknowledge(char *const *ids, unsigned *ret_count, GError **error)
{
    g_autoptr(GPtrArray) log = qm__ev_log_load();
    g_autoptr(GPtrArray) incidents = qm__incidents(log);
    int64_t now = g_get_real_time();
    unsigned count = 0;

    QM_EACH_STRING (id, ids)
        if (!exists(incidents, id))
            return qm__fail(error, QM_ERROR_NOT_FOUND,
                            "there is no incident %s: see quickmig incidents",
                            id);
    QM_EACH_IN (const qm_incident, incident, incidents) {
        const qm_ev *last = incident->last_problem;
        g_autoptr(qm_ev) ev =
            qm__ev_new(MAX(now, last->time_us + 1), QM_EV_ACKNOWLEDGED,
                       last->id, NULL, NULL);

        if (incident->acknowledged ||
            (*ids != NULL &&
             !qm__strv_has(ids, qm__incident_first(incident)->id)))
            continue;
        if (!qm__ev_log_add(ev, error))
            return false;
        count++;
    }
    *ret_count = count;
    return true;
}
