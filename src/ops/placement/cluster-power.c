/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Nodes that shut down one after another migrate their VMs to each other.  With
 * stop-all-resources there is no destination: each VM is saved once, before its
 * storage stops.  No target-role changes, so the same VMs start afterwards.
 */
#include "config.h"
#include <poll.h>
#include "cluster-power.h"
#include "ops/registry.h"
#include "ops/lookup/resource-defaults.h"
#include "ops/resource/resource-plan.h"
#include "ops/status/status.h"
#include "pacemaker/cib.h"
#include "pacemaker/rest.h"
#include "pacemaker/stop-all.h"
#include "ops/batch.h"
#include "ops/diagnose/blocker.h"
#include "ops/lookup/transfer-rate.h"

#define POLL_MS 1000

typedef struct {
    const qm_op_context *ctx;
    const qm_cluster_power_request *request;
    qm_snapshot before, now;
    int64_t deadline;
    int64_t renew_at; /* a stop with a time must outlast the saves */
    qm_batch_counts counts;
    char *reported; /* the resources that were left */
    bool was_idle;
    GError *error;
} run;

static bool
is_left(const run *r, const qm_status_rsc *rsc)
{
    if (r->request->stop)
        return !rsc->fence && rsc->nodes != NULL;
    return rsc->vm && rsc->managed && !rsc->orphaned &&
           qm__status_is_wanted(rsc) &&
           (rsc->nodes == NULL || rsc->doing != NULL || rsc->failed);
}

/* The resources that have not reached the requested state; NULL: none. */
static char *
list_left(const run *r)
{
    GString *list = g_string_new(NULL);

    QM_EACH (rsc, r->now.monitor->resources)
        if (is_left(r, rsc))
            g_string_append_printf(list, "%s%s%s%s%s",
                                   list->len > 0 ? ", " : "", rsc->id,
                                   rsc->nodes != NULL ? " on " : "",
                                   rsc->nodes != NULL ? rsc->nodes->name : "",
                                   rsc->managed ? "" : " (unmanaged)");
    return g_string_free(list, list->len == 0);
}

/* At least one, which stands for the other resources. */
static unsigned
count_vms_left(const run *r, const qm_snapshot *s)
{
    unsigned left = 0;

    QM_EACH (rsc, s->monitor->resources)
        left += rsc->vm && is_left(r, rsc);
    return MAX(left, 1);
}

static bool
apply(run *r, GError **error)
{
    unsigned hold = r->request->hold_s;

    r->renew_at = hold > 0 ? qm__deadline_in(hold * QM_S / 2) : INT64_MAX;
    return r->request->stop
               ? qm__stop_all_set(hold, qm__op_deadline(r->ctx), error)
               : qm__stop_all_clear(qm__op_deadline(r->ctx), error);
}

/* The host is about to lose power, so one failed query must not end the wait.
 * @ret_idle: Pacemaker will do no more. */
static bool
poll_cluster(run *r, bool *ret_idle, GError **error)
{
    for (int tries = 3; tries > 0; tries--) {
        GError **why = tries == 1 ? error : NULL;

        qm__snapshot_clear(&r->now);
        if ((!qm__passed(r->renew_at) || apply(r, why)) &&
            qm__cluster_rests(NULL, qm__op_deadline(r->ctx), ret_idle, why) &&
            qm__snapshot_read(r->ctx, &r->now, why))
            return true;
        (void) poll(NULL, 0, POLL_MS); /* a sleep: no descriptors */
    }
    return false;
}

static bool
may_wait(const run *r, const char *left, bool idle, GError **error)
{
    g_autoptr(qm_blocker) b =
        qm__blocker_of_cluster(r->now.cib, r->now.monitor);
    bool stop = r->request->stop;

    if (!stop && b != NULL && !qm__blocker_is_transient(b))
        return qm__refuse(error, "the VMs cannot start yet: %s. Fix: %s",
                          b->text, b->fix);
    if (idle && r->was_idle && r->now.monitor->dc)
        return qm__refuse(error, "not %s: %s; see quickmig status",
                          stop ? "stopped" : "started", left);
    if (qm__op_cancelled(r->ctx) || qm__passed(r->deadline))
        return qm__fail(error,
                        qm__passed(r->deadline) ? QM_ERROR_TIMEOUT
                                                : QM_ERROR_CANCELLED,
                        "no longer waiting for %s; Pacemaker continues", left);
    return true;
}

static void
set_left(run *r, unsigned left)
{
    unsigned total = count_vms_left(r, &r->before);

    r->counts =
        (qm_batch_counts){.committed = left, .ended = total - MIN(left, total)};
}

