/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Runs crm_simulate and reads its result.  libpacemaker's pcmk_simulate() is no
 * alternative: distributions do not ship its header, its arguments differ
 * between 2.1 and 3.0, and a call cannot be ended at a deadline.
 */
#include "config.h"
#include <string.h>
#include "base/fail.h"
#include "pacemaker/internal.h"
#include "loop.h"
#include "schedule.h"
#include "base/xml-walk.h"

#define RUN_TIMEOUT (60 * QM_S)

/* --- resources ----------------------------------------------------------- */

static void
free_primitive(gpointer data)
{
    qm_primitive *p = data;

    g_free(p->id);
    g_free(p->agent);
    g_ptr_array_unref(p->running);
    g_ptr_array_unref(p->nodes);
    g_free(p);
}

static qm_primitive *
add_primitive(qm_schedule *t, const qm_status_rsc *n)
{
    qm_primitive *p = g_new0(qm_primitive, 1);
    const char *role = n->target_role;

    p->id = g_strdup(n->id);
    p->agent = g_strdup(n->agent);
    p->ours = n->vm;
    p->vm = p->ours || g_str_has_suffix(p->agent, ":VirtualDomain") ||
            g_str_has_suffix(p->agent, ":Xen");
    p->clone = n->cloned;
    p->fence = n->fence;
    p->managed = n->managed;
    p->wanted = !n->orphaned &&
                (role == NULL || g_ascii_strcasecmp(role, "Stopped") != 0);
    p->running = g_ptr_array_new_with_free_func(g_free);
    p->nodes = g_ptr_array_new_with_free_func(g_free);
    g_ptr_array_add(t->primitives, p);
    g_hash_table_insert(t->by_id, p->id, p);
    return p;
}

static void
read_primitive(qm_schedule *t, const qm_status_rsc *n)
{
    qm_primitive *p = g_hash_table_lookup(t->by_id, n->id);

    if (p == NULL)
        p = add_primitive(t, n);
    QM_EACH (at, n->nodes) {
        g_ptr_array_add(p->running, g_strdup(at->name));
        g_ptr_array_add(p->nodes, g_strdup(at->name));
    }
}

/* Actions name an instance of an anonymous clone with its number: "ping:0". */
static qm_primitive *
find_primitive(const qm_schedule *t, const char *id)
{
    qm_primitive *p = g_hash_table_lookup(t->by_id, id);
    g_autofree char *base = g_strndup(id, strcspn(id, ":"));

    return p != NULL ? p : g_hash_table_lookup(t->by_id, base);
}

/* --- actions ------------------------------------------------------------- */

static char *
summarize(const xmlNode *action, const qm_effect *e)
{
    g_autofree char *what = qm__walk_get(action, "action");
    GString *text = g_string_new(what != NULL ? what : "?");

    text->str[0] = g_ascii_toupper(text->str[0]);
    g_string_append_printf(text, " %s ( %s%s%s )", e->resource,
                           e->node != NULL ? e->node : "",
                           e->node != NULL && e->to != NULL ? " -> " : "",
                           e->to != NULL ? e->to : "");
    if (e->reason != NULL)
        g_string_append_printf(text, " due to %s", e->reason);
    if (qm__walk_has(action, "blocked", "true"))
        g_string_append(text, e->reason != NULL ? " (blocked)" : " blocked");
    return g_string_free(text, FALSE);
}

/* An action that a later Pacemaker may add counts as an interruption. */
static qm_effect_kind
kind_of(const xmlNode *action, bool moves)
{
    static const struct {
        const char *action;
        qm_effect_kind kind;
    } kinds[] = {
        {"start", QM_EFFECT_START},     {"stop", QM_EFFECT_STOP},
        {"migrate", QM_EFFECT_MIGRATE}, {"promote", QM_EFFECT_PROMOTE},
        {"demote", QM_EFFECT_DEMOTE},   {"re-promote", QM_EFFECT_DEMOTE},
        {"reload", QM_EFFECT_OTHER},
    };

    if (qm__walk_has(action, "blocked", "true"))
        return QM_EFFECT_OTHER;
    for (size_t i = 0; i < G_N_ELEMENTS(kinds); i++)
        if (qm__walk_has(action, "action", kinds[i].action))
            return kinds[i].kind;
    return moves ? QM_EFFECT_MOVE : QM_EFFECT_RESTART;
}

static bool
ends_promoted(const xmlNode *action)
{
    g_autofree char *role = qm__walk_get(action, "next-role");

    if (role == NULL)
        role = qm__walk_get(action, "role");
    return g_strcmp0(role, "Promoted") == 0 || g_strcmp0(role, "Master") == 0;
}

static void
relocate(qm_primitive *p, const qm_effect *e)
{
    guint i;

    if ((e->kind == QM_EFFECT_STOP || e->to != NULL) && e->node != NULL &&
        g_ptr_array_find_with_equal_func(p->nodes, e->node, g_str_equal, &i))
        g_ptr_array_remove_index(p->nodes, i);
    if (e->to == NULL)
        return;
    if (!p->clone)
        g_ptr_array_set_size(p->nodes, 0); /* a migration shows both nodes */
    g_ptr_array_add(p->nodes, g_strdup(e->to));
}

