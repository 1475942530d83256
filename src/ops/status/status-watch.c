/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Queries nothing until something has happened.  Pacemaker reports its actions,
 * the sides of a migration their progress, and a monitor its changes: then only
 * that VM's vault is read again.  This node's gates are polled, which does not
 * touch the storage, and so are file servers.
 */
#include "config.h"
#include <string.h>
#include "base/timeouts.h"
#include "hints/peer.h"
#include "pacemaker/cib-news.h"
#include "pacemaker/cluster.h"
#include "status-watch.h"
#include "watch.h"
#include "base/mount-probe.h"
#include "vault/vault-address.h"

#define SETTLE       (200 * QM_MS) /* changes come in bursts */
#define SETTLE_MOST  (2 * QM_S)
#define SETTLE_COST  8           /* times the cost of the last refresh */
#define READY_MOST   (60 * QM_S) /* the same for failover readiness */
#define READY_COST   256
#define GATES_EVERY  (5 * QM_S)
#define SHARES_EVERY (2 * QM_S)
#define AGAIN        (5 * QM_S)   /* at a cluster that does not answer */
#define AWAY_EVERY   (20 * QM_S)  /* at vaults that cannot be read */
#define HEALTH_EVERY (10 * QM_S)  /* its reports are not in the CIB */
#define STALE_AFTER  (300 * QM_S) /* rehearsals become outdated by their age */
#define BATCH        16           /* vaults per update */
#define READ_S       3            /* for a vault that was there a moment ago */

typedef struct {
    qm_vm_report *look;
    qm_vm_status standing;
    qm_mount *mount; /* the shared file system of its vault; NULL: none */
    bool hung;       /* that one's server */
    bool due;        /* its vault is to be read */
    bool seen;       /* it has been read once */
    bool doubted;    /* the last read failed, and is repeated */
    bool touched;    /* it may have changed since the last update */
} entry;

typedef struct {
    const qm_op_context *ctx;
    const qm_status_watch_request *request;
    qm_op_context hasty; /* with a shorter timeout */
    bool all;            /* no VM was named */
    GPtrArray *entries;
    GPtrArray *removed; /* resources, since the last update */
    GHashTable *phases; /* "RESOURCE SIDE": its phase */
    int news;           /* readable when the CIB has changed */
    qm_peer *peer;      /* NULL: corosync is unreachable */
    bool due;           /* the cluster's status is to be read */
    bool configured;    /* so are its resources */
    bool failing;       /* it does not answer, and that was reported */
    int64_t refresh_at, gates_at, shares_at, health_at, stale_at, away_at,
        peer_at;
    guint retried; /* index of the unreadable vault that was retried last */
    qm_cpu_budget budget;
    int64_t cost;       /* CPU time of the last refresh */
    int64_t not_before; /* when the budget allows the next */
} watch;

static void
entry_free(gpointer p)
{
    entry *e = p;

    qm__vm_report_free(e->look);
    qm__vm_status_clear(&e->standing);
    qm__mount_unref(e->mount);
    g_free(e);
}

static entry *
entry_new(qm_vm_report *look)
{
    entry *e = g_new0(entry, 1);

    e->look = look;
    e->due = true;
    return e;
}

static entry *
entry_of(const watch *w, const char *resource)
{
    QM_EACH_IN (entry, e, w->entries)
        if (strcmp(e->look->target->resource, resource) == 0)
            return e;
    return NULL;
}

static void
refresh_soon(watch *w, int64_t delay)
{
    int64_t at = MAX(qm__deadline_in(delay), w->not_before);

    w->refresh_at = w->due ? MIN(w->refresh_at, at) : at;
    w->due = true;
}

/* Pacemaker's tools need a fifth of a second for 200 VMs: the more a refresh
 * costs, the more changes it waits for. */
static int64_t
settle(const watch *w)
{
    return CLAMP(SETTLE_COST * w->cost, SETTLE, SETTLE_MOST);
}

/* Nodes publish readiness VM by VM, for minutes after their storage has failed.
 * That must not use up the budget and delay the news of a failover. */
static int64_t
settle_readiness(const watch *w)
{
    return CLAMP(READY_COST * w->cost, SETTLE, READY_MOST);
}

static void
read_soon(watch *w, const char *resource)
{
    entry *e = entry_of(w, resource);

    if (e == NULL)
        return;
    e->due = true;
    refresh_soon(w, settle(w));
}

/* --- which VMs ----------------------------------------------------------- */

static const qm_vm_ref *
target_of(const GPtrArray *targets, const char *resource)
{
    QM_EACH_IN (const qm_vm_ref, ref, targets)
        if (strcmp(ref->resource, resource) == 0)
            return ref;
    return NULL;
}

