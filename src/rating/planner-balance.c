/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * balance.c proposes migrations by load, and the scheduler checks them.  One
 * that it rejects is banned, and the load is evened out again without it.
 */
#include "config.h"
#include <string.h>
#include "planner-internal.h"

#define ROUNDS_OPEN 6  /* then no new VM is proposed */
#define ROUNDS_MAX  12 /* then none at all */

typedef struct {
    qm_planner *p;
    bool force;
    bool *fixed; /* of each user in the spread */
    qm_balance *plan;
} balancer;

static const qm_shift *
shift_at(const balancer *b, guint i)
{
    return &g_array_index(b->plan->shifts, qm_shift, i);
}

static const char *
user_id(const balancer *b, guint user)
{
    return ((qm_capacity_user *) b->p->spread->c->users->pdata[user])->id;
}

static const char *
vm_of(const balancer *b, guint i)
{
    return user_id(b, shift_at(b, i)->user);
}

static const char *
destination(const balancer *b, guint i)
{
    const GPtrArray *nodes = b->p->spread->c->nodes;

    return ((qm_capacity_node *) nodes->pdata[shift_at(b, i)->to])->name;
}

/* The moves run in parallel, so no constraint may connect two of them.  False:
 * one did, and is fixed now. */
static bool
are_independent(balancer *b)
{
    for (guint i = 0; i < b->plan->shifts->len; i++)
        for (guint k = 0; k < i; k++)
            if (qm__related(b->p->related, vm_of(b, i), vm_of(b, k))) {
                b->fixed[shift_at(b, i)->user] = true;
                return false;
            }
    return true;
}

static void
propose(balancer *b)
{
    do {
        qm__balance_free(b->plan);
        b->plan = qm__balance_plan(b->p->spread, b->fixed);
    } while (!are_independent(b));
}

static bool
simulate(const balancer *b, qm_simulation *s, GError **error)
{
    g_autoptr(GPtrArray) vms = g_ptr_array_new();
    const qm_intent intent = {.vms = vms, .only_migrate = true};

    for (guint i = 0; i < b->plan->shifts->len; i++) {
        qm__simulation_move(s, vm_of(b, i), destination(b, i));
        g_ptr_array_add(vms, (gpointer) vm_of(b, i));
    }
    if (!qm__simulation_run(s, error))
        return false;
    qm__simulation_release(s, vms);
    if (!qm__simulation_run(s, error))
        return false;
    qm__impact_assess(b->p, s, &intent);
    return true;
}

/* Marks the moves that may cause @e: one that is connected to its resource;
 * else those to its node; else all. */
static void
blame(balancer *b, const qm_effect *e, bool *rejected)
{
    bool found = false;

    for (guint i = 0; i < b->plan->shifts->len; i++) {
        if (!qm__related(b->p->related, vm_of(b, i), e->resource))
            continue;
        rejected[i] = true;
        /* Only a resource on the destination depends on which one it is. */
        if (g_strcmp0(e->node, destination(b, i)) != 0)
            b->fixed[shift_at(b, i)->user] = true;
        return;
    }
    for (guint i = 0; i < b->plan->shifts->len; i++)
        if (g_strcmp0(e->node, destination(b, i)) == 0)
            rejected[i] = found = true;
    for (guint i = 0; !found && i < b->plan->shifts->len; i++)
        rejected[i] = true;
}

/* Bans the moves that do not work in @s.  False: all of them work. */
static bool
reject(balancer *b, const qm_simulation *s)
{
    g_autofree bool *rejected = g_new0(bool, b->plan->shifts->len);
    bool any = false;

    QM_EACH_IN (const qm_effect, e, qm__simulation_effects(s))
        if (!b->force && e->impact != QM_IMPACT_EXPECTED && !e->fence)
            blame(b, e, rejected);
    for (guint i = 0; i < b->plan->shifts->len; i++) {
        if (!rejected[i] &&
            qm__simulation_runs_on(s, vm_of(b, i), destination(b, i)))
            continue;
        qm__spread_exclude(b->p->spread, vm_of(b, i), destination(b, i));
        any = true;
    }
    return any;
}

/* Fixes all VMs, but for those in the plan if @keep_planned. */
static void
narrow(balancer *b, bool keep_planned)
{
    for (guint u = 0; u < b->p->spread->c->users->len; u++) {
        bool planned = false;

        for (guint i = 0; keep_planned && i < b->plan->shifts->len; i++)
            planned = planned || shift_at(b, i)->user == u;
        b->fixed[u] = b->fixed[u] || !planned;
    }
}

bool
qm__plan_balance(qm_planner *p, bool force, qm_balance **ret_plan,
                 GPtrArray **ret_effects, GError **error)
{
    g_autofree bool *fixed = g_new0(bool, p->spread->c->users->len + 1);
    balancer b = {.p = p, .force = force, .fixed = fixed};

    for (guint u = 0; u < p->spread->c->users->len; u++) {
        const qm_primitive *r =
            qm__simulation_primitive(p->base, user_id(&b, u));

        fixed[u] = r == NULL || !r->managed ||
                   qm__simulation_was_pending(p->base, r->id);
    }
    for (unsigned round = 1;; round++) {
        g_autoptr(qm_simulation) s = qm__simulation_copy(p->base);

        propose(&b);
        if (b.plan->shifts->len > 0 && !simulate(&b, s, error)) {
            qm__balance_free(b.plan);
            return false;
        }
        if (!reject(&b, s)) {
            *ret_plan = b.plan;
            *ret_effects = qm__planner_result(p, s);
            return true;
        }
        if (round >= ROUNDS_OPEN)
            narrow(&b, round < ROUNDS_MAX);
    }
}
