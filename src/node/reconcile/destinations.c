/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Would the VMs that have lost their storage run again?  Pacemaker's scheduler
 * answers, with each of them banned from the nodes that have not confirmed
 * their access.
 */
#include "config.h"
#include "base/each.h"
#include "pacemaker/failover.h"
#include "pacemaker/quorum.h"
#include "pacemaker/simulate/simulation.h"
#include "pass.h"

/* A node that joins while this one shuts down cannot confirm anything before
 * our stops have ended, and they would not keep the guest's memory either. */
static bool
may_take_over(const qm_pass *p, const char *node, const char *resource)
{
    const qm_status_node *self = qm__status_host(p->status, p->self.name);

    QM_EACH (n, self != NULL && self->shutdown ? p->cib->states : NULL)
        if (qm__same(n->name, node) && qm__is_unprobed(n))
            return true;
    return qm__loss_report_confirms(p, node, resource);
}

static bool
has_witness(const qm_pass *p, const qm_vm_view *vm)
{
    QM_EACH (n, qm__is_lost_here(vm, p->node.now) ? p->cib->nodes : NULL)
        if (may_take_over(p, n->name, vm->resource))
            return true;
    return false;
}

/* A VM whose start waits here has no guest to lose. */
static bool
is_only_starting(const qm_pass *p, const qm_status_rsc *r, const qm_vm_view *vm)
{
    return vm != NULL && !vm->here && qm__same(r->doing, "Starting") &&
           qm__status_runs_on(r, p->self.name);
}

/* The IDs of those that have something to lose: they run, and would go on
 * running.  @s has not been changed yet. */
static GPtrArray *
list_bystanders(const qm_pass *p, const qm_simulation *s)
{
    GPtrArray *ids = g_ptr_array_new();

    QM_EACH (r, p->status->resources) {
        const qm_vm_view *vm = g_hash_table_lookup(p->by_id, r->id);

        if (r->active && !r->cloned && !r->fence &&
            qm__simulation_node(s, r->id) != NULL &&
            !is_only_starting(p, r, vm) &&
            (vm == NULL || !qm__is_lost_here(vm, p->node.now)))
            g_ptr_array_add(ids, (gpointer) r->id);
    }
    return ids;
}

/* The votes are read after the other nodes' announcements. */
static const char *
find_fence_obstacle(const qm_pass *p, const qm_simulation *s,
                    const GPtrArray *bystanders)
{
    g_auto(GStrv) needed = NULL;

    if (!p->status->fencing || qm__cannot_fence(p->status, p->self.name))
        return "it cannot be fenced";
    if (!qm__quorum_needs(qm__deadline_in(QM_PASS_CALL), &needed, NULL) ||
        qm__quorum_depends_on(needed, p->self.id))
        return "the quorum depends on it";
    if (p->strangers > 0)
        return "it runs a VM that quickmig does not protect";
    QM_EACH_IN (const char, id, bystanders) {
        g_autofree char *text = g_strconcat(id, " would stay down", NULL);

        if (qm__simulation_node(s, id) == NULL)
            return g_intern_string(text);
    }
    return NULL;
}

static bool
simulate(qm_pass *p, qm_loss loss, GError **error)
{
    g_autoptr(qm_simulation) s = NULL;
    g_autoptr(GPtrArray) bystanders = NULL;
    bool any = false;

    QM_EACH_IN (const qm_vm_view, vm, p->node.vms)
        any |= vm->storage.loss == loss && has_witness(p, vm);
    if (!any)
        return true;
    if (!qm__simulation_new(p->cib, &s, error))
        return false;
    bystanders = list_bystanders(p, s);
    QM_EACH_IN (const qm_vm_view, vm, p->node.vms)
        QM_EACH (n, qm__is_lost_here(vm, p->node.now) ? p->cib->nodes : NULL)
            if (!may_take_over(p, n->name, vm->resource))
                qm__simulation_score(s, vm->resource, n->name, QM_SCORE_BAN);
    QM_EACH_IN (const qm_vm_view, vm, p->node.vms)
        if (vm->postponed && vm->storage.loss == loss)
            qm__simulation_stopped(s, vm->resource);
    if (loss == QM_LOSS_UNFENCED)
        qm__simulation_fail(s, p->self.name, true);
    if (!qm__simulation_run(s, error))
        return false;
    QM_EACH_IN (qm_vm_view, vm, p->node.vms) {
        const char *to = qm__simulation_node(s, vm->resource);

        if (vm->storage.loss == loss)
            vm->has_destination =
                to != NULL && may_take_over(p, to, vm->resource);
    }
    if (loss == QM_LOSS_UNFENCED)
        p->node.fence_obstacle = find_fence_obstacle(p, s, bystanders);
    return true;
}

bool
qm__pass_find_destinations(qm_pass *p, GError **error)
{
    return simulate(p, QM_LOSS_FENCEABLE, error) &&
           simulate(p, QM_LOSS_UNFENCED, error);
}
