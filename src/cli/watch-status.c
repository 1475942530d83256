/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig status --watch: a line for each change, and nothing is asked before
 * something has happened.  Pacemaker tells what it did with which VM, the sides
 * of a move how far they are, and a monitor what it has changed: then that
 * vault is read again, and no other.  This node's gates are asked now and then,
 * which costs no storage anything.
 */
#include "config.h"
#include <stdio.h>
#include <string.h>
#include "base/timeouts.h"
#include "cli.h"
#include "pacemaker/cib-news.h"
#include "hints/peer.h"
#include "status.h"
#include "watch.h"

#define SETTLE      (200 * QM_MS) /* changes come in flocks */
#define SETTLE_MOST (2 * QM_S)
#define SETTLE_COST 8 /* times what the last look has cost */
#define GATES_EVERY (5 * QM_S)
#define AGAIN       (5 * QM_S)  /* at a cluster that does not answer */
#define AWAY_EVERY  (20 * QM_S) /* at vaults that cannot be read */
#define BATCH       16          /* vaults between two lines */
#define READ_S      3           /* for a vault that was there a moment ago */

typedef struct {
    qm_vm_report *look;
    qm_vm_status standing;
    char *said;   /* what was told last, but for what always changes; or NULL */
    bool due;     /* its vault is to be read */
    bool seen;    /* it was, once */
    bool doubted; /* it could not be, just now */
    bool fresh;   /* it was read since it was told */
} entry;

typedef struct {
    const cli_options *o;
    cli_options hasty; /* the same, with less time */
    bool all;          /* the cluster's VMs, whichever these are */
    GPtrArray *entries;
    GPtrArray *removed;   /* resources, since the last line */
    GHashTable *phases;   /* "RESOURCE SIDE": its phase */
    char *nodes;          /* as they were told */
    int news;             /* its descriptor */
    qm_peer *peer;        /* NULL: corosync is away */
    bool due, configured; /* a look at the cluster; and at its resources */
    bool failing;         /* it has not answered, and that was told */
    int64_t look_at, gates_at, away_at, peer_at;
    guint retried; /* where the last of them was */
    cli_thrift thrift;
} watch;

static void
entry_free(gpointer p)
{
    entry *e = p;

    qm__vm_report_free(e->look);
    qm__vm_status_clear(&e->standing);
    g_free(e->said);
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
    for (guint i = 0; i < w->entries->len; i++) {
        entry *e = w->entries->pdata[i];

        if (strcmp(e->look->target->resource, resource) == 0)
            return e;
    }
    return NULL;
}

/* Something has happened: a look, a moment later. */
static void
look_soon(watch *w, int64_t delay)
{
    if (w->due)
        return;
    w->due = true;
    w->look_at = MAX(qm__deadline_in(delay), cli_thrift_next(&w->thrift));
}

/* Pacemaker's tools need a fifth of a second for 200 VMs: the more a look
 * costs, the more changes it waits for. */
static int64_t
settle(const watch *w)
{
    return CLAMP(SETTLE_COST * cli_thrift_used(&w->thrift), SETTLE,
                 SETTLE_MOST);
}

static void
read_soon(watch *w, const char *resource)
{
    entry *e = entry_of(w, resource);

    if (e == NULL)
        return;
    e->due = true;
    look_soon(w, settle(w));
}

/* --- which VMs ----------------------------------------------------------- */

static const qm_vm_ref *
target_of(const GPtrArray *targets, const char *resource)
{
    for (guint i = 0; i < targets->len; i++)
        if (strcmp(((const qm_vm_ref *) targets->pdata[i])->resource,
                   resource) == 0)
            return targets->pdata[i];
    return NULL;
}

static bool
is_same(const qm_vm_ref *a, const qm_vm_ref *b)
{
    return g_strcmp0(a->vault, b->vault) == 0 &&
           g_strcmp0(a->hypervisor, b->hypervisor) == 0 &&
           a->unfenced == b->unfenced;
}

/* The configuration has changed. */
static bool
find_vms(watch *w, GError **error)
{
    g_autoptr(GPtrArray) targets = NULL;

    if (!qm__vm_refs_all(&w->o->op, &targets, error))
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
    e->due = e->doubted = false;
    e->seen = e->fresh = true;
}

/* @most: of those that are due. */
static void
read_vaults(watch *w, const cli_options *o, guint most)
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
        qm__vm_reports_read(&o->op, looks);
    for (guint i = 0; i < looks->len; i++)
        take(of->pdata[i], looks->pdata[i]);
}

static bool
any_due(const watch *w)
{
    for (guint i = 0; i < w->entries->len; i++)
        if (((const entry *) w->entries->pdata[i])->due)
            return true;
    return false;
}

/* Nobody tells when their storage is back. */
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
    if (n > 0)
        look_soon(w, 0);
}

/* --- what is told -------------------------------------------------------- */

