/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Every VM of a batch is backed up, or has a recorded failure.  Only its own
 * node can write to its vault; a failure that is not there goes into the CIB.
 * A VM that is migrating returns to the end of the queue.
 */
#include "config.h"
#include "backup-batch.h"
#include "base/strv.h"
#include "ops/remote/holder.h"
#include "ops/lookup/vm-report.h"
#include "pacemaker/backup-failure.h"
#include "pacemaker/cib.h"
#include "events/event-log.h"
#include "base/daemon.h"

#define RETRY_EVERY       (2 * QM_S)
#define SETTLE_TIME       (60 * QM_S)
#define MIGRATION_TIME    (30 * 60 * QM_S)
#define DISPLACEMENTS_MAX 3
#define GIVE_WAY          (300 * QM_S) /* to migrations and failovers */

typedef struct {
    qm_vm_ref *ref;
    int64_t due, settled_by, deadline; /* of its retries */
    unsigned displacements;
} job;

typedef struct {
    const qm_op_context *ctx;
    const qm_backup_batch *batch;
    qm_node self;
    GQueue jobs;
    GHashTable *outcomes; /* resource to its failure for the CIB, or to NULL */
} runner;

static void
enqueue(runner *r, const qm_vm_ref *ref)
{
    job *j = g_new0(job, 1);

    j->ref = qm__vm_ref_copy(ref);
    g_queue_push_tail(&r->jobs, j);
}

static void
note_outcome(runner *r, const qm_vm_ref *ref, const char *failure)
{
    if (ref->resource != NULL && !r->batch->each.dry_run &&
        (failure == NULL || r->batch->each.dir != NULL))
        g_hash_table_insert(r->outcomes, g_strdup(ref->resource),
                            g_strdup(failure));
}

static void
record_event(const runner *r, const qm_vm_ref *ref, const GError *why)
{
    if (ref->resource == NULL || r->batch->each.dry_run)
        return;
    if (why == NULL && r->batch->each.dir == NULL &&
        ref->restore_test != NULL &&
        qm__restore_test_store(ref->resource, NULL, qm__op_deadline(r->ctx),
                               NULL))
        qm__ev_resolve(QM_EV_RESTORE_TEST_OK, ref->resource, NULL);
    if (why == NULL)
        qm__ev_resolve(QM_EV_BACKUP_OK, ref->resource, NULL);
    else if (r->batch->each.dir != NULL) /* the reporter would find it later */
        (void) qm__ev_post(QM_EV_BACKUP_FAILED, ref->resource, NULL,
                           why->message);
}

static void
record_outcomes(runner *r)
{
    g_autoptr(GError) why = NULL;

    if (g_hash_table_size(r->outcomes) == 0)
        return;
    if (qm__backup_failures_store(r->outcomes, qm__op_deadline(r->ctx), &why))
        g_hash_table_remove_all(r->outcomes);
    else
        qm__op_warn(r->ctx, "cannot record the result in the CIB: %s",
                    why->message);
}

static bool
will_retry(job *j, qm_backup_retry retry)
{
    bool first = j->deadline == 0 || retry == QM_RETRY_DISPLACED;

    j->displacements += retry == QM_RETRY_DISPLACED;
    j->due = qm__deadline_in(RETRY_EVERY);
    if (first)
        j->deadline = qm__deadline_in(MIGRATION_TIME);
    if (first || retry == QM_RETRY_BUSY)
        j->settled_by = qm__deadline_in(SETTLE_TIME);
    return retry != QM_RETRY_NO && j->displacements <= DISPLACEMENTS_MAX &&
           !qm__passed(MIN(j->deadline, j->settled_by));
}

/* False: it has to be repeated. */
static bool
attempt(runner *r, job *j)
{
    qm_backup_request request = r->batch->each;
    g_auto(qm_backup_result) result = {0};
    g_autoptr(GError) why = NULL;
    int64_t until = qm__deadline_in(GIVE_WAY);
    bool first = j->due == 0;

    request.vm = j->ref->resource != NULL ? j->ref->resource : j->ref->vault;
    if (!qm__passed(j->due))
        g_usleep((gulong) qm__remaining(j->due));
    while ((r->batch->local || r->batch->once) && qm__rush_lasts() &&
           !qm__op_cancelled(r->ctx) && !qm__passed(until))
        g_usleep(QM_S);
    if (qm__op_cancelled(r->ctx)) {
        g_set_error(&why, QM_ERROR, QM_ERROR_CANCELLED, "cancelled");
    } else if (!qm__data_run(r->ctx, &qm__remote_backup, request.vm, &request,
                             &result, &why) &&
               will_retry(j, result.retry)) {
        if (r->batch->once)
            return true;
        qm__op_begin_changes(r->ctx);
        if (first)
            qm__op_progress(r->ctx, "%s: retrying later: %s", request.vm,
                            why->message);
        return false;
    }
    note_outcome(r, j->ref,
                 why != NULL && !result.recorded ? why->message : NULL);
    record_event(r, j->ref, why);
    r->batch->done(r->batch->opaque, request.vm, &result, why);
    return true;
}