static void
commit(void *state)
{
    run *r = state;

    set_left(r, apply(r, &r->error) ? r->counts.ready : 0);
}

static void
watch(void *state)
{
    g_autofree char *left = NULL;
    run *r = state;
    bool idle = false;

    if (r->was_idle)
        (void) poll(NULL, 0, POLL_MS); /* a sleep: no descriptors */
    else if (r->reported != NULL)
        qm__cluster_await_news(r->deadline);
    if (poll_cluster(r, &idle, &r->error))
        left = list_left(r);
    if (left == NULL || !may_wait(r, left, idle, &r->error)) {
        set_left(r, 0);
        return;
    }
    if (!qm__same(left, r->reported))
        qm__op_progress(r->ctx, "%s %s",
                        r->request->stop ? "stopping" : "starting", left);
    g_free(r->reported);
    r->reported = g_steal_pointer(&left);
    r->was_idle = idle;
    set_left(r, count_vms_left(r, &r->now));
}

static qm_batch_counts
count(const void *state)
{
    return ((const run *) state)->counts;
}

/* All VMs are one wave. */
static bool
switch_all(run *r, GError **error)
{
    static const qm_batch_ops steps = {
        .count = count, .commit = commit, .watch = watch};

    qm__op_begin_changes(r->ctx);
    r->counts.ready = count_vms_left(r, &r->before);
    qm__batch_run(r->ctx, &steps, r);
    g_free(r->reported);
    return r->error == NULL || qm__propagate(error, &r->error);
}

static bool
may_stop(const run *r, GError **error)
{
    if (r->before.monitor->maintenance)
        return qm__refuse(
            error,
            "the cluster is in maintenance mode, so Pacemaker stops nothing");
    return qm__op_confirm(r->ctx,
                          "Stop all VMs and other resources of the cluster?") ==
               QM_ANSWER_YES ||
           qm__refuse(error, "nothing was stopped: confirm it, or use --yes");
}

static bool
begin(run *r, GError **error)
{
    uint64_t memory = 0;

    if (!qm__snapshot_read(r->ctx, &r->before, error) ||
        (r->request->stop && !may_stop(r, error)))
        return false;
    QM_EACH (rsc, r->before.cib->primitives)
        memory += rsc->vm ? qm__cib_vm_memory(r->before.cib, rsc->id) : 0;
    r->deadline =
        qm__deadline_in(qm__move_time(r->ctx->move_timeout, memory, 0) * QM_S);
    return true;
}

static void
clear_vm(gpointer data)
{
    g_free(((qm_cluster_power_vm *) data)->resource);
    g_free(((qm_cluster_power_vm *) data)->node);
}

static const char *
node_in(const qm_snapshot *s, const char *resource)
{
    const qm_status_rsc *rsc = qm__status_primitive(s->monitor, resource);

    return rsc != NULL && rsc->nodes != NULL ? rsc->nodes->name : NULL;
}

static GArray *
list_vms(const run *r, GPtrArray *reports)
{
    GArray *vms = qm__items_new(sizeof(qm_cluster_power_vm), clear_vm);

    qm__vm_reports_read(r->ctx, reports);
    QM_EACH_IN (const qm_vm_report, report, reports) {
        const char *id = report->target->resource;
        qm_cluster_power_vm vm = {
            g_strdup(id), g_strdup(node_in(&r->now, id)),
            report->error == NULL ? qm_state_name(report->record.state) : NULL};

        if (r->request->stop && vm.state != NULL &&
            report->record.state == QM_STATE_OFF &&
            node_in(&r->before, id) != NULL &&
            qm__vm_params(report->target)->stop_action == QM_STOP_SAVE)
            qm__op_warn(r->ctx, "%s: its memory was NOT saved: %s", id,
                        report->cause);
        g_array_append_val(vms, vm);
    }
    return vms;
}

bool
qm__op_cluster_power(const qm_op_context *ctx,
                     const qm_cluster_power_request *request, GArray **ret_vms,
                     GError **error)
{
    g_autoptr(qm_op_entry) entry =
        qm__op_register(request->stop ? "cluster stop" : "cluster start", NULL);
    g_autoptr(GPtrArray) reports = NULL;
    run r = {.ctx = ctx, .request = request};
    /* The time counts from the end of the last save. */
    bool ok = begin(&r, error) && switch_all(&r, error) &&
              (request->hold_s == 0 || apply(&r, error)) &&
              qm__vm_reports_all(ctx, &reports, error);

    if (ok)
        *ret_vms = list_vms(&r, reports);
    qm__snapshot_clear(&r.before);
    qm__snapshot_clear(&r.now);
    return ok;
}
