/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The problems that Pacemaker and the nodes' reports show.  No storage is read.
 * A partition without quorum reports only that: the others may be well.
 */
#include "config.h"
#include "hints/storage-word.h"
#include "inspection.h"
#include "node-outages.h"
#include "ops/diagnose/blocker.h"
#include "ops/diagnose/cluster-status.h"
#include "ops/diagnose/outage.h"
#include "pacemaker/cib.h"
#include "pacemaker/cluster-noted.h"
#include "pacemaker/failover.h"
#include "pacemaker/rest.h"
#include "rating/uplinks.h"

#define PERIOD       (15 * QM_S)
#define NOTES_PERIOD (60 * QM_S) /* at most; else with each read of the CIB */
#define CALL_S       10
/* How long a state must last: */
#define NO_QUORUM   (10 * QM_S)
#define DOWN        (10 * QM_S)
#define UNPROTECTED (45 * QM_S)
#define MAINTENANCE (300 * QM_S) /* if that may be the cause */
/* Until Pacemaker shows what an agent has recorded. */
#define OVER (20 * QM_S)

typedef struct {
    qm_inspection *in;
    qm_snapshot snapshot;
    qm_dc_state dc;  /* queried when it is needed */
    bool recovering; /* a node is fenced, and its failover has not finished */
    bool starting;   /* a VM may still come up */
} round_state;

static const qm_op_context context = {.timeout = CALL_S};

/* The snapshot is older than the answer, so an idle DC counts only if nothing
 * has happened since. */
static bool
is_idle(round_state *r)
{
    g_autoptr(qm_cib) now = NULL;

    if (r->dc != QM_DC_UNKNOWN)
        return r->dc == QM_DC_IDLE;
    r->dc = qm__dc_state(qm__op_deadline(&context)) == QM_DC_IDLE &&
                    qm__cib_load(qm__op_deadline(&context), &now, NULL) &&
                    qm__same(now->text, r->snapshot.cib->text)
                ? QM_DC_IDLE
                : QM_DC_BUSY;
    return r->dc == QM_DC_IDLE;
}

/* --- nodes --------------------------------------------------------------- */

static void
record_failure(qm_inspection *in, const char *node, int64_t time_us)
{
    if (qm__problem_find(in, QM_EV_NODE_FAILED, node) == NULL)
        qm__problem_record(in, time_us, QM_EV_NODE_FAILED, node, NULL, NULL);
}

/* When it left, or was first seen unclean; 0: not lately. */
static int64_t
left_at(qm_inspection *in, const qm_status_node *n)
{
    const int64_t *time = g_hash_table_lookup(in->left, n->name);
    int64_t now = g_get_real_time(), left = time != NULL ? *time
                                            : n->unclean ? now
                                                         : 0;

    if (n->unclean || now - left < QM_LEFT_LATELY) {
        g_hash_table_insert(in->left, g_strdup(n->name),
                            g_memdup2(&left, sizeof left));
        qm__inspect_again_in(in, now - left < QM_FENCING_OVERDUE ? 0 : PERIOD);
    } else {
        g_hash_table_remove(in->left, n->name);
    }
    return left;
}

/* Two nodes that lose each other both see the other one fail, so a failure
 * counts once it is fenced.  The fencing comes first, because the failure is
 * sent at once. */
static bool
record_outage(qm_inspection *in, const qm_cib *cib, const char *node,
              int64_t left, int64_t delay)
{
    int64_t fenced = qm__node_record_fencing(in, cib, node, delay);

    if (fenced != 0)
        record_failure(in, node, MIN(left != 0 ? left : fenced, fenced - 1));
    return fenced != 0;
}

static bool
record_fencing(const round_state *r, const qm_status_node *n, int64_t left)
{
    return record_outage(r->in, r->snapshot.cib, n->name, left, 0);
}

static void
inspect_node(round_state *r, const qm_status_node *n)
{
    qm_inspection *in = r->in;
    int64_t left = left_at(in, n);
    bool overdue = n->unclean && g_get_real_time() - left > QM_FENCING_OVERDUE;
    bool unfenceable =
        n->unclean && qm__fencing_fails(r->snapshot.monitor, n->name, left);

    if (record_fencing(r, n, left)) {
        r->starting = true;
    } else if (unfenceable || overdue) {
        g_autofree char *fix = qm__fencing_fix(n->name, true);
        g_autofree char *text =
            g_strconcat("its VMs stay down; to boot them: ", fix, NULL);

        record_failure(in, n->name, left);
        if (unfenceable)
            qm__problem_seen(in, 0, QM_EV_FENCING_FAILED, n->name, NULL, text);
    } else if (n->online && !n->unclean) {
        qm__node_record_return(in, r->snapshot.cib, n->name);
    }
    r->starting |= n->unclean && !unfenceable;
    r->recovering |= qm__problem_find(in, QM_EV_NODE_FENCED, n->name) != NULL;
}

