/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Which resources go with which storage, and what has to happen before they can
 * go on.  Constraints may name a resource, its group or its clone, in pairs or
 * in sets: crmsh and pcs write both.
 */
#include "config.h"
#include <string.h>
#include "carrier.h"
#include "cib-read.h"

/* @id and the groups and clones that it is in. */
static GStrv
names_of(xmlNode *cib, const char *id)
{
    g_autoptr(GStrvBuilder) names = g_strv_builder_new();
    const xmlNode *n = qm__walk_find(cib, "primitive", id);

    g_strv_builder_add(names, id);
    for (n = n != NULL ? n->parent : NULL; n != NULL; n = n->parent) {
        g_autofree char *name = NULL;

        if (!qm__walk_is(n, "group") && !qm__walk_is(n, "clone") &&
            !qm__walk_is(n, "master"))
            break;
        name = qm__walk_get(n, "id");
        if (name != NULL)
            g_strv_builder_add(names, name);
    }
    return g_strv_builder_end(names);
}

static bool
is_one_of(const xmlNode *n, const char *attribute, GStrv names)
{
    g_autofree char *value = qm__walk_get(n, attribute);

    return value != NULL && g_strv_contains((const char *const *) names, value);
}

/* The first of @names in one of the constraint's sets; NULL: none. */
static xmlNode *
in_sets(xmlNode *constraint, GStrv names)
{
    xmlNode *n = NULL;

    while ((n = qm__cib_next(constraint, n, "resource_ref")) != NULL)
        if (is_one_of(n, "id", names))
            return n;
    return NULL;
}

/* --- ties ---------------------------------------------------------------- */

/* "-INFINITY" keeps apart. */
static bool
is_apart(const xmlNode *colocation)
{
    g_autofree char *score = qm__walk_get(colocation, "score");

    return score != NULL && score[0] == '-';
}

static bool
is_with(xmlNode *colocation, GStrv vm, GStrv carrier)
{
    return !is_apart(colocation) &&
           ((is_one_of(colocation, "rsc", vm) &&
             is_one_of(colocation, "with-rsc", carrier)) ||
            (is_one_of(colocation, "rsc", carrier) &&
             is_one_of(colocation, "with-rsc", vm)) ||
            (in_sets(colocation, vm) != NULL &&
             in_sets(colocation, carrier) != NULL));
}

/* An optional one counts only when both happen to start. */
static bool
is_binding(const xmlNode *order)
{
    g_autofree char *kind = qm__walk_get(order, "kind");
    g_autofree char *score =
        qm__walk_get(order, "score"); /* before Pacemaker 2 */

    return kind != NULL ? g_ascii_strcasecmp(kind, "Optional") != 0
                        : g_strcmp0(score, "0") != 0;
}

static bool
is_after(xmlNode *order, GStrv vm, GStrv carrier)
{
    return is_binding(order) &&
           ((is_one_of(order, "first", carrier) &&
             is_one_of(order, "then", vm)) ||
            (in_sets(order, vm) != NULL && in_sets(order, carrier) != NULL));
}

static bool
share_group(xmlNode *cib, const char *a, const char *b)
{
    const xmlNode *x = qm__walk_find(cib, "primitive", a);
    const xmlNode *y = qm__walk_find(cib, "primitive", b);

    return x != NULL && y != NULL && x->parent == y->parent &&
           qm__walk_is(x->parent, "group");
}

void
qm__carrier_ties(xmlNode *cib, const qm_carrier *carrier, const char *resource,
                 bool *ret_with, bool *ret_after)
{
    g_auto(GStrv) vm = names_of(cib, resource);
    g_auto(GStrv) other = names_of(cib, carrier->own);
    xmlNode *n = NULL;

    *ret_with = *ret_after = share_group(cib, resource, carrier->own);
    while (!*ret_with && (n = qm__cib_next(cib, n, "rsc_colocation")) != NULL)
        *ret_with = is_with(n, vm, other);
    n = NULL;
    while (!*ret_after && (n = qm__cib_next(cib, n, "rsc_order")) != NULL)
        *ret_after = is_after(n, vm, other);
}

/* Of the same group: constraints name it once. */
static bool
is_named_before(const GPtrArray *carriers, guint i)
{
    const qm_carrier *c = carriers->pdata[i];

    for (guint k = 0; k < i; k++)
        if (strcmp(((const qm_carrier *) carriers->pdata[k])->id, c->id) == 0)
            return true;
    return false;
}

GPtrArray *
qm__carriers_of(xmlNode *cib, const char *resource)
{
    GPtrArray *list = qm__carriers(cib);

    for (guint i = list->len; i-- > 0;) {
        const qm_carrier *c = list->pdata[i];
        bool with = false, after;

        if (!c->everywhere)
            qm__carrier_ties(cib, c, resource, &with, &after);
        if (!with)
            g_ptr_array_remove_index(list, i);
    }
    for (guint i = list->len; i-- > 0;)
        if (is_named_before(list, i))
            g_ptr_array_remove_index(list, i);
    return list;
}

