/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "base/spawn.h"
#include "base/timeouts.h"
#include "pacemaker/rest.h"
#include "handover.h"
#include "pacemaker/read-cache.h"
#include "ops/cluster/resource-wait.h"
#include "pacemaker/edit/temporary.h"
#include "pacemaker/probe-history.h"
#include "pacemaker/simulate/simulation.h"

#define PROGRAM QM_LIBEXECDIR "/quickmig/quickmig-handover"
#define STEPS   4  /* that it may make, each with all of the time */
#define MARGIN  60 /* seconds */
#define CALL    (60 * QM_S)

static qm_handover_state
parse(const char *text)
{
    static const char *const names[] = {
        [QM_HANDOVER_NOWHERE] = "nowhere",
        [QM_HANDOVER_PLAIN] = "plain",
        [QM_HANDOVER_GATED] = "gated",
        [QM_HANDOVER_SAVED] = "saved",
    };

    for (size_t i = QM_HANDOVER_NOWHERE; i < G_N_ELEMENTS(names); i++)
        if (g_str_has_prefix(text, names[i]))
            return (qm_handover_state) i;
    return QM_HANDOVER_UNKNOWN;
}

bool
qm__handover(const qm_op_context *ctx, const char *action, const char *resource,
             const char *const *params, qm_handover_plan *plan,
             qm_handover_state *ret_guest, GError **error)
{
    g_autofree char *seconds = g_strdup_printf("%d", ctx->move_timeout);
    g_autoptr(GPtrArray) argv = g_ptr_array_new();
    g_autofree char *out = NULL, *err = NULL;
    int64_t most = (int64_t) STEPS * ctx->move_timeout + MARGIN;
    int code;

    *ret_guest = QM_HANDOVER_UNKNOWN;
    g_ptr_array_add(argv, (gpointer) PROGRAM);
    g_ptr_array_add(argv, (gpointer) action);
    g_ptr_array_add(argv, (gpointer) resource);
    g_ptr_array_add(argv, seconds);
    QM_EACH_STRING (param, params)
        g_ptr_array_add(argv, (gpointer) param);
    g_ptr_array_add(argv, NULL);
    if (!qm__spawn((const char *const *) argv->pdata,
                   qm__deadline_in(most * QM_S), &code, &out, &err, error))
        return false;
    qm__read_cache_flush();
    *ret_guest = parse(out);
    if (plan != NULL)
        plan->pause_us += g_ascii_strtoull(out + strcspn(out, " "), NULL, 10);
    return code == 0 || qm__refuse(error, "%s", g_strstrip(err));
}

/* --- its resource -------------------------------------------------------- */

bool
qm__resource_is_held(const qm_cib *cib, const char *id)
{
    const qm_cib_rsc *r = qm__cib_primitive(cib, id);

    return r != NULL && qm__cib_bool(qm__attr(r->meta, "maintenance"), false);
}

static const char *
leaving_node(const qm_cib *cib)
{
    QM_EACH (n, cib->states) {
        const char *since = qm__attr(n->attributes, "shutdown");

        if (n->online && since != NULL && !qm__same(since, "0"))
            return n->name;
    }
    return NULL;
}

/* A node that is shutting down may be past the point at which an unmanaged
 * resource holds it up.  It would then neither migrate nor save the guest. */
static bool
await_shutdowns(const qm_op_context *ctx, int64_t deadline, GError **error)
{
    for (bool first = true;; first = false) {
        g_autoptr(qm_cib) cib = NULL;
        const char *node;

        if (!qm__cib_load(qm__op_deadline(ctx), &cib, error))
            return false;
        if ((node = leaving_node(cib)) == NULL)
            return true;
        if (qm__op_cancelled(ctx))
            return qm__fail(error, QM_ERROR_CANCELLED, "interrupted");
        if (qm__passed(deadline))
            return qm__refuse(
                error,
                "%s is shutting down: repeat the command when it has left",
                node);
        if (first)
            qm__op_progress(ctx, "Waiting for %s to shut down", node);
        g_usleep(QM_S);
    }
}

