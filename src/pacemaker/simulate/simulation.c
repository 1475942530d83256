/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The scheduler does not always reach its final placement in one transition,
 * and with some configurations never.  So it is run again until it is idle, a
 * few times at most.
 */
#include "config.h"
#include <string.h>
#include "base/refuse.h"
#include "pacemaker/edit/elements.h"
#include "pacemaker/migration-history.h"
#include "simulation.h"

#define TRANSITIONS_MAX 5

struct qm_simulation {
    qm_draft *draft;
    qm_schedule *last;
    char *input;          /* GRefString: the CIB right after the last change */
    GPtrArray *effects;   /* since the pending transition */
    GPtrArray *pending;   /* the effects of that transition */
    GPtrArray *restless;  /* those that recur without any change */
    unsigned constraints; /* added so far, for their ids */
};

/* --- trimming ------------------------------------------------------------ */

static bool
is_failure(const xmlNode *op)
{
    g_autofree char *id = qm__walk_get(op, "id");

    return id != NULL && g_str_has_suffix(id, QM_FAILURE_SUFFIX);
}

/* Operations without parameters of their own matter only after a failure. */
static bool
is_irrelevant(const xmlNode *n, GHashTable *failed)
{
    const xmlNode *owner = n->parent;
    g_autofree char *id = NULL;

    if (qm__walk_is(n, "op") && xmlFirstElementChild((xmlNode *) n) == NULL &&
        qm__walk_is(owner->parent, "primitive"))
        owner = owner->parent;
    else if (!qm__walk_is(n, "lrm_rsc_op") || qm__walk_has(n, "interval", "0"))
        return xmlIsBlankNode(n);
    id = qm__walk_get(owner, "id");
    return id != NULL && strchr(id, ':') == NULL &&
           !g_hash_table_contains(failed, id);
}

/* The scheduler spends most of its time on reading XML. */
static void
trim(xmlNode *cib)
{
    g_autoptr(GHashTable) failed =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
    g_autoptr(GPtrArray) irrelevant = g_ptr_array_new();
    xmlNode *n = NULL;

    while ((n = qm__walk_element(cib, n, "lrm_rsc_op")) != NULL) {
        g_autofree char *id =
            is_failure(n) ? qm__walk_get(n->parent, "id") : NULL;

        if (id != NULL)
            (void) g_hash_table_add(failed, g_strndup(id, strcspn(id, ":")));
    }
    for (n = cib; (n = qm__walk_next(cib, n)) != NULL;)
        if (is_irrelevant(n, failed))
            g_ptr_array_add(irrelevant, n);
    for (guint i = irrelevant->len; i-- > 0;) /* children first */
        qm__walk_drop(irrelevant->pdata[i]);
}

/* --- running ------------------------------------------------------------- */

/* A resource that moves back and forth by itself is not moved by us. */
static bool
is_news(const qm_simulation *s, const qm_effect *e)
{
    const qm_effect *before = qm__effects_last(s->restless, e->resource);

    return e->kind != QM_EFFECT_OTHER &&
           (before == NULL ||
            (e->kind == QM_EFFECT_STOP && before->kind != QM_EFFECT_STOP));
}

static bool
transition(qm_simulation *s, bool first, bool *ret_idle, GError **error)
{
    g_autofree char *text = qm__draft_text(s->draft);
    g_autoptr(GRefString) input = g_ref_string_new(text);
    qm_schedule *t;

    if (!qm__schedule_compute(input, &t, error))
        return false;
    qm__schedule_unref(s->last);
    s->last = t;
    /* One that exists already must not prevent the command that ends it. */
    if (t->loop != NULL && s->pending != NULL)
        return qm__refuse(
            error,
            "the order constraints form a loop that Pacemaker cannot "
            "execute: %s; remove one of them",
            t->loop);
    if (first) {
        g_clear_pointer(&s->input, g_ref_string_release);
        s->input = g_steal_pointer(&input);
    }
    qm__schedule_apply(t, s->draft);
    *ret_idle = true;
    QM_EACH_IN (qm_effect, e, t->effects) {
        if (e->resource == NULL && first)
            *ret_idle = false; /* fencing */
        if (!is_news(s, e))
            continue;
        g_ptr_array_add(s->effects, g_atomic_rc_box_acquire(e));
        *ret_idle = false;
    }
    return true;
}