static bool
is_same(const qm_vm_ref *a, const qm_vm_ref *b)
{
    return g_strcmp0(a->vault, b->vault) == 0 &&
           g_strcmp0(a->hypervisor, b->hypervisor) == 0 &&
           g_strcmp0(a->backup_failure, b->backup_failure) == 0 &&
           g_strcmp0(a->restore_test, b->restore_test) == 0 &&
           a->backup_owed_us == b->backup_owed_us &&
           qm__config_equal(a->config, b->config);
}

/* The configuration has changed. */
static bool
find_vms(watch *w, GError **error)
{
    g_autoptr(GPtrArray) targets = NULL;

    if (!qm__vm_refs_all(w->ctx, &targets, error))
        return false;
    for (guint i = w->entries->len; i-- > 0;) {
        entry *e = w->entries->pdata[i];
        const char *id = e->look->target->resource;
        const qm_vm_ref *now = target_of(targets, id);

        if (now == NULL) {
            g_ptr_array_add(w->removed, g_strdup(id));
            g_ptr_array_remove_index(w->entries, i);
        } else if (!is_same(now, e->look->target)) {
            qm__vm_ref_free(e->look->target);
            e->look->target = qm__vm_ref_copy(now);
            e->due = true;
        }
    }
    for (guint i = 0; w->all && i < targets->len; i++) {
        const qm_vm_ref *t = targets->pdata[i];

        if (entry_of(w, t->resource) == NULL)
            g_ptr_array_add(w->entries,
                            entry_new(qm__vm_report_new(qm__vm_ref_copy(t))));
    }
    w->configured = false;
    return true;
}

/* --- vaults -------------------------------------------------------------- */

/* One that could be read until now is asked twice: it may have been busy with
 * a change of its owner. */
static void
take(entry *e, qm_vm_report *look)
{
    bool failed = look->error != NULL && look->away == NULL;

    if (failed && e->seen && e->look->error == NULL && !e->doubted) {
        e->doubted = true;
        qm__vm_report_free(look);
        return;
    }
    qm__vm_report_free(e->look);
    e->look = look;
    g_clear_pointer(&e->mount, qm__mount_unref);
    if (look->target->vault != NULL &&
        qm__vault_in_file_system(look->target->vault))
        e->mount = qm__remote_mount(look->target->vault);
    e->due = e->doubted = false;
    e->seen = e->touched = true;
}

/* @most: of those that are due. */
static void
read_vaults(watch *w, const qm_op_context *ctx, guint most)
{
    g_autoptr(GPtrArray) looks = g_ptr_array_new();
    g_autoptr(GPtrArray) of = g_ptr_array_new();

    for (guint i = 0; i < w->entries->len && looks->len < most; i++) {
        entry *e = w->entries->pdata[i];

        if (!e->due)
            continue;
        g_ptr_array_add(looks,
                        qm__vm_report_new(qm__vm_ref_copy(e->look->target)));
        g_ptr_array_add(of, e);
    }
    if (looks->len > 0)
        qm__vm_reports_read(ctx, looks);
    for (guint i = 0; i < looks->len; i++)
        take(of->pdata[i], looks->pdata[i]);
}

static bool
any_due(const watch *w)
{
    QM_EACH_IN (const entry, e, w->entries)
        if (e->due)
            return true;
    return false;
}

/* No event reports that storage is back, or that fencing has failed. */
static void
retry_errors(watch *w)
{
    guint n = 0, all = w->entries->len;

    w->away_at = qm__deadline_in(AWAY_EVERY);
    for (guint i = 0; i < all && n < BATCH; i++) {
        entry *e = w->entries->pdata[++w->retried % all];

        if (e->look->error == NULL || e->look->away != NULL)
            continue;
        e->due = true;
        n++;
    }
    for (guint i = 0; i < all; i++)
        n += ((const entry *) w->entries->pdata[i])->standing.down != NULL;
    if (n > 0)
        refresh_soon(w, 0);
}

/* --- updates ------------------------------------------------------------- */

/* @snapshot NULL: the statuses are as before. */
static void
publish(watch *w, const qm_snapshot *snapshot)
{
    g_autoptr(GPtrArray) vms = g_ptr_array_new();
    g_autoptr(GArray) statuses =
        g_array_new(FALSE, FALSE, sizeof(qm_vm_status));
    g_autoptr(GArray) touched = g_array_new(FALSE, FALSE, sizeof(guint));
    const qm_status_update update = {.recovered =
                                         w->failing && snapshot != NULL,
                                     .all = {.vms = vms, .statuses = statuses},
                                     .touched = touched,
                                     .removed = w->removed,
                                     .snapshot = snapshot};

    QM_EACH_IN (entry, e, w->entries) {
        if (!e->seen)
            continue;
        if (e->touched)
            g_array_append_val(touched, vms->len);
        e->touched = false;
        g_ptr_array_add(vms, e->look);
        g_array_append_val(statuses, e->standing);
    }
    w->request->update(w->request->opaque, &update);
    g_ptr_array_set_size(w->removed, 0);
}

