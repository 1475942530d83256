/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Simulates the whole drain, migrates the independent VMs, then puts the node
 * into standby, which moves the rest.  It succeeds only if the real final state
 * has nothing left on the node, and nothing stopped that was not accepted.  The
 * VMs are recorded in the CIB for undrain.
 */
#include "config.h"
#include "ops/cluster/cluster-retry.h"
#include "drain.h"
#include "pacemaker/cib.h"
#include "pacemaker/drain-record.h"
#include "pacemaker/quorum.h"
#include "pacemaker/sbd.h"
#include "ops/registry.h"
#include "ops/lookup/resource-defaults.h"
#include "ops/resource/resource-plan.h"
#include "ops/move/boot-watch.h"
#include "ops/move/move-plan.h"
#include "ops/plan/reboots.h"
#include "ops/lookup/vm-report.h"
#include "ops/diagnose/share-status.h"
#include "pacemaker/rest.h"
#include "ops/remote/other-guests.h"
#include "ops/lookup/transfer-rate.h"

#define STANDBY (20 * QM_S)
#define UNSURE  "%s is in standby, and may NOT be safe to switch off: "

typedef struct {
    const qm_op_context *ctx;
    const qm_drain_request *request;
    const char *node;
    qm_planner *before; /* the cluster before any change */
    qm_drain_result *result;
    GPtrArray *vms;   /* qm_vm_report: all VMs */
    GPtrArray *here;  /* those of them that run on the node */
    int idle_timeout; /* seconds to wait for the cluster to become idle */
    GPtrArray *moved; /* resources that were moved, or that standby moves */
    char *others;     /* unprotected domains on the node; NULL: none known */
    bool others_known;
    unsigned deferred; /* VMs that were to move on their own, and could not */
} drain;

/* --- finding VMs --------------------------------------------------------- */

static const char *
name_of(const qm_vm_report *vm)
{
    return vm->error == NULL ? vm->info.name : vm->target->resource;
}

/* Neither its vault nor Pacemaker shows where it runs. */
static bool
is_unknown(const qm_vm_report *vm)
{
    return vm->error != NULL && (vm->away == NULL || !vm->away->known);
}

/* The node that runs it, or that it is migrating from; NULL: none, or unknown.
 */
static const char *
place_of(const qm_vm_report *vm)
{
    if (vm->away != NULL)
        return vm->away->runs_on;
    return vm->error == NULL && qm__has_owner(&vm->record)
               ? vm->record.owner.name
               : NULL;
}

/* @ret_unknown: a vault that cannot be read; NULL: none. */
static bool
find_vms(drain *d, const qm_vm_report **ret_unknown, GError **error)
{
    g_ptr_array_set_size(d->here, 0);
    g_clear_pointer(&d->vms, g_ptr_array_unref);
    if (!qm__vm_reports_all(d->ctx, &d->vms, error))
        return false;
    qm__vm_reports_read(d->ctx, d->vms);
    *ret_unknown = NULL;
    QM_EACH_IN (const qm_vm_report, vm, d->vms) {
        if (is_unknown(vm))
            *ret_unknown = vm;
        else if (g_strcmp0(place_of(vm), d->node) == 0)
            g_ptr_array_add(d->here, (gpointer) vm);
    }
    return true;
}

/* --- moving -------------------------------------------------------------- */

/* Standby moves the VMs whose vaults cannot be read.  They are recorded for
 * undrain, too. */
static void
add_unknown(const drain *d, GPtrArray *resources)
{
    g_autoptr(qm_status) state = NULL;

    QM_EACH_IN (const qm_vm_report, vm, d->vms) {
        char *id = vm->target->resource;

        /* Without an answer, undrain leaves it where it is. */
        if (!is_unknown(vm) ||
            (state == NULL &&
             !qm__placement_query(qm__op_deadline(d->ctx), &state, NULL)) ||
            qm__resource_location(state, id, d->node) != QM_IS_THERE)
            continue;
        g_ptr_array_add(resources, id);
        g_ptr_array_add(d->moved, g_strdup(id));
    }
}

