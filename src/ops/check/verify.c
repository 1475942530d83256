/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Asks each node's quickmigd (node/rehearsals.c), and waits for the results in
 * the CIB.  A node confirms a request with its own time, so a result counts
 * only if its rehearsal began later, whatever the clocks say.
 */
#include "config.h"
#include <poll.h>
#include <string.h>
#include "base/timeouts.h"
#include "hints/peer.h"
#include "ops/diagnose/failover-status.h"
#include "ops/registry.h"
#include "verify.h"
#include "ops/lookup/vm-report.h"
#include "ops/cluster/cluster-state.h"

#define POLL_MS      400
#define POLL_MS_MAX  2000
#define ASK_AGAIN    (5 * QM_S)
#define CONFIRM_TIME (15 * QM_S)
#define RESULT_TIME  (900 * QM_S) /* between two results of one node */
#define UNCONFIRMED  64           /* at a time: message queues are limited */

/* One VM on one node. */
typedef struct {
    const qm_verified_vm *vm;
    const char *node;
    uint32_t id;
    int64_t first_asked, asked; /* 0: not yet */
    int64_t deadline;
    int64_t ticket;       /* the node's time when it confirmed; 0: it has not */
    qm_rehearsal *result; /* NULL: none yet */
} task;

typedef struct {
    const qm_op_context *ctx;
    GPtrArray *vms; /* qm_verified_vm */
    GPtrArray *nodes;
    GArray *tasks;
    qm_peer *peer;
    uint64_t question;
    qm_snapshot now; /* the cluster at the last poll */
} verification;

static void
free_node(gpointer p)
{
    qm_verified_node *n = p;

    g_free(n->node);
    qm__rehearsal_free(n->result);
    g_free(n);
}

static void
free_vm(gpointer p)
{
    qm_verified_vm *vm = p;

    g_free(vm->resource);
    g_free(vm->owner);
    g_ptr_array_unref(vm->nodes);
    qm__failover_status_free(vm->failover);
    g_free(vm);
}

void
qm__verify_result_clear(qm_verify_result *result)
{
    g_clear_pointer(&result->vms, g_ptr_array_unref);
}

/* --- the cluster --------------------------------------------------------- */

static void
read_owners(verification *v)
{
    QM_EACH_IN (qm_verified_vm, vm, v->vms) {
        const qm_status_rsc *r =
            qm__status_primitive(v->now.monitor, vm->resource);

        g_free(vm->owner);
        vm->owner =
            r != NULL && r->nodes != NULL ? g_strdup(r->nodes->name) : NULL;
    }
}

static bool
read_cluster(verification *v, GError **error)
{
    qm__snapshot_clear(&v->now);
    if (!qm__snapshot_read(v->ctx, &v->now, error))
        return false;
    qm__snapshot_add_reports(v->ctx, &v->now);
    read_owners(v);
    return true;
}

/* 0: it is offline. */
static uint32_t
online_id(const verification *v, const char *node)
{
    const qm_status_node *n = qm__status_host(v->now.monitor, node);

    return n != NULL && n->online ? n->id : 0;
}

/* --- what to ask --------------------------------------------------------- */

static void
add_vm(verification *v, const char *resource)
{
    qm_verified_vm *vm;

    QM_EACH_IN (const qm_verified_vm, known, v->vms)
        if (strcmp(known->resource, resource) == 0)
            return;
    vm = g_new0(qm_verified_vm, 1);
    vm->resource = g_strdup(resource);
    vm->nodes = g_ptr_array_new_with_free_func(free_node);
    g_ptr_array_add(v->vms, vm);
}

static bool
find_vms(verification *v, const char *const *names, GError **error)
{
    g_autoptr(GPtrArray) all = NULL;

    if (names[0] == NULL && !qm__vm_refs_all(v->ctx, &all, error))
        return false;
    QM_EACH_IN (const qm_vm_ref, each, all)
        add_vm(v, each->resource);
    QM_EACH_STRING (name, names) {
        g_autoptr(qm_vm_ref) ref = NULL;

        if (!qm__vm_ref_find(v->ctx, name, &ref, error))
            return false;
        if (ref->resource == NULL)
            return qm__fail_usage(
                error, "%s: name the VM or its resource, not its vault", name);
        add_vm(v, ref->resource);
    }
    return true;
}

