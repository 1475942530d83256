/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A move's constraint is removed only if the VM would then stay.
 */
#include "config.h"
#include <poll.h>
#include "base/log.h"
#include "move-constraints.h"
#include "ops/cluster/cluster-retry.h"
#include "ops/plan/planning.h"
#include "pacemaker/cluster.h"

#define CALL     (20 * QM_S)
#define MODES    (5 * QM_S)
#define TRIES    3
#define RETRY_MS 700

static void
keep(const qm_op_context *ctx, const qm_planner *p, const GPtrArray *kept)
{
    g_autoptr(qm_draft) d = qm__draft_new(p->cib);

    QM_EACH_IN (const char, id, kept) {
        qm__op_warn(ctx,
                    "%s is kept on %s, which it would leave again by its other "
                    "constraints, until: crm_resource --clear --resource %s",
                    id, qm__simulation_node(p->base, id), id);
        qm__draft_keep_move(d, id);
    }
    (void) qm__draft_commit_if(d, p->cib->epoch, NULL); /* or quickmigd does */
}

GPtrArray *
qm__moves_to_keep(const qm_op_context *ctx, const GPtrArray *resources,
                  bool for_now)
{
    GPtrArray *kept = g_ptr_array_new();

    for (unsigned i = 0; i < TRIES && resources->len > 0; i++) {
        g_autoptr(qm_planner) p = NULL;

        if (qm__planner_query(ctx, false, &p, NULL) &&
            qm__plan_release(p, resources, kept, NULL)) {
            if (!for_now && kept->len > 0)
                keep(ctx, p, kept);
            break;
        }
        g_ptr_array_set_size(kept, 0);
        (void) poll(NULL, 0, RETRY_MS); /* a sleep: no descriptors */
    }
    return kept;
}

void
qm__moves_withdraw(const qm_op_context *ctx, const GPtrArray *resources,
                   const char *to)
{
    g_autoptr(GError) why = NULL;

    if (qm__withdraw_moves(ctx, resources, "", to, qm__deadline_in(CALL), &why))
        return;
    QM_EACH_IN (const char, id, resources)
        qm__op_warn(ctx,
                    "the move's constraint is left (%s): crm_resource --clear "
                    "--resource %s",
                    why->message, id);
}

/* That of --mode would apply to the next migration from the same node. */
static void
forget_mode(const qm_cib *cib, const char *resource, int64_t deadline)
{
    QM_EACH (n, cib->states)
        if (n->online && !qm__passed(deadline))
            (void) qm__cluster_set_mode(resource, n->name, NULL, deadline,
                                        NULL);
}

bool
qm__moves_finish(const qm_cib *cib, const GPtrArray *resources, GError **error)
{
    g_autoptr(GPtrArray) kept = g_ptr_array_new();
    g_autoptr(qm_draft) d = qm__draft_new(cib);
    g_autoptr(qm_planner) p = NULL;
    int64_t deadline;

    if (!qm__planner_new(cib, &p, error) ||
        !qm__plan_release(p, resources, kept, error))
        return false;
    QM_EACH_IN (const char, id, resources) {
        if (qm__ids_contain(kept, id))
            qm__draft_keep_move(d, id);
        else
            qm__draft_release(d, id);
    }
    if (!qm__draft_commit_if(d, cib->epoch, error))
        return false;
    deadline = qm__deadline_in(MODES);
    QM_EACH_IN (const char, id, resources) {
        if (qm__ids_contain(kept, id))
            qm__notice("%s: its move has ended; the constraint stays, because "
                       "other constraints would move it again",
                       id);
        else
            qm__notice("%s: removed the constraint of a move that has ended",
                       id);
        forget_mode(cib, id, deadline);
    }
    return true;
}