/* Do its VMs migrate live, and do only clones and fence devices follow? */
static bool
is_plain(const qm_node_plan *plan)
{
    QM_EACH_IN (const qm_effect, e, plan->effects) {
        const qm_planned_move *m = qm__node_plan_find(plan, e->resource);

        if (e->impact != QM_IMPACT_EXPECTED ||
            (m != NULL ? !m->alone : !e->clone && !e->fence))
            return false;
    }
    return true;
}

/* Moves the VMs that the plan does not leave to standby.  A move that is
 * refused may be harmless as a part of that, which close_node() checks. */
static bool
move_all(drain *d, GError **error)
{
    g_autoptr(GPtrArray) resources = g_ptr_array_new();
    g_autoptr(GArray) batch = qm__batch_new();
    qm_move_request each = d->request->batch.each;
    g_autoptr(qm_cib) cib = NULL;
    bool done;

    each.draining = true;
    each.planned_on = is_plain(&d->result->plan) ? d->before->cib : NULL;
    if (!qm__op_cib(d->ctx, &cib, error))
        return false;
    QM_EACH_IN (const qm_vm_report, vm, d->here) {
        const char *id = vm->target->resource;
        const qm_planned_move *m = qm__node_plan_find(&d->result->plan, id);

        g_ptr_array_add(resources, (gpointer) id);
        if (m != NULL && m->alone)
            qm__batch_add(batch, &each, id, m->to);
        else
            g_ptr_array_add(d->moved, g_strdup(id));
    }
    add_unknown(d, resources);
    if (!qm__drain_record_write(cib, d->node, resources, false, error))
        return false;
    qm__op_begin_changes(d->ctx);
    qm__op_move_all(d->ctx, batch, d->request->batch.parallel);
    done = !qm__op_cancelled(d->ctx);
    QM_EACH_ITEM (const qm_move, m, batch) {
        if (m->error == NULL)
            g_ptr_array_add(d->moved, g_strdup(m->request.vm));
        d->deferred += qm__move_is_refused(&m->result);
    }
    if (done && qm__batch_moved(batch) + d->deferred == batch->len)
        return true;
    return qm__fail(error, done ? QM_ERROR_REFUSED : QM_ERROR_CANCELLED,
                    "%s is not drained: %s; it is not in standby", d->node,
                    done ? "a VM could not be moved" : "interrupted");
}

/* --- drain --------------------------------------------------------------- */

/* Only Pacemaker knows where a VM with a wiped vault runs. */
static bool
check_vaults(const drain *d, GError **error)
{
    g_autoptr(qm_status) state = NULL;

    QM_EACH_IN (const qm_vm_report, vm, d->vms) {
        const char *id = vm->target->resource;

        if (qm__refuse_if_lost(id, vm->error, NULL) &&
            !g_error_matches(vm->error, QM_ERROR, QM_ERROR_TIMEOUT))
            continue;
        if (state == NULL &&
            !qm__placement_query(qm__op_deadline(d->ctx), &state, error))
            return false;
        if (qm__resource_location(state, id, d->node) == QM_IS_THERE &&
            !(qm__refuse_if_lost(id, vm->error, error) &&
              qm__require_file_server(d->ctx, id, error)))
            return false;
    }
    return true;
}

/* A move that is alone makes its own checks, and fails with its guest running.
 * If one of Pacemaker's migrations fails, it stops the VM instead. */
bool
qm__drain_check_migrations(const qm_op_context *ctx,
                           const qm_drain_request *request,
                           const qm_node_plan *plan, GError **error)
{
    g_autoptr(GPtrArray) checked = g_ptr_array_new();

    QM_EACH_IN (qm_effect, e, plan->effects) {
        const qm_planned_move *m =
            e->vm ? qm__node_plan_find(plan, e->resource) : NULL;

        if (m != NULL && m->alone ? request->dry_run
                                  : !request->batch.each.force)
            g_ptr_array_add(checked, e);
    }
    return qm__migrations_require(ctx, checked, error);
}