static void
report_partition(const round_state *r)
{
    g_autoptr(GString) text =
        g_string_new("it runs no VMs while these nodes are unreachable:");

    QM_EACH (n, r->snapshot.monitor->hosts)
        if (!n->online)
            g_string_append_printf(text, " %s", n->name);
    qm__problem_seen(r->in, NO_QUORUM, QM_EV_QUORUM_LOST, "", r->in->self,
                     text->str);
}

/* --- VMs ----------------------------------------------------------------- */

static void
inspect_outage(round_state *r, qm_outage *down)
{
    const qm_ev *open = qm__problem_find(r->in, QM_EV_VM_DOWN, down->resource);
    g_autofree char *text = NULL;

    if (open != NULL && open->type == QM_EV_VM_DOWN)
        return;
    if (!down->cannot_fence && (down->lost != NULL || !is_idle(r))) {
        r->starting = true;
        qm__inspect_again_in(r->in, DOWN);
        return;
    }
    down->awaits_storage =
        qm__vm_awaits_storage(r->snapshot.health, down->resource);
    qm__outage_complete(down, NULL, qm__op_deadline(&context));
    text = qm__outage_text(down);
    qm__problem_seen(
        r->in,
        r->recovering || open != NULL || down->failures->len > 0 ? 0 : DOWN,
        QM_EV_VM_DOWN, down->resource, NULL, text);
}

static void
inspect_guest(const round_state *r, const char *id, const char *node)
{
    const qm_snapshot *s = &r->snapshot;
    const char *gates = qm__told_get(s->told, node, QM_ATTRIBUTE_STORAGE, NULL);
    qm_guest_health health =
        qm__health_report_find(g_hash_table_lookup(s->health, node), id,
                               QM_ANY_GENERATION, g_get_real_time());
    g_autofree char *stall = NULL,
                    *network = qm__uplinks_problem(s->told, node, id);

    if (qm__vm_stall(s->health, id, &stall) != QM_GUEST_UNKNOWN ||
        qm__storage_find(gates, id) == QM_STORAGE_RECONNECTING)
        qm__problem_seen(r->in, 0, QM_EV_VM_STALLED, id, node,
                         stall != NULL ? stall : "a LUN is unreachable");
    else if (gates != NULL) /* else its node reports nothing */
        qm__problem_gone(r->in, 0, QM_EV_VM_UNSTALLED, id);
    if (network != NULL || health == QM_GUEST_UNCHECKED ||
        (health > QM_GUEST_GOOD && health < QM_GUEST_IO_ERROR))
        qm__problem_seen(r->in, DOWN, QM_EV_VM_UNHEALTHY, id, node,
                         network != NULL ? network
                                         : qm__guest_health_text(health));
    else if (gates != NULL)
        qm__problem_gone(r->in, 0, QM_EV_VM_HEALTHY, id);
}

static void
inspect_protection(const round_state *r, const char *id)
{
    g_autoptr(qm_failover_status) f = qm__failover_status_new(&r->snapshot, id);

    if (f->cause == NULL)
        qm__problem_gone(r->in, 0, QM_EV_FAILOVER_POSSIBLE, id);
    else
        qm__problem_seen(r->in,
                         r->recovering ? 0
                         : f->general  ? MAINTENANCE
                                       : UNPROTECTED,
                         QM_EV_FAILOVER_IMPOSSIBLE, id, NULL, f->cause);
}

static void
end_problems(qm_inspection *in, const char *id)
{
    static const qm_ev_type ends[] = {QM_EV_VM_STOPPED, QM_EV_VM_UNSTALLED,
                                      QM_EV_VM_HEALTHY,
                                      QM_EV_FAILOVER_POSSIBLE};

    for (size_t i = 0; i < G_N_ELEMENTS(ends); i++)
        qm__problem_gone(in, OVER, ends[i], id);
}