bool
qm__simulation_step(qm_simulation *s, GError **error)
{
    bool idle;

    return transition(s, true, &idle, error);
}

bool
qm__simulation_run(qm_simulation *s, GError **error)
{
    bool idle = false;

    for (unsigned i = 0; i < TRANSITIONS_MAX && !idle; i++)
        if (!transition(s, i == 0, &idle, error))
            return false;
    return true;
}

static qm_simulation *
prepare(const qm_cib *cib)
{
    qm_simulation *s = g_new0(qm_simulation, 1);

    s->effects = qm__effects_new();
    s->restless = qm__effects_new();
    s->draft = qm__draft_new(cib);
    qm__finished_migrations_drop(cib, s->draft);
    trim(qm__draft_root(s->draft));
    return s;
}

qm_simulation *
qm__simulation_unsettled(const qm_cib *cib)
{
    qm_simulation *s = prepare(cib);

    s->pending = qm__effects_new();
    return s;
}

bool
qm__simulation_new(const qm_cib *cib, qm_simulation **ret, GError **error)
{
    g_autoptr(qm_simulation) s = prepare(cib);

    if (!qm__simulation_run(s, error))
        return false;
    s->pending = g_steal_pointer(&s->effects);
    s->effects = qm__effects_new();
    g_ptr_array_unref(s->restless);
    s->restless = g_ptr_array_ref(s->last->effects);
    *ret = g_steal_pointer(&s);
    return true;
}

qm_simulation *
qm__simulation_copy(const qm_simulation *s)
{
    qm_simulation *copy = g_memdup2(s, sizeof *s);

    copy->draft = qm__draft_copy(s->draft);
    copy->last = g_atomic_rc_box_acquire(s->last);
    copy->input = g_ref_string_acquire(s->input);
    copy->effects = qm__effects_copy(s->effects);
    copy->pending = g_ptr_array_ref(s->pending);
    copy->restless = g_ptr_array_ref(s->restless);
    return copy;
}

void
qm__simulation_free(qm_simulation *s)
{
    if (s == NULL)
        return;
    qm__draft_free(s->draft);
    qm__schedule_unref(s->last);
    g_clear_pointer(&s->input, g_ref_string_release);
    g_clear_pointer(&s->effects, g_ptr_array_unref);
    g_clear_pointer(&s->pending, g_ptr_array_unref);
    g_clear_pointer(&s->restless, g_ptr_array_unref);
    g_free(s);
}

static bool
find_loop(const qm_draft *d, char **ret_loop, GError **error)
{
    g_autofree char *text = qm__draft_text(d);
    g_autoptr(GRefString) input = g_ref_string_new(text);
    g_autoptr(qm_schedule) t = NULL;

    if (!qm__schedule_compute(input, &t, error))
        return false;
    *ret_loop = g_strdup(t->loop);
    return true;
}

bool
qm__simulate_loops(const qm_cib *cib, char **ret_loop, GError **error)
{
    g_autoptr(qm_draft) d = qm__draft_new(cib);

    trim(qm__draft_root(d));
    if (!find_loop(d, ret_loop, error))
        return false;
    QM_EACH_CHILD (state, qm__walk_child(qm__draft_root(d), "status"),
                   "node_state")
        qm__walk_drop(qm__walk_child(state, "lrm"));
    return *ret_loop != NULL || find_loop(d, ret_loop, error);
}

/* --- changes ------------------------------------------------------------- */

void
qm__simulation_move(qm_simulation *s, const char *resource, const char *node)
{
    qm__draft_move(s->draft, QM_SIMULATED_PREFIX, resource, node);
}

void
qm__simulation_release(qm_simulation *s, const GPtrArray *resources)
{
    QM_EACH_IN (const char, id, resources)
        qm__draft_release(s->draft, id);
}