/* --- what moves before --------------------------------------------------- */

static void
free_step(gpointer p)
{
    g_free(((qm_carrier_step *) p)->id);
    g_free(p);
}

/* How long its last action of this name took, on whatever node, µs. */
static int64_t
took(xmlNode *cib, const char *id, const char *action)
{
    xmlNode *state = NULL;

    while ((state = qm__cib_next(cib, state, "node_state")) != NULL) {
        xmlNode *history = qm__walk_find(state, "lrm_resource", id);
        xmlNode *op = NULL;

        while (history != NULL &&
               (op = qm__cib_next(history, op, "lrm_rsc_op")) != NULL) {
            g_autofree char *ms = qm__walk_get(op, "exec-time");

            if (ms != NULL && qm__walk_has(op, "operation", action) &&
                qm__walk_has(op, "rc-code", "0"))
                return g_ascii_strtoll(ms, NULL, 10) * 1000;
        }
    }
    return 0;
}

/* The clone that it is in, or NULL. */
static const xmlNode *
clone_of(const xmlNode *primitive)
{
    const xmlNode *n = primitive->parent;

    while (n != NULL && !qm__walk_is(n, "clone") && !qm__walk_is(n, "master"))
        n = n->parent;
    return n;
}

/* Not what runs everywhere: that stays where it is. */
static bool
add_step(xmlNode *cib, const xmlNode *primitive, const char *id,
         GPtrArray *steps)
{
    const xmlNode *clone = clone_of(primitive);
    qm_carrier_step *step;

    if (clone != NULL && qm__promoted_max(cib, clone) == 0)
        return false;
    for (guint i = 0; i < steps->len; i++)
        if (strcmp(((qm_carrier_step *) steps->pdata[i])->id, id) == 0)
            return false;
    step = g_new0(qm_carrier_step, 1);
    step->id = g_strdup(id);
    step->us = took(cib, id, clone != NULL ? "demote" : "stop") +
               took(cib, id, clone != NULL ? "promote" : "start");
    g_ptr_array_add(steps, step);
    return true;
}

static void add_all(xmlNode *cib, const char *id, GPtrArray *steps);

/* What @order lets go before one of @names. */
static void
add_earlier(xmlNode *cib, xmlNode *order, GStrv names, GPtrArray *steps)
{
    g_autofree char *first =
        is_one_of(order, "then", names) ? qm__walk_get(order, "first") : NULL;
    const xmlNode *self = in_sets(order, names);
    xmlNode *n = NULL;

    if (first != NULL)
        add_all(cib, first, steps);
    while (self != NULL &&
           (n = qm__cib_next(order, n, "resource_ref")) != self) {
        g_autofree char *id = qm__walk_get(n, "id");

        if (id != NULL)
            add_all(cib, id, steps);
    }
}

/* A resource, after all that it needs. */
static void
add_one(xmlNode *cib, const xmlNode *primitive, GPtrArray *steps)
{
    g_autofree char *id = qm__walk_get(primitive, "id");
    g_auto(GStrv) names = NULL;
    xmlNode *n = NULL;

    if (id == NULL || !add_step(cib, primitive, id, steps))
        return;
    if (qm__walk_is(primitive->parent, "group"))
        for (const xmlNode *p = primitive->prev; p != NULL; p = p->prev)
            if (qm__walk_is(p, "primitive"))
                add_one(cib, p, steps);
    names = names_of(cib, id);
    while ((n = qm__cib_next(cib, n, "rsc_order")) != NULL)
        if (is_binding(n))
            add_earlier(cib, n, names, steps);
}

/* @id may be a group, or a clone. */
static void
add_all(xmlNode *cib, const char *id, GPtrArray *steps)
{
    static const char *const kinds[] = {"primitive", "group", "clone",
                                        "master"};
    xmlNode *named = NULL, *n;

    for (size_t i = 0; named == NULL && i < G_N_ELEMENTS(kinds); i++)
        named = qm__walk_find(cib, kinds[i], id);
    for (n = named; n != NULL; n = qm__walk_next(named, n))
        if (qm__walk_is(n, "primitive"))
            add_one(cib, n, steps);
}

GPtrArray *
qm__carrier_steps(xmlNode *cib, const GPtrArray *carriers)
{
    GPtrArray *steps = g_ptr_array_new_with_free_func(free_step);

    for (guint i = 0; i < carriers->len; i++)
        add_all(cib, ((const qm_carrier *) carriers->pdata[i])->id, steps);
    return steps;
}