/* Once, until the cluster answers again. */
static void
publish_error(watch *w, const GError *error)
{
    if (!w->failing)
        w->request->update(w->request->opaque,
                           &(qm_status_update){.error = error});
    w->failing = true;
}

static bool
refresh_cluster(watch *w, GError **error)
{
    qm_snapshot snapshot;

    if (w->configured && !find_vms(w, error))
        return false;
    read_vaults(w, &w->hasty, BATCH);
    if (!qm__snapshot_read(w->ctx, &snapshot, error))
        return false;
    qm__snapshot_add_reports(w->ctx, &snapshot);
    (void) qm__snapshot_simulate(w->ctx, &snapshot, false,
                                 NULL); /* doctor reports that */
    w->stale_at = qm__deadline_in(STALE_AFTER);
    QM_EACH_IN (entry, e, w->entries) {
        qm_vm_status now;

        if (!e->seen)
            continue;
        qm__vm_status_read(&snapshot, e->look, qm__op_deadline(w->ctx), &now);
        e->touched |= !qm__vm_status_is_same(&now, &e->standing);
        qm__vm_status_clear(&e->standing);
        e->standing = now;
    }
    publish(w, &snapshot);
    qm__snapshot_clear(&snapshot);
    w->failing = false;
    return true;
}

static void
refresh(watch *w)
{
    g_autoptr(GError) why = NULL;
    int64_t before = qm__cpu_used();
    bool ok = refresh_cluster(w, &why);

    w->due = false;
    w->cost = qm__cpu_used() - before;
    w->not_before = qm__cpu_budget_next(&w->budget);
    if (!ok) {
        publish_error(w, why);
        refresh_soon(w, AGAIN);
    } else if (any_due(w)) {
        refresh_soon(w, SETTLE);
    }
}

static void
poll_gates(watch *w)
{
    bool any = false;

    w->gates_at = qm__deadline_in(GATES_EVERY);
    QM_EACH_IN (entry, e, w->entries)
        if (e->seen && e->look->error == NULL &&
            !qm__vm_report_poll_gates(e->look))
            any = e->touched = true;
    if (any)
        publish(w, NULL);
}

/* No event reports that a file server has stopped answering. */
static void
poll_shares(watch *w)
{
    g_autoptr(GHashTable) hung = g_hash_table_new(g_str_hash, g_str_equal);

    w->shares_at = qm__deadline_in(SHARES_EVERY);
    QM_EACH_IN (entry, e, w->entries) {
        gpointer now;

        if (e->mount == NULL)
            continue;
        if (!g_hash_table_lookup_extended(hung, e->mount->device, NULL, &now)) {
            now = GINT_TO_POINTER(qm__mount_silence(e->mount) >= QM_MOUNT_HUNG);
            g_hash_table_insert(hung, e->mount->device, now);
            qm__mount_probe(e->mount);
        }
        if (e->hung != (now != NULL))
            read_soon(w, e->look->target->resource);
        e->hung = now != NULL;
    }
}

static void
poll_health(watch *w)
{
    g_autoptr(GHashTable) health = NULL;
    bool changed = qm__passed(w->stale_at);

    w->configured |= changed; /* a scheduled backup may be owed by now */
    w->health_at = qm__deadline_in(HEALTH_EVERY);
    if (w->due && w->refresh_at < w->health_at)
        return;
    (void) qm__cluster_get_told(QM_ATTRIBUTE_HEALTH, qm__op_deadline(&w->hasty),
                                &health, NULL); /* else unknown */
    QM_EACH_IN (const entry, e, w->entries)
        changed |= e->seen && e->standing.down == NULL &&
                   qm__vm_health(health, e->look) != e->standing.health;
    if (changed)
        refresh_soon(w, 0);
}

/* --- events -------------------------------------------------------------- */

static void
take_cib_news(watch *w)
{
    qm_cib_news news;
    GHashTableIter iter;
    gpointer id;

    qm__cib_news_take(&news);
    if (news.acted != NULL) {
        g_hash_table_iter_init(&iter, news.acted);
        while (g_hash_table_iter_next(&iter, &id, NULL))
            read_soon(w, id);
    }
    for (guint i = 0; news.lost && i < w->entries->len; i++)
        ((entry *) w->entries->pdata[i])->due = true;
    w->configured |= news.resources;
    if (news.any)
        refresh_soon(w, settle(w));
    if (news.readiness)
        refresh_soon(w, settle_readiness(w));
    qm__cib_news_clear(&news);
}