/* A resource id cannot begin with a digit, so the ids differ from a move's. */
void
qm__simulation_score(qm_simulation *s, const char *resource, const char *node,
                     int score)
{
    g_autofree char *id =
        g_strdup_printf(QM_SIMULATED_PREFIX "%u", ++s->constraints);
    g_autofree char *value = g_strdup_printf("%d", score);

    qm__draft_locate(s->draft, id, resource, node, value);
}

void
qm__simulation_set_meta(qm_simulation *s, const char *resource,
                        const char *name, const char *value)
{
    xmlNode *primitive =
        qm__walk_find(qm__draft_root(s->draft), "primitive", resource);

    if (primitive != NULL)
        qm__edit_meta(primitive, name, value);
}

qm_draft *
qm__simulation_edit(qm_simulation *s)
{
    return s->draft;
}

void
qm__simulation_standby(qm_simulation *s, const char *node, bool on)
{
    xmlNode *state =
        qm__edit_child(qm__walk_child(qm__draft_root(s->draft), "status"),
                       "node_state", "uname", node);

    qm__draft_standby(s->draft, node, on);
    QM_EACH_ELEMENT (pair, qm__walk_child(state, "transient_attributes"),
                     "nvpair")
        if (qm__walk_has(pair, "name", "standby"))
            qm__edit_set(pair, "value", on ? "on" : "off", NULL);
}

void
qm__simulation_stopped(qm_simulation *s, const char *resource)
{
    xmlNode *history;

    while ((history = qm__walk_find(qm__draft_root(s->draft), "lrm_resource",
                                    resource)) != NULL)
        qm__walk_drop(history);
}

void
qm__simulation_fail(qm_simulation *s, const char *node, bool quorum)
{
    xmlNode *state =
        qm__edit_child(qm__walk_child(qm__draft_root(s->draft), "status"),
                       "node_state", "uname", node);

    if (state == NULL)
        return;
    qm__edit_set(state, "in_ccm", "false", "crmd", "offline", "join", "down",
                 NULL);
    if (!quorum)
        qm__edit_set(qm__draft_root(s->draft), "have-quorum", "0", NULL);
}

/* --- results ------------------------------------------------------------- */

GPtrArray *
qm__simulation_effects(const qm_simulation *s)
{
    return s->effects;
}

qm_effect *
qm__simulation_add_stay(qm_simulation *s, const char *resource, const char *to)
{
    const qm_primitive *p = qm__simulation_primitive(s, resource);
    qm_effect *e = qm__effect_new(QM_EFFECT_STAY, resource);

    e->node = g_strdup(qm__simulation_node(s, resource));
    e->to = g_strdup(to);
    e->vm = p != NULL && p->vm;
    e->input = g_ref_string_acquire(s->input);
    e->impact = QM_IMPACT_HARMFUL;
    if (p != NULL && !p->managed)
        e->cause = g_strdup("it is unmanaged, or in maintenance");
    g_ptr_array_add(s->effects, e);
    return e;
}

const GPtrArray *
qm__simulation_primitives(const qm_simulation *s)
{
    return s->last->primitives;
}

const qm_primitive *
qm__simulation_primitive(const qm_simulation *s, const char *resource)
{
    return g_hash_table_lookup(s->last->by_id, resource);
}

const char *
qm__simulation_node(const qm_simulation *s, const char *resource)
{
    const qm_primitive *p = qm__simulation_primitive(s, resource);

    return p != NULL && p->nodes->len > 0 ? p->nodes->pdata[0] : NULL;
}

bool
qm__simulation_runs_on(const qm_simulation *s, const char *resource,
                       const char *node)
{
    const qm_primitive *p = qm__simulation_primitive(s, resource);

    return p != NULL && node != NULL && qm__ids_contain(p->nodes, node);
}

const char *
qm__simulation_host(const qm_simulation *s, const char *node)
{
    QM_EACH (n, s->last->status->remotes)
        if (qm__same(n->name, node) && n->container != NULL)
            return qm__simulation_node(s, n->container);
    return node;
}

bool
qm__simulation_was_pending(const qm_simulation *s, const char *resource)
{
    return qm__effects_last(s->pending, resource) != NULL;
}

const qm_status *
qm__simulation_status(const qm_simulation *s)
{
    return s->last->status;
}
