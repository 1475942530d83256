/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Decides which effects belong to a command, and which interrupt a resource
 * that the administrator did not ask about.  An effect that no rule here
 * excuses is harmful.
 */
#include "config.h"
#include <string.h>
#include "planner-internal.h"

/* The host on which the affected resource ran before the command; NULL: it did
 * not run.  A primitive in a guest node does not count as on its host, since
 * only a live migration keeps it running. */
static const char *
origin_of(const qm_planner *p, const char *primitive, const char *node)
{
    const qm_primitive *before = qm__simulation_primitive(p->base, primitive);

    if (before == NULL)
        return node;
    if (!before->clone)
        return qm__simulation_node(p->base, primitive);
    return qm__simulation_runs_on(p->base, primitive, node)
               ? qm__simulation_host(p->base, node)
               : NULL;
}

/* Does the promoted role move along with the VMs, as DRBD's does? */
static bool
is_promoted_on(const GPtrArray *effects, const char *resource, const char *node)
{
    for (guint i = 0; node != NULL && i < effects->len; i++) {
        const qm_effect *e = effects->pdata[i];

        if (e->promoted && strcmp(e->resource, resource) == 0 &&
            g_strcmp0(e->to != NULL ? e->to : e->node, node) == 0)
            return true;
    }
    return false;
}

static qm_impact
expected_if(bool condition, qm_impact otherwise)
{
    return condition ? QM_IMPACT_EXPECTED : otherwise;
}

static qm_impact
impact_of(const qm_planner *p, const GPtrArray *effects, const qm_effect *e,
          const qm_intent *intent)
{
    const char *origin = origin_of(p, e->resource, e->node);
    bool asked = qm__ids_contain(intent->vms, e->resource);
    bool evicted = intent->vacated && g_strcmp0(origin, intent->from) == 0;
    bool follows =
        !e->vm && intent->to != NULL && g_strcmp0(e->to, intent->to) == 0 &&
        (intent->from == NULL || g_strcmp0(e->node, intent->from) == 0);

    if (origin == NULL || e->kind == QM_EFFECT_START ||
        e->kind == QM_EFFECT_PROMOTE)
        return expected_if(asked || e->clone || e->fence, QM_IMPACT_SIDE);
    switch (e->kind) {
    case QM_EFFECT_MIGRATE:
        return expected_if(asked || evicted || follows, QM_IMPACT_SIDE);
    case QM_EFFECT_MOVE:
        return expected_if(asked ? !intent->only_migrate
                                 : evicted || follows || e->fence,
                           QM_IMPACT_HARMFUL);
    case QM_EFFECT_RESTART:
        return expected_if(e->fence || (evicted && !e->vm), QM_IMPACT_HARMFUL);
    case QM_EFFECT_DEMOTE:
        return expected_if(evicted ||
                               is_promoted_on(effects, e->resource, intent->to),
                           QM_IMPACT_HARMFUL);
    case QM_EFFECT_STOP: /* other nodes can use a stopped fence device */
        return expected_if(evicted && (e->clone || e->fence),
                           QM_IMPACT_HARMFUL);
    default:
        return QM_IMPACT_HARMFUL;
    }
}

void
qm__impact_assess(const qm_planner *p, const qm_simulation *s,
                  const qm_intent *intent)
{
    const GPtrArray *effects = qm__simulation_effects(s);

    QM_EACH_IN (qm_effect, e, effects)
        if (e->kind != QM_EFFECT_STAY)
            e->impact = impact_of(p, effects, e, intent);
}

void
qm__impact_check_destination(const qm_planner *p, const qm_simulation *s,
                             const char *vm)
{
    qm_effect *e = qm__effects_last(qm__simulation_effects(s), vm);
    const char *why =
        e != NULL && e->to != NULL ? qm__planner_unfit(p, vm, e->to) : NULL;

    if (why == NULL)
        return;
    e->impact = QM_IMPACT_HARMFUL;
    g_free(e->cause);
    e->cause = g_strdup_printf("%s cannot run it: %s", e->to, why);
}