static char *
describe(const entry *e)
{
    g_autoptr(JsonBuilder) b = json_builder_new();

    cli_status_json(b, e->look, &e->standing, true);
    return cli_json_line(b);
}

/* Since it was told. */
static bool
has_changed(entry *e)
{
    char *now = describe(e);
    bool changed = g_strcmp0(now, e->said) != 0;

    g_free(e->said);
    e->said = now;
    e->fresh = false;
    return changed;
}

static void
add_json(JsonBuilder *b, const char *member, const char *text)
{
    json_builder_set_member_name(b, member);
    json_builder_add_value(b, json_from_string(text, NULL));
}

static void
print_json(watch *w, const GPtrArray *changed, bool nodes)
{
    g_autoptr(JsonBuilder) b = json_builder_new();
    g_autofree char *line = NULL;

    json_builder_begin_object(b);
    json_builder_set_member_name(b, "vms");
    json_builder_begin_array(b);
    for (guint i = 0; i < changed->len; i++) {
        const entry *e = changed->pdata[i];

        cli_status_json(b, e->look, &e->standing, false);
    }
    json_builder_end_array(b);
    if (nodes)
        add_json(b, "nodes", w->nodes);
    if (w->removed->len > 0) {
        json_builder_set_member_name(b, "removed");
        json_builder_begin_array(b);
        for (guint i = 0; i < w->removed->len; i++)
            json_builder_add_string_value(b, w->removed->pdata[i]);
        json_builder_end_array(b);
    }
    json_builder_end_object(b);
    line = cli_json_line(b);
    cli_watch_show(line, true);
}

static void
print_text(const watch *w)
{
    g_autoptr(GPtrArray) looks = g_ptr_array_new();
    g_autoptr(GArray) standings =
        g_array_new(FALSE, FALSE, sizeof(qm_vm_status));
    g_autoptr(GString) text = g_string_new(NULL);

    for (guint i = 0; i < w->entries->len; i++) {
        const entry *e = w->entries->pdata[i];

        if (!e->seen)
            continue;
        g_ptr_array_add(looks, e->look);
        g_array_append_val(standings, e->standing);
    }
    cli_status_text(looks, standings, text);
    cli_watch_show(text->str, false);
}

static void
print(watch *w, const GPtrArray *changed, bool nodes, bool anyway)
{
    if (changed->len == 0 && w->removed->len == 0 && !nodes && !anyway)
        return;
    if (w->o->json)
        print_json(w, changed, nodes);
    else if (changed->len > 0 || w->removed->len > 0 || anyway)
        print_text(w);
    g_ptr_array_set_size(w->removed, 0);
}

/* Once, until it answers again. */
static void
print_error(watch *w, const GError *error)
{
    g_autoptr(JsonBuilder) b = json_builder_new();
    g_autofree char *line = NULL;

    if (w->failing)
        return;
    w->failing = true;
    if (!w->o->json) {
        cli_warn("%s", error->message);
        return;
    }
    json_builder_begin_object(b);
    cli_json_error(b, "error", error);
    json_builder_end_object(b);
    line = cli_json_line(b);
    cli_watch_show(line, true);
}

/* --- one look ------------------------------------------------------------ */

static bool
is_as_before(const qm_vm_status *a, const qm_vm_status *b)
{
    return a->down == NULL && b->down == NULL && a->known == b->known &&
           a->wanted == b->wanted && g_strcmp0(a->doing, b->doing) == 0 &&
           g_strcmp0(a->storage, b->storage) == 0;
}

/* Returns those that have changed, as far as they were seen. */
static GPtrArray *
compare(watch *w, const qm_snapshot *scene)
{
    GPtrArray *changed = g_ptr_array_new();

    for (guint i = 0; i < w->entries->len; i++) {
        entry *e = w->entries->pdata[i];
        qm_vm_status now;
        bool same;

        if (!e->seen)
            continue;
        qm__vm_status_read(scene, e->look, cli_deadline(w->o), &now);
        same = is_as_before(&now, &e->standing) && !e->fresh;
        qm__vm_status_clear(&e->standing);
        e->standing = now;
        if (!same && has_changed(e))
            g_ptr_array_add(changed, e);
    }
    return changed;
}

static bool
look_at_cluster(watch *w, GError **error)
{
    g_autoptr(GPtrArray) changed = NULL;
    g_autofree char *nodes = NULL;
    qm_snapshot scene;
    bool other;

    if (w->configured && !find_vms(w, error))
        return false;
    read_vaults(w, &w->hasty, BATCH);
    if (!qm__snapshot_read(&w->o->op, &scene, error))
        return false;
    changed = compare(w, &scene);
    nodes = cli_status_nodes(&scene);
    qm__snapshot_clear(&scene);
    other = g_strcmp0(nodes, w->nodes) != 0;
    if (other) {
        g_free(w->nodes);
        w->nodes = g_steal_pointer(&nodes);
    }
    print(w, changed, other, w->failing);
    w->failing = false;
    return true;
}

