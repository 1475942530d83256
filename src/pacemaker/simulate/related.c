/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * This only selects what to ask the scheduler: which migrations can be
 * simulated together, and which constraints to leave out in search of a cause.
 */
#include "config.h"
#include <string.h>
#include "pacemaker/edit/elements.h"
#include "related.h"

typedef struct member {
    struct member *leader; /* of its connected set; NULL: itself */
    struct member *first;  /* of its group; itself if it is in none */
    bool clone;
} member;

struct qm_related {
    GHashTable *primitives; /* id -> member */
    GHashTable *names;      /* any id in a constraint -> GPtrArray of member */
};

static member *
leader_of(member *m)
{
    while (m->leader != NULL)
        m = m->leader;
    return m;
}

static void
join(member *a, member *b)
{
    if (!a->clone && !b->clone && leader_of(a) != leader_of(b))
        leader_of(b)->leader = leader_of(a);
}

/* @name may be NULL.  Returns the first member of that name. */
static member *
add_name(qm_related *r, const char *name, member *m)
{
    GPtrArray *members;

    if (name == NULL)
        return m;
    members = g_hash_table_lookup(r->names, name);
    if (members == NULL) {
        members = g_ptr_array_new();
        g_hash_table_insert(r->names, g_strdup(name), members);
    }
    g_ptr_array_add(members, m);
    return members->pdata[0];
}

static void
read_primitive(qm_related *r, const qm_cib_rsc *n)
{
    member *m;

    if (g_hash_table_contains(r->primitives, n->id))
        return;
    m = g_new0(member, 1);
    g_hash_table_insert(r->primitives, g_strdup(n->id), m);
    m->first = add_name(r, n->id, m);
    if (n->template != NULL)
        (void) add_name(r, n->template->id, m);
    for (const qm_cib_rsc *up = n->parent; up != NULL; up = up->parent) {
        member *first = add_name(r, up->id, m);

        if (up->kind == QM_RSC_GROUP)
            m->first = first;
        else
            m->clone = true;
    }
    join(m->first, m);
}

/* Appends the members that @name stands for. */
static void
expand(const qm_related *r, const char *name, GPtrArray *out)
{
    GPtrArray *members =
        name != NULL ? g_hash_table_lookup(r->names, name) : NULL;

    if (members != NULL)
        g_ptr_array_extend(out, members, NULL, NULL);
}

static GPtrArray *
members_of(const qm_related *r, const qm_cib_constraint *c)
{
    const char *const names[] = {c->rsc, c->with_rsc, c->first, c->then};
    GPtrArray *members = g_ptr_array_new();

    for (size_t i = 0; i < G_N_ELEMENTS(names); i++)
        expand(r, names[i], members);
    QM_EACH (ref, c->refs)
        expand(r, ref->id, members);
    return members;
}

static void
read_tag(qm_related *r, const qm_cib_constraint *tag)
{
    g_autoptr(GPtrArray) members = members_of(r, tag);

    QM_EACH_IN (member, m, members)
        (void) add_name(r, tag->id, m);
}

bool
qm__order_is_optional(const qm_cib_constraint *constraint)
{
    return constraint->type == QM_ORDER &&
           (qm__same(constraint->kind, "Optional") ||
            qm__same(constraint->kind, "Serialize"));
}

static void
read_constraint(qm_related *r, const qm_cib_constraint *constraint)
{
    g_autoptr(GPtrArray) members = members_of(r, constraint);
    member *first = NULL;

    QM_EACH_IN (member, m, members) {
        if (first == NULL || first->clone)
            first = m;
        join(first, m);
    }
}

qm_related *
qm__related_read(const qm_cib *cib)
{
    qm_related *r = g_new0(qm_related, 1);

    r->primitives =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);
    r->names = g_hash_table_new_full(g_str_hash, g_str_equal, g_free,
                                     (GDestroyNotify) g_ptr_array_unref);
    QM_EACH (n, cib->primitives)
        read_primitive(r, n);
    QM_EACH (tag, cib->tags)
        read_tag(r, tag);
    QM_EACH (c, cib->constraints)
        if (c->type == QM_COLOCATION ||
            (c->type == QM_ORDER && !qm__order_is_optional(c)))
            read_constraint(r, c);
    return r;
}

void
qm__related_free(qm_related *r)
{
    if (r == NULL)
        return;
    g_hash_table_unref(r->names);
    g_hash_table_unref(r->primitives);
    g_free(r);
}

/* @id may be that of a clone instance. */
static member *
find(const qm_related *r, const char *id)
{
    g_autofree char *base = g_strndup(id, strcspn(id, ":"));

    return g_hash_table_lookup(r->primitives, base);
}

bool
qm__related(const qm_related *r, const char *a, const char *b)
{
    member *x = find(r, a), *y = find(r, b);

    return x != NULL && y != NULL && leader_of(x) == leader_of(y);
}

bool
qm__related_refers(const qm_related *r, const qm_cib_constraint *constraint,
                   const char *primitive, bool *ret_clone)
{
    g_autoptr(GPtrArray) members = members_of(r, constraint);
    const member *wanted = find(r, primitive);
    bool found = false;

    *ret_clone = false;
    QM_EACH_IN (const member, m, members) {
        found = found || (wanted != NULL && m->first == wanted->first);
        *ret_clone = *ret_clone || m->clone;
    }
    return found;
}

bool
qm__location_applies(const qm_cib *cib, const qm_cib_constraint *location,
                     const char *primitive)
{
    const qm_cib_rsc *top = qm__cib_primitive(cib, primitive);
    const char *pattern = location->rsc_pattern;
    g_autoptr(qm_related) r = NULL;
    bool clone;

    if (pattern == NULL) {
        r = qm__related_read(cib);
        return qm__related_refers(r, location, primitive, &clone);
    }
    while (top != NULL && top->parent != NULL)
        top = top->parent;
    return top != NULL &&
           g_regex_match_simple(pattern + (*pattern == '!'), top->id, 0, 0) !=
               (*pattern == '!');
}

bool
qm__is_discovered_on(const qm_cib *cib, const char *primitive, const char *node)
{
    bool restricted = false, listed = false;

    QM_EACH (c, cib->constraints) {
        bool here = c->node != NULL && g_ascii_strcasecmp(c->node, node) == 0;

        if (c->resource_discovery == NULL ||
            !qm__location_applies(cib, c, primitive))
            continue;
        if (here && qm__same(c->resource_discovery, "never"))
            return false;
        if (qm__same(c->resource_discovery, "exclusive")) {
            restricted = true;
            listed |= here || c->node == NULL;
        }
    }
    return !restricted || listed;
}