static bool
plan(drain *d, GError **error)
{
    g_autofree char *what = g_strdup_printf("%s is not drained", d->node);
    g_autoptr(GPtrArray) movable = g_ptr_array_new();
    qm_drain_result *r = d->result;

    QM_EACH_IN (const qm_vm_report, vm, d->here)
        if (vm->away == NULL)
            g_ptr_array_add(movable, vm->target->resource);
    if (!qm__planner_query(d->ctx, true, &d->before, error) ||
        !qm__plan_drain(d->before, d->node, movable, NULL, &r->plan, error))
        return false;
    qm__effects_find_reboots(d->ctx, r->plan.effects, true);
    r->refused = !qm__effects_accept(r->plan.effects,
                                     d->request->batch.each.force, what, error);
    return !r->refused &&
           qm__drain_check_migrations(d->ctx, d->request, &r->plan, error);
}

static bool
confirm(const drain *d, GError **error)
{
    g_autofree char *question = g_strdup_printf(
        "Move %u VMs off %s and put it into standby?", d->here->len, d->node);

    qm__effects_announce(d->ctx, d->result->plan.effects, false);
    return qm__op_confirm(d->ctx, question) == QM_ANSWER_YES ||
           qm__refuse(error, "not confirmed; without a terminal use --yes");
}

static bool
refuse_not_empty(const drain *d, const qm_vm_report *unknown, GError **error)
{
    if (d->here->len > 0)
        g_set_error(error, QM_ERROR, QM_ERROR_REFUSED,
                    "%s is NOT safe to switch off: %s is still there", d->node,
                    name_of(d->here->pdata[0]));
    else
        g_set_error(error, QM_ERROR, QM_ERROR_REFUSED,
                    "%s may NOT be safe to switch off: the vault of %s cannot "
                    "be read: %s",
                    d->node, name_of(unknown), unknown->error->message);
    return false;
}

static bool
runs(const qm_vm_report *vm)
{
    return vm->away != NULL ? vm->away->runs_on != NULL
                            : vm->record.state == QM_STATE_RUNNING;
}

/* Was the administrator warned that @resource would stop? */
static bool
may_stop(const drain *d, const char *resource)
{
    const qm_effect *e = qm__effects_last(d->result->plan.effects, resource);

    return e != NULL && e->kind == QM_EFFECT_STOP;
}

/* Compares the real state of all resources with that before the drain. */
static bool
check_outcome(const drain *d, GError **error)
{
    g_autofree char *cib = NULL;
    g_autoptr(GRefString) input = NULL;
    g_autoptr(qm_schedule) now = NULL;
    g_autoptr(GPtrArray) effects = NULL;
    const qm_effect *stopped = NULL;

    if (!qm__cib_query(qm__op_deadline(d->ctx), &cib, error) ||
        !qm__schedule_compute(input = g_ref_string_new(cib), &now, error))
        return qm__fail_prefixed(error, UNSURE, d->node);
    effects = qm__drain_outcome(d->before, now, d->node);
    QM_EACH_IN (const qm_effect, e, effects) {
        if (e->kind == QM_EFFECT_STAY)
            return qm__refuse(error,
                              "%s is NOT safe to switch off: %s is still there",
                              d->node, e->resource);
        if (!may_stop(d, e->resource))
            stopped = e;
    }
    return stopped == NULL ||
           qm__refuse(error,
                      "%s is in standby and runs nothing, but %s, which ran on "
                      "%s, has stopped: see crm_mon -1rf",
                      d->node, stopped->resource, stopped->node);
}