static void
run_queue(runner *r)
{
    job *j;

    while ((j = g_queue_pop_head(&r->jobs)) != NULL) {
        if (!attempt(r, j)) {
            g_queue_push_tail(&r->jobs, j);
            continue;
        }
        qm__vm_ref_free(j->ref);
        g_free(j);
        if (!qm__op_cancelled(r->ctx)) /* otherwise all at once */
            record_outcomes(r);
    }
    record_outcomes(r);
}

/* --- for a timer --------------------------------------------------------- */

/* NULL: this one, or none.  A migrating VM counts for its owner. */
static char *
other_node_of(const runner *r, const qm_vm_ref *ref)
{
    g_autofree char *node =
        ref->resource != NULL ? qm__data_node(r->ctx, ref->resource) : NULL;
    g_autoptr(qm_vault) vault = NULL;
    qm_record record;

    if (node == NULL && ref->resource != NULL &&
        qm__vm_ref_open(r->ctx, ref, 0, &vault, NULL) &&
        qm_vault_read_record(vault, &record, NULL) && qm__has_owner(&record))
        node = g_strdup(record.owner.name);
    return node != NULL && g_ascii_strcasecmp(node, r->self.name) != 0
               ? g_steal_pointer(&node)
               : NULL;
}

static bool
has_backup_since(const qm_op_context *ctx, const qm_vm_ref *ref,
                 int64_t time_us)
{
    g_autoptr(qm_source_note) note = NULL;
    g_autoptr(qm_vault) vault = NULL;

    return qm__vm_ref_open(ctx, ref, 0, &vault, NULL) &&
           qm__source_note_read(vault, &note, NULL) &&
           (note->data.backup_us >= time_us ||
            g_strcmp0(note->data.job, QM_JOB_BACKUP) == 0);
}

static void
handle_missed(runner *r, const qm_vm_ref *ref)
{
    g_autofree char *node = other_node_of(r, ref), *text = NULL;

    if (node == NULL) {
        enqueue(r, ref);
        return;
    }
    text = g_strdup_printf("no timer on %s has backed it up: check "
                           "quickmig-backup.timer there",
                           node);
    qm__op_warn(r->ctx, "%s: %s", ref->resource, text);
    note_outcome(r, ref, text);
}

/* Decided at the start, as on the other nodes: a VM may migrate later. */
static void
run_local(runner *r, const GPtrArray *refs)
{
    g_autoptr(GPtrArray) others = g_ptr_array_new();
    g_auto(GStrv) own = g_new0(char *, 1);
    qm_timer_run run;

    QM_EACH_IN (qm_vm_ref, ref, refs) {
        g_autofree char *node = other_node_of(r, ref);

        if (node != NULL)
            g_ptr_array_add(others, ref);
        else
            enqueue(r, ref);
        if (node == NULL && ref->resource != NULL)
            qm__strv_append(&own, ref->resource);
    }
    if (r->batch->each.dry_run)
        return;
    run = qm__timer_announce(r->ctx, own);
    run_queue(r);
    qm__timer_drop_covered(r->ctx, &run, others);
    QM_EACH_IN (const qm_vm_ref, ref, others)
        if (!qm__op_cancelled(r->ctx) &&
            !has_backup_since(r->ctx, ref, run.began_us))
            handle_missed(r, ref);
}

/* --- the operation ------------------------------------------------------- */

static bool
find_vms(const runner *r, GPtrArray **ret, GError **error)
{
    if (r->batch->vms == NULL)
        return qm__vm_refs_all(r->ctx, ret, error);
    *ret = g_ptr_array_new_with_free_func((GDestroyNotify) qm__vm_ref_free);
    QM_EACH_STRING (vm, r->batch->vms) {
        g_autoptr(GError) why = NULL;
        qm_vm_ref *ref;

        if (qm__vm_ref_find(r->ctx, vm, &ref, &why))
            g_ptr_array_add(*ret, ref);
        else
            r->batch->done(r->batch->opaque, vm, &(qm_backup_result){0}, why);
    }
    return true;
}

bool
qm__op_backup(const qm_op_context *ctx, const qm_backup_batch *batch,
              GError **error)
{
    g_autoptr(GHashTable) outcomes =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);
    runner r = {.ctx = ctx, .batch = batch, .outcomes = outcomes};
    g_autoptr(GPtrArray) refs = NULL;

    if (!qm__this_node(&r.self, error) || !find_vms(&r, &refs, error))
        return false;
    if (batch->local)
        run_local(&r, refs);
    else
        QM_EACH_IN (const qm_vm_ref, ref, refs)
            enqueue(&r, ref);
    run_queue(&r);
    return true;
}