static qm_effect *
read_action(const qm_schedule *t, const xmlNode *action, const char *id)
{
    qm_primitive *p = find_primitive(t, id);
    qm_effect *e = qm__effect_new(QM_EFFECT_OTHER, p != NULL ? p->id : id);

    e->node = qm__walk_get(action, "source");
    e->to = qm__walk_get(action, "dest");
    if (e->node == NULL)
        e->node = qm__walk_get(action, "node");
    if (g_strcmp0(e->node, e->to) == 0)
        g_clear_pointer(&e->to, g_free);
    e->reason = qm__walk_get(action, "reason");
    e->summary = summarize(action, e);
    e->kind = kind_of(action, e->to != NULL);
    e->promoted = e->kind != QM_EFFECT_STOP && ends_promoted(action);
    if (e->kind == QM_EFFECT_START && e->to == NULL)
        e->to = g_steal_pointer(&e->node);
    if (p == NULL)
        return e;
    e->vm = p->vm;
    e->clone = p->clone;
    e->fence = p->fence;
    if (e->kind != QM_EFFECT_OTHER)
        relocate(p, e);
    return e;
}

/* "Fence (reboot) n3 'peer is no longer part of the cluster'" */
static qm_effect *
read_node_action(const xmlNode *action)
{
    qm_effect *e = qm__effect_new(QM_EFFECT_OTHER, NULL);
    g_autofree char *task = qm__walk_get(action, "task");

    e->node = qm__walk_get(action, "node");
    e->reason = qm__walk_get(action, "reason");
    e->summary = g_strdup_printf("%s %s '%s'", task != NULL ? task : "?",
                                 e->node != NULL ? e->node : "?",
                                 e->reason != NULL ? e->reason : "");
    return e;
}

static void
read_actions(qm_schedule *t, const xmlNode *actions, char *cib)
{
    for (const xmlNode *n = actions != NULL ? actions->children : NULL;
         n != NULL; n = n->next) {
        g_autofree char *id =
            qm__walk_is(n, "rsc_action") ? qm__walk_get(n, "resource") : NULL;
        qm_effect *e = id != NULL                      ? read_action(t, n, id)
                       : qm__walk_is(n, "node_action") ? read_node_action(n)
                                                       : NULL;

        if (e == NULL)
            continue;
        e->input = cib != NULL ? g_ref_string_acquire(cib) : NULL;
        g_ptr_array_add(t->effects, e);
    }
}

/* --- a run --------------------------------------------------------------- */

bool
qm__schedule_parse(const char *xml, char *cib, qm_schedule **ret,
                   GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *root, *status;
    qm_schedule *t;

    if (!qm__walk_parse(xml, "the output of crm_simulate", &doc, error))
        return false;
    root = xmlDocGetRootElement(doc);
    status = qm__walk_child(root, "cluster_status");
    if (status == NULL)
        return qm__fail(error, QM_ERROR_CORRUPT,
                        "the output of crm_simulate has no cluster status");
    t = g_atomic_rc_box_new0(qm_schedule);
    t->status = qm__status_of_element(status);
    t->primitives = g_ptr_array_new_with_free_func(free_primitive);
    t->by_id = g_hash_table_new(g_str_hash, g_str_equal);
    t->effects = qm__effects_new();
    QM_EACH (n, t->status->resources)
        read_primitive(t, n);
    read_actions(t, qm__walk_child(root, "actions"), cib);
    *ret = t;
    return true;
}

/* crm_simulate needs a working copy of its input.  By default that is a file in
 * the CIB's directory, which would stay there if it is killed.  Its standard
 * input is a file in memory. */
bool
qm__schedule_compute(char *cib, qm_schedule **ret, GError **error)
{
    static const char *const argv[] = {"crm_simulate",
                                       "--run",
                                       "--output-as=xml",
                                       "--xml-file=/dev/stdin",
                                       "--save-output=/dev/stdin",
                                       "--save-graph=/dev/stderr",
                                       NULL};
    g_autofree char *out = NULL, *err = NULL;
    int code;

    if (!qm__tool_simulate(argv, cib, qm__deadline_in(RUN_TIMEOUT), &code, &out,
                           &err, error))
        return false;
    if (code != 0)
        return qm__spawn_failed(argv[0], "run Pacemaker's scheduler", code, err,
                                error);
    if (!qm__schedule_parse(out, cib, ret, error))
        return false;
    (*ret)->loop = qm__graph_find_loop(err);
    return true;
}

static void
clear_schedule(gpointer data)
{
    qm_schedule *t = data;

    g_ptr_array_unref(t->effects);
    g_hash_table_unref(t->by_id);
    g_ptr_array_unref(t->primitives);
    qm__status_free(t->status);
    g_free(t->loop);
}

void
qm__schedule_unref(qm_schedule *t)
{
    if (t != NULL)
        g_atomic_rc_box_release_full(t, clear_schedule);
}