static bool
plan(verification *v, const char *only, GError **error)
{
    QM_EACH_STRING (n, qm__told_nodes(v->now.told))
        if (only != NULL ? strcmp(n, only) == 0
                         : qm__told_is_online(v->now.told, n))
            g_ptr_array_add(v->nodes, g_strdup(n));
    if (only != NULL && v->nodes->len == 0)
        return qm__fail(error, QM_ERROR_NOT_FOUND,
                        "the cluster has no node \"%s\"", only);
    for (guint i = 0; i < v->vms->len; i++)
        for (guint n = 0; n < v->nodes->len; n++) {
            task t = {.vm = v->vms->pdata[i],
                      .node = v->nodes->pdata[n],
                      .deadline = qm__deadline_in(RESULT_TIME)};

            t.id = online_id(v, t.node);
            if (g_strcmp0(t.vm->owner, t.node) != 0)
                g_array_append_val(v->tasks, t);
        }
    return true;
}

/* --- asking -------------------------------------------------------------- */

static void
hear(verification *v)
{
    qm_message m;

    while (qm__peer_next(v->peer, &m))
        QM_EACH_ITEM (task, t, v->tasks)
            if (m.kind == QM_MESSAGE_VERIFIES &&
                m.time.question == v->question && t->ticket == 0 &&
                t->id == m.from && strcmp(t->vm->resource, m.job.resource) == 0)
                t->ticket = (int64_t) m.time.now_us;
}

/* A node's first open task is repeated, in case its daemon has restarted: that
 * brings the others back one by one. */
static void
ask(verification *v)
{
    g_autoptr(GHashTable) repeated = g_hash_table_new(NULL, NULL);
    guint unconfirmed = 0;

    for (guint i = 0; i < v->tasks->len && unconfirmed < UNCONFIRMED; i++) {
        task *t = &g_array_index(v->tasks, task, i);
        qm_message m = {.kind = QM_MESSAGE_VERIFY,
                        .job.target = t->id,
                        .time.question = v->question};

        if (t->result != NULL ||
            (t->ticket != 0 && !g_hash_table_add(repeated, (gpointer) t->node)))
            continue;
        unconfirmed += t->ticket == 0;
        if (t->asked != 0 && qm__now() - t->asked < ASK_AGAIN)
            continue;
        t->asked = qm__now();
        if (t->first_asked == 0)
            t->first_asked = t->asked;
        g_strlcpy(m.job.resource, t->vm->resource, sizeof m.job.resource);
        qm__peer_send(v->peer, &m);
    }
}

/* NULL: keep waiting. */
static const char *
why_no_answer(const verification *v, const task *t)
{
    if (g_strcmp0(t->vm->owner, t->node) == 0)
        return "the VM has moved to this node";
    if (online_id(v, t->node) == 0)
        return "the node is offline";
    if (!qm__peer_has_daemon(v->peer, t->id))
        return "quickmigd does not run there";
    if (t->ticket == 0 && t->first_asked != 0 &&
        qm__now() - t->first_asked > CONFIRM_TIME)
        return "its quickmigd does not answer";
    return qm__passed(t->deadline) ? "timed out waiting for the result" : NULL;
}

static void
take_result(verification *v, task *t, const qm_rehearsal *published)
{
    t->result = g_memdup2(published, sizeof *published);
    t->result->reason = g_strdup(published->reason);
    t->result->inspected = g_strdup(published->inspected);
    QM_EACH_ITEM (task, other, v->tasks)
        if (other->id == t->id)
            other->deadline = qm__deadline_in(RESULT_TIME);
}