static bool
check_quorum(const drain *d, GError **error)
{
    g_autoptr(qm_status) status = NULL;
    g_auto(GStrv) needed = NULL;

    if (!qm__quorum_needs(qm__op_deadline(d->ctx), &needed, error) ||
        (needed != NULL && needed[0] != NULL &&
         !qm__status_load(qm__op_deadline(d->ctx), &status, error)))
        return qm__fail_prefixed(error, UNSURE, d->node);
    return status == NULL || !qm__others_need_vote(status, needed, d->node) ||
           qm__refuse(
               error,
               "%s is in standby and runs no VM, but is NOT safe to switch "
               "off: without its vote the other nodes would lose the quorum%s; "
               "start the missing nodes first (corosync-quorumtool -s)",
               d->node,
               qm__sbd_is_diskless() ? ", and be reset with their guests" : "");
}

/* Before standby stops the node's quickmigd. */
static void
find_other_guests(drain *d)
{
    d->others_known =
        qm__other_guests(d->ctx, d->node, d->vms, &d->others, NULL);
    if (d->others != NULL)
        qm__op_warn(d->ctx, "%s also runs VMs that are not protected: %s",
                    d->node, d->others);
}

/* Standby also moves the VMs of another agent. */
static bool
has_other_agent(const drain *d)
{
    QM_EACH (r, d->before->cib->primitives)
        if (qm__rsc_is_a(r, "ocf", NULL, "VirtualDomain"))
            return true;
    return false;
}

static bool
check_other_guests(const drain *d, GError **error)
{
    g_autofree char *now = NULL;

    if (d->others != NULL &&
        !qm__other_guests(d->ctx, d->node, d->vms, &now, NULL))
        now = has_other_agent(d) ? NULL : g_strdup(d->others);
    if (!d->others_known)
        qm__op_warn(d->ctx,
                    "cannot check %s for VMs that are not protected: run virsh "
                    "list there",
                    d->node);
    return now == NULL ||
           qm__refuse(error,
                      "%s is in standby, but NOT safe to switch off: shut down "
                      "or protect these VMs there: %s",
                      d->node, now);
}

/* The node is empty.  Are its VMs running elsewhere? */
static bool
check_moved(const drain *d, GError **error)
{
    QM_EACH_IN (const qm_vm_report, vm, d->vms)
        if (!runs(vm) && !may_stop(d, vm->target->resource) &&
            qm__ids_contain(d->moved, vm->target->resource))
            return qm__refuse(
                error,
                "%s is in standby and runs no VM, but %s, which "
                "was moved off it, is %s: see quickmig status",
                d->node, name_of(vm),
                vm->away != NULL ? "stopped" : qm_state_name(vm->record.state));
    return true;
}

/* Removes the constraints that kept VMs off their preferred node. */
static void
remove_constraints(const drain *d)
{
    g_autoptr(GError) why = NULL;

    if (!qm__withdraw_moves(d->ctx, d->moved, d->node, NULL,
                            qm__deadline_in(STANDBY + d->moved->len * QM_S),
                            &why))
        qm__op_warn(d->ctx,
                    "constraints of moves may be left, see quickmig doctor: %s",
                    why->message);
}

/* Pacemaker moves the VMs that arrived meanwhile: at worst as many again. */
static int
idle_timeout(const drain *d)
{
    uint64_t memory = 0;

    QM_EACH_IN (const qm_vm_report, vm, d->here)
        memory += vm->dom != NULL
                      ? vm->dom->memory
                      : qm__configured_memory(d->ctx, vm->target->resource);
    return qm__move_time(d->ctx->move_timeout, memory, 0);
}