static void
look(watch *w)
{
    g_autoptr(GError) why = NULL;

    w->due = false;
    if (!look_at_cluster(w, &why)) {
        print_error(w, why);
        look_soon(w, AGAIN);
    } else if (any_due(w)) {
        look_soon(w, SETTLE);
    }
}

static void
look_at_gates(watch *w)
{
    g_autoptr(GPtrArray) changed = g_ptr_array_new();

    w->gates_at = qm__deadline_in(GATES_EVERY);
    for (guint i = 0; i < w->entries->len; i++) {
        entry *e = w->entries->pdata[i];

        if (!e->seen || e->look->error != NULL ||
            qm__vm_report_poll_gates(e->look))
            continue;
        if (has_changed(e))
            g_ptr_array_add(changed, e);
    }
    print(w, changed, false, false);
}

/* --- hearing ------------------------------------------------------------- */

static void
hear_cluster(watch *w)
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
        look_soon(w, settle(w));
    qm__cib_news_clear(&news);
}

/* Has this side of its move come to another phase? */
static bool
goes_on(watch *w, const qm_job *job)
{
    g_autofree char *side = g_strdup_printf("%s %d", job->resource, job->side);
    gpointer now = GINT_TO_POINTER((int) job->phase + 1);

    if (g_hash_table_lookup(w->phases, side) == now)
        return false;
    g_hash_table_insert(w->phases, g_steal_pointer(&side), now);
    return true;
}

static void
hear_moves(watch *w)
{
    qm_message m;

    if (w->peer == NULL && qm__passed(w->peer_at)) {
        (void) qm__peer_open(false, qm__deadline_in(QM_S), &w->peer, NULL);
        w->peer_at = qm__deadline_in(AGAIN);
    }
    while (w->peer != NULL && qm__peer_next(w->peer, &m))
        if (m.kind == QM_MESSAGE_CHANGED ||
            (m.kind == QM_MESSAGE_PROGRESS && goes_on(w, &m.job)))
            read_soon(w, m.job.resource);
    if (w->peer != NULL && qm__peer_lost(w->peer))
        g_clear_pointer(&w->peer, qm__peer_close);
}

/* --- all of it ----------------------------------------------------------- */

static int64_t
next(const watch *w)
{
    int64_t at = MIN(w->gates_at, w->away_at);

    if (w->peer == NULL)
        at = MIN(at, w->peer_at);
    return w->due ? MIN(at, w->look_at) : at;
}

static void
follow(watch *w)
{
    int fds[2];

    do {
        hear_cluster(w);
        hear_moves(w);
        if (w->due && qm__passed(w->look_at))
            look(w);
        if (qm__passed(w->gates_at))
            look_at_gates(w);
        if (qm__passed(w->away_at))
            retry_errors(w);
        fds[0] = w->news;
        fds[1] = w->peer != NULL ? qm__peer_fd(w->peer) : -1;
    } while (cli_watch_wait(fds, G_N_ELEMENTS(fds), next(w)));
}

/* What happens from now on is heard; then all are read. */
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
    hear_moves(w);
    (void) cli_watch_wait(&w->news, 1, cli_deadline(w->o));
    qm__cib_news_take(&ignored);
    qm__cib_news_clear(&ignored);
    if (!qm__status_select(&w->o->op, w->o->vault, w->o->args, looks, &why)) {
        if (!w->all) {
            g_propagate_error(error, g_steal_pointer(&why));
            return false;
        }
        print_error(w, why);
        w->configured = true;
        look_soon(w, AGAIN);
        return true;
    }
    while (looks->len > 0) {
        qm_vm_report *look = g_ptr_array_steal_index(looks, 0);

        g_ptr_array_add(w->entries, entry_new(look));
        if (look->target->resource != NULL)
            continue;
        g_set_error(error, QM_USAGE_ERROR, 0,
                    "status: --watch takes VMs of the cluster, not \"%s\"",
                    look->target->vault);
        return false;
    }
    read_vaults(w, w->o, G_MAXUINT);
    look(w);
    (void) cli_thrift_next(&w->thrift); /* from now on it counts */
    return true;
}

bool
cli_status_watch(const cli_options *o, GError **error)
{
    watch w = {.o = o, .hasty = *o, .all = o->args[0] == NULL};
    bool ok;

    w.hasty.op.timeout = MIN(o->op.timeout, READ_S);
    w.entries = g_ptr_array_new_with_free_func(entry_free);
    w.removed = g_ptr_array_new_with_free_func(g_free);
    w.phases = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
    w.gates_at = qm__deadline_in(GATES_EVERY);
    w.away_at = qm__deadline_in(AWAY_EVERY);
    ok = begin(&w, error);
    if (ok)
        follow(&w);
    g_clear_pointer(&w.peer, qm__peer_close);
    g_ptr_array_unref(w.entries);
    g_ptr_array_unref(w.removed);
    g_hash_table_unref(w.phases);
    g_free(w.nodes);
    return ok;
}
