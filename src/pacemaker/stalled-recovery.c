/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The scheduler is asked only shortly after a failure, or while a node that has
 * joined awaits its probes, so that a VM that cannot start does not interrupt
 * the others at each retry.
 */
#include "config.h"
#include "base/each.h"
#include "internal.h"
#include "pacemaker/simulate/related.h"
#include "pacemaker/simulate/simulation.h"
#include "stalled-recovery.h"

static bool
any_is_starting(const qm_status *status)
{
    QM_EACH (r, status->resources)
        if (qm__same(r->doing, "Starting") || qm__same(r->doing, "Monitoring"))
            return true;
    return false;
}

/* A failure has aborted the transition.  Without one, the VM may merely be
 * queued behind other starts. */
static GPtrArray *
list_waiting(const qm_status *status)
{
    GPtrArray *ids = g_ptr_array_new();
    bool queued = any_is_starting(status);

    QM_EACH (r, status->resources)
        if (r->vm && r->managed && !r->blocked && r->doing == NULL &&
            qm__status_is_wanted(r) && (r->nodes != NULL ? r->failed : !queued))
            g_ptr_array_add(ids, (gpointer) r->id);
    return ids;
}

static bool
crashed_since(const qm_cib *cib, const char *id, int64_t since_us)
{
    g_autofree char *seen = g_strconcat("last-failure-", id, "#monitor_", NULL);
    g_autofree char *reported =
        g_strconcat("last-failure-", id, "#asyncmon_", NULL);

    QM_EACH (n, cib->states)
        QM_EACH (a, n->attributes)
            if ((g_str_has_prefix(a->name, seen) ||
                 g_str_has_prefix(a->name, reported)) &&
                a->value != NULL &&
                g_ascii_strtoll(a->value, NULL, 10) >= since_us / QM_S)
                return true;
    return false;
}

static bool
is_up(const qm_status *status, const qm_status_rsc *r)
{
    const qm_status_node *host =
        r->nodes != NULL ? qm__status_host(status, r->nodes->name) : NULL;

    return host != NULL && !host->unclean && !r->failed;
}

/* Unmanaging them would not do: a VM whose stop has begun counts as stopped. */
static bool
simulate_without_evictions(const qm_cib *cib, const qm_status *status,
                           qm_simulation **ret)
{
    g_autoptr(qm_draft) d = qm__draft_new(cib);
    g_autoptr(qm_cib) frozen = NULL;

    QM_EACH (r, status->resources) {
        if (!r->vm || !is_up(status, r))
            continue;
        qm__draft_move(d, QM_SIMULATED_PREFIX, r->id, r->nodes->name);
        qm__draft_set_meta(d, r->id, "target-role", "Started");
        qm__draft_set_meta(d, r->id, "priority", "INFINITY");
    }
    frozen = qm__draft_model(d);
    return qm__simulation_new(frozen, ret, NULL);
}

const char *
qm__stalled_recovery(const qm_status *status, const char *own, int64_t deadline)
{
    int64_t since = g_get_real_time() - QM_RECOVERY_LASTS;
    bool nodes_changed;
    g_autoptr(GPtrArray) waiting = list_waiting(status);
    g_autoptr(qm_related) related = NULL;
    g_autoptr(qm_simulation) s = NULL;
    g_autoptr(qm_cib) cib = NULL;

    if (waiting->len == 0 || !qm__cib_snapshot(deadline, &cib, NULL))
        return NULL;
    nodes_changed =
        qm__any_fenced_since(status, since) || qm__any_is_unprobed(cib);
    related = qm__related_read(cib);
    QM_EACH_IN (const char, id, waiting) {
        if (!(nodes_changed || crashed_since(cib, id, since)) ||
            (own != NULL && qm__related(related, own, id)))
            continue;
        if (s == NULL && !simulate_without_evictions(cib, status, &s))
            break;
        if (qm__simulation_node(s, id) != NULL)
            return id;
    }
    return NULL;
}

bool
qm__action_makes_room(const char *own, int64_t deadline)
{
    g_autoptr(qm_simulation) planned = NULL, frozen = NULL;
    g_autoptr(qm_status) status = NULL;
    g_autoptr(qm_cib) cib = NULL;
    const qm_status_rsc *leaving;

    if (own == NULL || !qm__cib_snapshot(deadline, &cib, NULL) ||
        !qm__cib_counts_capacity(cib) ||
        !qm__status_load(deadline, &status, NULL))
        return false;
    leaving = qm__status_primitive(status, own);
    if (leaving == NULL ||
        !(qm__same(leaving->doing, "Stopping") ||
          qm__same(leaving->doing, "Migrating")) ||
        !qm__simulation_new(cib, &planned, NULL) ||
        !simulate_without_evictions(cib, status, &frozen))
        return false;
    QM_EACH (r, status->resources) {
        const char *node = r->vm && !is_up(status, r)
                               ? qm__simulation_node(planned, r->id)
                               : NULL;

        if (node != NULL && qm__status_runs_on(leaving, node) &&
            qm__simulation_node(frozen, r->id) == NULL)
            return true;
    }
    return false;
}