static void
inspect_vm(round_state *r, const qm_status_rsc *vm)
{
    const qm_snapshot *s = &r->snapshot;
    g_autoptr(qm_outage) down =
        qm__outage_new(s->cib, s->monitor, vm->id, NULL);
    const qm_status_node *host =
        vm->nodes != NULL ? qm__status_host(s->monitor, vm->nodes->name) : NULL;

    if (host != NULL && host->online) {
        if (s->health != NULL)
            inspect_guest(r, vm->id, host->name);
        r->starting |=
            qm__same(vm->doing, "Starting") || (vm->failed && !is_idle(r));
        if (vm->doing != NULL || vm->failed)
            return;
        qm__problem_gone(r->in, OVER, QM_EV_VM_RUNNING, vm->id);
        inspect_protection(r, vm->id);
    } else if (s->monitor->stop_all ||
               qm__cib_is_stopped(s->cib, qm__cib_primitive(s->cib, vm->id))) {
        end_problems(r->in, vm->id);
    } else if (down != NULL) {
        inspect_outage(r, down);
    }
}

/* --- all of it ----------------------------------------------------------- */

static void
end_leftovers(const round_state *r)
{
    g_autoptr(GList) open = g_hash_table_get_values(r->in->open);

    for (const GList *item = open; item != NULL; item = item->next) {
        const qm_ev *ev = item->data;

        if (ev->topic == QM_TOPIC_RECOVERY && !r->starting) {
            qm__problem_gone(r->in, 0, QM_EV_FAILOVER_FINISHED, ev->subject);
        } else if (ev->topic == QM_TOPIC_NODE &&
                   qm__cib_node(r->snapshot.cib, ev->subject) == NULL) {
            qm__problem_gone(r->in, 0, QM_EV_NODE_REMOVED, ev->subject);
            qm__problem_gone(r->in, 0, QM_EV_LIBVIRT_UP, ev->subject);
            qm__problem_gone(r->in, 0, QM_EV_LINK_UP, ev->subject);
        } else if (ev->topic >= QM_TOPIC_VM &&
                   qm__cib_primitive(r->snapshot.cib, ev->subject) == NULL) {
            end_problems(r->in, ev->subject);
            qm__problem_gone(r->in, 0, QM_EV_VM_STABLE, ev->subject);
            qm__problem_gone(r->in, 0, QM_EV_CONFIG_OK, ev->subject);
            qm__problem_gone(r->in, 0, QM_EV_BACKUP_OK, ev->subject);
            qm__problem_gone(r->in, 0, QM_EV_RESTORE_TEST_OK, ev->subject);
        }
    }
}

/* A fencing may end just as the quorum does. */
static void
inspect_minority(round_state *r)
{
    const qm_status *status = r->snapshot.monitor;

    QM_EACH (n, status->hosts)
        if (!n->online && !n->unclean)
            (void) record_fencing(r, n, left_at(r->in, n));
    if (!status->stop_all)
        report_partition(r);
}

static void
inspect(round_state *r)
{
    const qm_status *status = r->snapshot.monitor;

    qm__snapshot_add_reports(&context, &r->snapshot);
    qm__problem_gone(r->in, 0, QM_EV_QUORUM_REGAINED, "");
    QM_EACH (n, status->hosts)
        inspect_node(r, n);
    QM_EACH (vm, status->resources)
        if (vm->vm && qm__cib_primitive(r->snapshot.cib, vm->id) != NULL)
            inspect_vm(r, vm);
    qm__inspect_restarts(r->in, r->snapshot.cib);
    qm__inspect_membership(r->in, status);
    end_leftovers(r);
    if (r->recovering)
        qm__inspect_again_in(r->in, 0);
}

void
qm__inspect_cluster(void *inspection)
{
    round_state r = {.in = inspection};
    const qm_status *status;

    qm__inspection_begin(r.in, PERIOD);
    (void) qm__snapshot_read(&context, &r.snapshot, NULL);
    status = r.snapshot.monitor;
    if (status != NULL)
        qm__notes_refresh(r.snapshot.cib, qm__op_deadline(&context));
    if (status == NULL || !status->dc)
        qm__inspect_again_in(r.in, 0);
    else if (status->quorum || status->ignores_quorum)
        inspect(&r);
    else
        inspect_minority(&r);
    qm__snapshot_clear(&r.snapshot);
    qm__inspection_end(r.in);
}

void
qm__inspect_notes(qm_inspection *in, const qm_cib *cib, int64_t delay)
{
    qm__inspection_begin(in, NOTES_PERIOD);
    QM_EACH (n, cib->nodes)
        (void) record_outage(in, cib, n->name, 0, delay);
    qm__inspection_end(in);
}