static bool
has_new_phase(watch *w, const qm_job *job)
{
    g_autofree char *side = g_strdup_printf("%s %d", job->resource, job->side);
    gpointer now = GINT_TO_POINTER((int) job->phase + 1);

    if (g_hash_table_lookup(w->phases, side) == now)
        return false;
    g_hash_table_insert(w->phases, g_steal_pointer(&side), now);
    return true;
}

static void
take_messages(watch *w)
{
    qm_message m;

    if (w->peer == NULL && qm__passed(w->peer_at)) {
        (void) qm__peer_open(false, qm__deadline_in(QM_S), &w->peer, NULL);
        w->peer_at = qm__deadline_in(AGAIN);
    }
    while (w->peer != NULL && qm__peer_next(w->peer, &m))
        if (m.kind == QM_MESSAGE_CHANGED ||
            (m.kind == QM_MESSAGE_PROGRESS && has_new_phase(w, &m.job)))
            read_soon(w, m.job.resource);
    if (w->peer != NULL && qm__peer_lost(w->peer))
        g_clear_pointer(&w->peer, qm__peer_close);
}

/* --- all of it ----------------------------------------------------------- */

static int64_t
next(const watch *w)
{
    int64_t at =
        MIN(MIN(w->gates_at, w->health_at), MIN(w->away_at, w->shares_at));

    if (w->peer == NULL)
        at = MIN(at, w->peer_at);
    return w->due ? MIN(at, w->refresh_at) : at;
}

static void
follow(watch *w)
{
    int fds[2];

    do {
        take_cib_news(w);
        take_messages(w);
        if (w->due && qm__passed(w->refresh_at))
            refresh(w);
        if (qm__passed(w->gates_at))
            poll_gates(w);
        if (qm__passed(w->shares_at))
            poll_shares(w);
        if (qm__passed(w->health_at))
            poll_health(w);
        if (qm__passed(w->away_at))
            retry_errors(w);
        fds[0] = w->news;
        fds[1] = w->peer != NULL ? qm__peer_fd(w->peer) : -1;
    } while (qm__watch_wait(w->ctx, w->request->hangup_fd, fds,
                            G_N_ELEMENTS(fds), next(w)));
}

/* Subscribes first, so that no change is missed. */
static bool
begin(watch *w, GError **error)
{
    g_autoptr(GPtrArray) looks =
        g_ptr_array_new_with_free_func((GDestroyNotify) qm__vm_report_free);
    g_autoptr(GError) why = NULL;
    qm_cib_news ignored;

    w->news = qm__cib_news_listen(error);
    if (w->news < 0)
        return false;
    take_messages(w);
    (void) qm__watch_wait(w->ctx, w->request->hangup_fd, &w->news, 1,
                          qm__op_deadline(w->ctx));
    qm__cib_news_take(&ignored);
    qm__cib_news_clear(&ignored);
    if (!qm__status_select(w->ctx, w->request->vault, w->request->names, looks,
                           &why)) {
        if (!w->all)
            return qm__propagate(error, &why);
        publish_error(w, why);
        w->configured = true;
        refresh_soon(w, AGAIN);
        return true;
    }
    while (looks->len > 0) {
        qm_vm_report *look = g_ptr_array_steal_index(looks, 0);

        g_ptr_array_add(w->entries, entry_new(look));
        if (look->target->resource != NULL)
            continue;
        return qm__fail_usage(
            error, "status: --watch takes VMs of the cluster, not \"%s\"",
            look->target->vault);
    }
    read_vaults(w, w->ctx, G_MAXUINT);
    refresh(w);
    return true;
}

bool
qm__op_watch_status(const qm_op_context *ctx,
                    const qm_status_watch_request *request, GError **error)
{
    watch w = {.ctx = ctx,
               .request = request,
               .hasty = *ctx,
               .all = request->names[0] == NULL};
    bool ok;

    w.hasty.timeout = MIN(ctx->timeout, READ_S);
    w.entries = g_ptr_array_new_with_free_func(entry_free);
    w.removed = g_ptr_array_new_with_free_func(g_free);
    w.phases = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
    w.gates_at = qm__deadline_in(GATES_EVERY);
    w.health_at = qm__deadline_in(HEALTH_EVERY);
    w.away_at = qm__deadline_in(AWAY_EVERY);
    ok = begin(&w, error);
    if (ok)
        follow(&w);
    g_clear_pointer(&w.peer, qm__peer_close);
    g_ptr_array_unref(w.entries);
    g_ptr_array_unref(w.removed);
    g_hash_table_unref(w.phases);
    return ok;
}
