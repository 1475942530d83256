/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Evens out the load of the nodes.  VMs with location or colocation constraints
 * stay where they are.
 */
#include "config.h"
#include "cluster-status.h"
#include "forecast.h"
#include "pacemaker/cib-read.h"
#include "pacemaker/placement.h"
#include "rebalance.h"
#include "registry.h"

const char *
qm__balance_node(const qm_balance_result *b, int node)
{
    return ((const qm_capacity_node *) b->spread->c->nodes->pdata[node])->name;
}

const char *
qm__balance_resource(const qm_balance_result *b, guint user)
{
    return ((const qm_capacity_user *) b->spread->c->users->pdata[user])->id;
}

static void
add_names(GHashTable *names, xmlNode *colocation)
{
    static const char *const attributes[] = {"rsc", "with-rsc"};

    for (size_t i = 0; i < G_N_ELEMENTS(attributes); i++) {
        char *id = qm__walk_get(colocation, attributes[i]);

        if (id != NULL)
            (void) g_hash_table_add(names, id);
    }
    for (xmlNode *n = colocation; n != NULL; n = qm__walk_next(colocation, n))
        if (qm__walk_is(n, "resource_ref"))
            (void) g_hash_table_add(names, qm__walk_get(n, "id"));
}

/* The resources that appear in colocation constraints. */
static GHashTable *
find_colocated(xmlNode *cib)
{
    GHashTable *names =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
    xmlNode *n = NULL;

    while ((n = qm__cib_next(cib, n, "rsc_colocation")) != NULL)
        add_names(names, n);
    return names;
}

/* No action is pending, and Pacemaker may move it. */
static bool
is_movable(xmlNode *monitor, const char *id)
{
    const xmlNode *n = qm__walk_find(monitor, "resource", id);
    g_autofree char *doing = n != NULL ? qm__placement_under_way(n) : NULL;

    return n != NULL && doing == NULL && qm__walk_has(n, "managed", "true") &&
           !qm__walk_has(n, "failed", "true") &&
           !qm__walk_has(n, "blocked", "true");
}

static bool
make_plan(const qm_op_context *ctx, qm_balance_result *b, GError **error)
{
    g_autoptr(GHashTable) colocated = NULL;
    g_autofree bool *fixed = NULL;
    qm_snapshot snapshot;

    if (!qm__spread_query(ctx, &b->spread, error) ||
        !qm__snapshot_read(ctx, &snapshot, error))
        return false;
    colocated = find_colocated(snapshot.cib);
    fixed = g_new0(bool, b->spread->c->users->len + 1);
    for (guint i = 0; i < b->spread->c->users->len; i++)
        fixed[i] =
            g_hash_table_contains(colocated, qm__balance_resource(b, i)) ||
            !is_movable(snapshot.monitor, qm__balance_resource(b, i));
    qm__snapshot_clear(&snapshot);
    if (b->spread->rules.policy == QM_POLICY_CONSOLIDATE)
        return qm__refuse(error,
                          "the policy is consolidate: one node is filled "
                          "up after the other");
    b->plan = qm__balance_plan(b->spread, fixed);
    return true;
}

static bool
move_all(qm_balance_result *b, GError **error)
{
    for (guint i = 0; i < b->plan->shifts->len; i++) {
        const qm_shift *s = &g_array_index(b->plan->shifts, qm_shift, i);

        qm__batch_add(&b->batch, qm__balance_resource(b, s->user),
                      qm__balance_node(b, s->to));
    }
    if (!qm__batch_run(&b->batch)) {
        g_set_error(error, QM_ERROR, QM_ERROR_CANCELLED, "interrupted");
        return false;
    }
    return b->batch.failed == 0 ||
           qm__refuse(error, "%u of %u VMs could not be moved", b->batch.failed,
                      b->batch.moves->len);
}

bool
qm__op_balance(const qm_op_context *ctx, const qm_balance_request *request,
               qm_balance_result *ret, GError **error)
{
    g_autoptr(qm_op_entry) entry = NULL;

    if (!qm__batch_init(&ret->batch, ctx, &request->batch, false, error) ||
        !make_plan(ctx, ret, error))
        return false;
    if (request->dry_run || ret->plan->shifts->len == 0)
        return true;
    if (request->confirm != NULL && !request->confirm(ret, error))
        return false;
    entry = qm__op_register("balance", NULL);
    ret->begun = true;
    return move_all(ret, error);
}

void
qm__balance_result_clear(qm_balance_result *result)
{
    qm__batch_clear(&result->batch);
    g_clear_pointer(&result->plan, qm__balance_free);
    g_clear_pointer(&result->spread, qm__spread_free);
}