/* The migrations took a while, so the rest is planned again. */
static bool
close_node(drain *d, GError **error)
{
    g_autofree char *what =
        g_strdup_printf("%s is not drained, and not in standby", d->node);
    g_autoptr(qm_lock) lock = NULL;
    g_autoptr(qm_planner) p = NULL;
    g_auto(qm_node_plan) rest = {0};

    if (!qm__placement_lock(&lock, error) ||
        !qm__planner_query(d->ctx, true, &p, error) ||
        !qm__plan_drain(p, d->node, NULL, d->moved, &rest, error) ||
        !qm__effects_recheck(rest.effects, d->result->plan.effects, what,
                             error) ||
        (d->deferred > 0 &&
         !qm__drain_check_migrations(d->ctx, d->request, &rest, error)))
        return false;
    QM_EACH_ITEM (const qm_planned_move, m, rest.moves)
        if (!qm__ids_contain(d->moved, m->resource))
            g_ptr_array_add(d->moved, g_strdup(m->resource));
    return qm__plan_apply(p, &rest, d->node, error);
}

/* Puts the node into standby, and checks again what runs there. */
static bool
enter_standby(drain *d, const qm_vm_report **ret_unknown, GError **error)
{
    bool closed = close_node(d, error);
    bool idle;

    if (closed)
        qm__cluster_await_news(INT64_MAX);
    idle =
        closed &&
        qm__await_idle(d->ctx, qm__deadline_in(d->idle_timeout * QM_S), error);

    remove_constraints(d);
    if (idle && find_vms(d, ret_unknown, error))
        return true;
    if (closed)
        g_prefix_error(error, UNSURE, d->node);
    return false;
}

static bool
empty(drain *d, GError **error)
{
    g_autoptr(qm_read_cache) cache = qm__read_cache_begin();
    g_auto(qm_boot_watch) boots = {0};
    const qm_vm_report *unknown;

    if (!find_vms(d, &unknown, error) || !check_vaults(d, error) ||
        !plan(d, error))
        return false;
    g_clear_pointer(&cache, qm__read_cache_end);
    find_other_guests(d);
    if (d->request->dry_run)
        return true;
    if (!confirm(d, error))
        return false;
    if (unknown != NULL)
        qm__op_warn(d->ctx,
                    "the vault of %s cannot be read, so if it runs on %s it is "
                    "moved last, without a pre-copy: %s",
                    name_of(unknown), d->node, unknown->error->message);
    d->result->moved = d->here->len;
    d->idle_timeout = idle_timeout(d);
    if (!move_all(d, error)) {
        remove_constraints(d);
        return false;
    }
    qm__boot_watch_add_all(&boots, d->ctx, (char **) d->moved->pdata,
                           d->moved->len);
    if (!enter_standby(d, &unknown, error))
        return false;
    if (d->here->len > 0 || unknown != NULL)
        return refuse_not_empty(d, unknown, error);
    return check_moved(d, error) && check_outcome(d, error) &&
           qm__boot_watch_check(&boots, d->ctx, error) &&
           check_quorum(d, error) && check_other_guests(d, error);
}

bool
qm__require_node(const qm_op_context *ctx, const char *name, GError **error)
{
    g_autoptr(qm_cluster) cluster = NULL;
    qm_node node;

    return qm__cluster_open(qm__op_deadline(ctx), &cluster, error) &&
           qm__cluster_node(cluster, name, &node, error);
}

bool
qm__op_drain(const qm_op_context *ctx, const qm_drain_request *request,
             qm_drain_result *ret, GError **error)
{
    g_autoptr(qm_op_entry) entry =
        request->dry_run ? NULL : qm__op_register("drain", request->node);
    drain d = {.ctx = ctx,
               .request = request,
               .node = request->node,
               .result = ret,
               .here = g_ptr_array_new(),
               .moved = g_ptr_array_new_with_free_func(g_free)};
    g_autofree char *scope = g_strconcat("from=", d.node, NULL);
    bool ok =
        qm__require_node(ctx, d.node, error) &&
        (request->dry_run ||
         qm__op_limit(entry, request->batch.each.bandwidth, scope, error)) &&
        empty(&d, error);

    qm__planner_free(d.before);
    g_free(d.others);
    g_ptr_array_unref(d.here);
    g_ptr_array_unref(d.moved);
    g_clear_pointer(&d.vms, g_ptr_array_unref);
    return ok;
}
