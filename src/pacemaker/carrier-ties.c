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

/* The first reference to @r in the constraint's sets; NULL: none. */
static const qm_cib_ref *
in_sets(const qm_cib_constraint *c, const qm_cib_rsc *r)
{
    QM_EACH (ref, c->refs)
        if (qm__rsc_within(r, ref->id))
            return ref;
    return NULL;
}

/* --- ties ---------------------------------------------------------------- */

static bool
is_with(const qm_cib_constraint *c, const qm_cib_rsc *vm,
        const qm_cib_rsc *carrier)
{
    return c->type == QM_COLOCATION && qm__cib_score(c->score) >= 0 &&
           ((qm__rsc_within(vm, c->rsc) &&
             qm__rsc_within(carrier, c->with_rsc)) ||
            (qm__rsc_within(carrier, c->rsc) &&
             qm__rsc_within(vm, c->with_rsc)) ||
            (in_sets(c, vm) != NULL && in_sets(c, carrier) != NULL));
}

/* An optional one counts only when both happen to start. */
static bool
is_binding(const qm_cib_constraint *c)
{
    return c->type == QM_ORDER &&
           (c->kind != NULL ? g_ascii_strcasecmp(c->kind, "Optional") != 0
                            : !qm__same(c->score, "0"));
}

static bool
is_after(const qm_cib_constraint *c, const qm_cib_rsc *vm,
         const qm_cib_rsc *carrier)
{
    return is_binding(c) &&
           ((qm__rsc_within(carrier, c->first) &&
             qm__rsc_within(vm, c->then)) ||
            (in_sets(c, vm) != NULL && in_sets(c, carrier) != NULL));
}

void
qm__carrier_ties(const qm_cib *cib, const qm_carrier *carrier,
                 const char *resource, bool *ret_with, bool *ret_after)
{
    const qm_cib_rsc *vm = qm__cib_primitive(cib, resource);
    const qm_cib_rsc *other = qm__cib_primitive(cib, carrier->own);
    const qm_cib_rsc planned = {.id = resource}, gone = {.id = carrier->own};

    vm = vm != NULL ? vm : &planned;
    other = other != NULL ? other : &gone;
    *ret_with = *ret_after = vm->group != NULL && vm->parent == other->parent;
    QM_EACH (c, cib->constraints) {
        *ret_with |= is_with(c, vm, other);
        *ret_after |= is_after(c, vm, other);
    }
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
qm__carriers_of(const qm_cib *cib, const char *resource)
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
took(const qm_cib *cib, const char *id, const char *action)
{
    QM_EACH (state, cib->states)
        QM_EACH (a, state->history)
            if (qm__same(a->resource, id) && qm__same(a->operation, action) &&
                a->rc == 0 && a->duration_ms >= 0)
                return a->duration_ms * 1000;
    return 0;
}

/* Not what runs everywhere: that stays where it is. */
static bool
add_step(const qm_cib *cib, const qm_cib_rsc *primitive, const char *id,
         GPtrArray *steps)
{
    const qm_cib_rsc *clone = primitive->clone;
    qm_carrier_step *step;

    if (clone != NULL && qm__promoted_max(clone) == 0)
        return false;
    QM_EACH_IN (qm_carrier_step, known, steps)
        if (strcmp(known->id, id) == 0)
            return false;
    step = g_new0(qm_carrier_step, 1);
    step->id = g_strdup(id);
    step->us = took(cib, id, clone != NULL ? "demote" : "stop") +
               took(cib, id, clone != NULL ? "promote" : "start");
    g_ptr_array_add(steps, step);
    return true;
}

static void add_all(const qm_cib *cib, const char *id, GPtrArray *steps);

/* What @order lets go before @r. */
static void
add_earlier(const qm_cib *cib, const qm_cib_constraint *order,
            const qm_cib_rsc *r, GPtrArray *steps)
{
    const qm_cib_ref *self = in_sets(order, r);

    if (qm__rsc_within(r, order->then))
        add_all(cib, order->first, steps);
    for (const qm_cib_ref *ref = order->refs; self != NULL && ref != self;
         ref = ref->next)
        add_all(cib, ref->id, steps);
}

/* A resource, after all that it needs. */
static void
add_one(const qm_cib *cib, const qm_cib_rsc *primitive, GPtrArray *steps)
{
    if (!add_step(cib, primitive, primitive->id, steps))
        return;
    for (const qm_cib_rsc *r = primitive->earlier; r != NULL; r = r->earlier)
        add_one(cib, r, steps);
    QM_EACH (c, cib->constraints)
        if (is_binding(c))
            add_earlier(cib, c, primitive, steps);
}

/* @id may be a group, or a clone. */
static void
add_all(const qm_cib *cib, const char *id, GPtrArray *steps)
{
    QM_EACH (r, cib->primitives)
        if (qm__rsc_within(r, id))
            add_one(cib, r, steps);
}

GPtrArray *
qm__carrier_steps(const qm_cib *cib, const GPtrArray *carriers)
{
    GPtrArray *steps = g_ptr_array_new_with_free_func(free_step);

    QM_EACH_IN (const qm_carrier, carrier, carriers)
        add_all(cib, carrier->id, steps);
    return steps;
}