static bool
set_maintenance(const qm_op_context *ctx, const char *id, GError **error)
{
    g_autoptr(qm_cib) cib = NULL;
    g_autoptr(qm_draft) d = NULL;
    const qm_cib_rsc *r;

    if (!qm__draft_load(qm__op_deadline(ctx), &cib, &d, error))
        return false;
    if ((r = qm__cib_primitive(cib, id)) == NULL || r->vm)
        return qm__resource_set(id, true, "maintenance", "true", error);
    qm__temporary_delay_shutdowns(d, cib, id);
    qm__draft_set_meta(d, id, "maintenance", "true");
    return qm__draft_commit(d, error);
}

/* Pacemaker never becomes idle while it misses a guest that it may not start,
 * so a repeated command does not wait for that. */
bool
qm__resource_hold(const qm_op_context *ctx, const char *id, int64_t deadline,
                  GError **error)
{
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__op_cib(ctx, &cib, error))
        return false;
    if (qm__resource_is_held(cib, id))
        return true;
    /* Other work ends first, so that the VM is unmanaged only briefly. */
    if (!qm__cluster_await_rest(deadline, error) ||
        !await_shutdowns(ctx, deadline, error) ||
        !set_maintenance(ctx, id, error))
        return false;
    if (qm__cluster_await_rest(deadline, error))
        return true;
    /* Otherwise the guest would stay unmonitored. */
    qm__resource_release_or_warn(ctx, id);
    return false;
}

bool
qm__resource_release(const char *id, GError **error)
{
    if (!qm__resource_unset(id, "maintenance", error))
        return false;
    /* If this fails, quickmigd does it later. */
    (void) qm__temporary_end_orders(id, true, qm__deadline_in(CALL), NULL);
    return true;
}

void
qm__resource_release_or_warn(const qm_op_context *ctx, const char *id)
{
    g_autoptr(GError) why = NULL;

    if (!qm__resource_release(id, &why))
        qm__op_warn(ctx,
                    "Pacemaker does not manage %s until you run: crm_resource "
                    "--resource %s --meta --delete-parameter maintenance (%s)",
                    id, id, why->message);
}

/* What Pacemaker would do to others if it forgot that @id runs; NULL: the
 * scheduler cannot tell. */
static GPtrArray *
effects_of_probe(const qm_cib *cib, const char *id)
{
    g_autoptr(qm_simulation) s = NULL;

    if (!qm__simulation_new(cib, &s, NULL) ||
        qm__simulation_node(s, id) == NULL)
        return NULL;
    qm__simulation_stopped(s, id);
    return qm__simulation_step(s, NULL)
               ? qm__effects_copy(qm__simulation_effects(s))
               : NULL;
}

/* While a resource's state is unknown, Pacemaker stops those that depend on it,
 * and gives its capacity to others.  These actions wait for the probes instead,
 * whose result makes them unnecessary. */
static bool
shield_others(const qm_op_context *ctx, const char *id, GError **error)
{
    g_autoptr(GPtrArray) effects = NULL;
    g_autoptr(qm_cib) cib = NULL;
    g_autoptr(qm_draft) d = NULL;

    if (!qm__draft_load(qm__op_deadline(ctx), &cib, &d, error))
        return false;
    effects = effects_of_probe(cib, id);
    QM_EACH (r, cib->primitives)
        if (!qm__same(r->id, id) &&
            (effects == NULL || qm__effects_last(effects, r->id) != NULL))
            qm__temporary_await_probes(d, id, r);
    return qm__draft_commit(d, error);
}

bool
qm__reprobe(const qm_op_context *ctx, const char *id, const char *provider,
            const char *node, int64_t deadline, GError **error)
{
    const qm_expected_probe sight = {
        .id = id, .provider = provider, .node = node};

    if ((node != NULL && !shield_others(ctx, id, error)) ||
        !qm__resource_reprobe(id, MIN(deadline, qm__deadline_in(CALL)),
                              error) ||
        !qm__await_expected(ctx, &sight, deadline, error))
        return false;
    if (node != NULL) /* if this fails, quickmigd does it later */
        (void) qm__probe_duplicates_remove(qm__op_deadline(ctx), NULL);
    return qm__temporary_end_orders(id, false, qm__op_deadline(ctx), error);
}