/* Returns how many results are missing. */
static guint
collect(verification *v)
{
    guint missing = 0;

    QM_EACH_ITEM (task, t, v->tasks) {
        const qm_rehearsal *published =
            qm__readiness_get(v->now.readiness, t->node, t->vm->resource);
        const char *why;

        if (t->result != NULL)
            continue;
        if (t->ticket != 0 && published->time / QM_MS >= t->ticket / QM_MS) {
            take_result(v, t, published);
        } else if ((why = why_no_answer(v, t)) != NULL) {
            t->result = g_new0(qm_rehearsal, 1);
            t->result->reason = g_strdup(why);
        } else {
            missing++;
        }
    }
    return missing;
}

static bool
await_results(verification *v, GError **error)
{
    guint missing, shown = 0;

    for (int ms = POLL_MS; (missing = collect(v)) > 0;
         ms = MIN(ms + ms / 16, POLL_MS_MAX)) {
        if (missing != shown)
            qm__op_progress(v->ctx, "Waiting for %u of %u rehearsals", missing,
                            v->tasks->len);
        shown = missing;
        ask(v);
        (void) poll(NULL, 0, ms);
        hear(v);
        if (qm__op_cancelled(v->ctx) || qm__peer_lost(v->peer))
            return qm__fail(
                error,
                qm__peer_lost(v->peer) ? QM_ERROR_IO : QM_ERROR_CANCELLED,
                "%s; the nodes finish the rehearsals by themselves",
                qm__peer_lost(v->peer) ? "lost the connection to corosync"
                                       : "cancelled");
        if (!read_cluster(v, error))
            return false;
    }
    return true;
}

/* With --node, a VM that runs there has nothing to prove.  A rehearsal does not
 * show whether Pacemaker would use its node. */
static void
conclude(verification *v, qm_verified_vm *vm, bool one_node)
{
    const qm_status_rsc *r = qm__status_primitive(v->now.monitor, vm->resource);

    vm->failover = r != NULL ? qm__failover_status_of(&v->now, r) : NULL;
    vm->ok = one_node || r == NULL || vm->failover->cause == NULL ||
             vm->failover->general;
    QM_EACH_ITEM (task, t, v->tasks) {
        qm_verified_node *n;

        if (t->vm != vm || g_strcmp0(vm->owner, t->node) == 0)
            continue;
        n = g_new0(qm_verified_node, 1);
        *n = (qm_verified_node){g_strdup(t->node), g_steal_pointer(&t->result)};
        vm->ok &= qm__rehearsal_is_ready(n->result);
        g_ptr_array_add(vm->nodes, n);
    }
    vm->ok &= one_node || vm->nodes->len > 0;
}

bool
qm__op_verify(const qm_op_context *ctx, const qm_verify_request *request,
              qm_verify_result *ret, GError **error)
{
    g_autoptr(qm_op_entry) entry = qm__op_register(
        "verify", request->vms[0] != NULL ? request->vms[0] : "all VMs");
    verification v = {.ctx = ctx,
                      .vms = g_ptr_array_new_with_free_func(free_vm),
                      .nodes = g_ptr_array_new_with_free_func(g_free),
                      .tasks = g_array_new(FALSE, FALSE, sizeof(task)),
                      .question = (uint64_t) g_get_real_time()};
    bool ok = find_vms(&v, request->vms, error) &&
              qm__peer_open(false, qm__op_deadline(ctx), &v.peer, error) &&
              read_cluster(&v, error) && plan(&v, request->node, error) &&
              await_results(&v, error);

    if (ok) /* doctor reports its failure */
        (void) qm__snapshot_simulate(ctx, &v.now, false, NULL);
    for (guint i = 0; ok && i < v.vms->len; i++)
        conclude(&v, v.vms->pdata[i], request->node != NULL);
    if (ok)
        ret->vms = g_ptr_array_ref(v.vms);
    QM_EACH_ITEM (task, t, v.tasks)
        qm__rehearsal_free(t->result);
    g_array_unref(v.tasks);
    g_ptr_array_unref(v.nodes);
    g_ptr_array_unref(v.vms);
    g_clear_pointer(&v.peer, qm__peer_close);
    qm__snapshot_clear(&v.now);
    return ok;
}
