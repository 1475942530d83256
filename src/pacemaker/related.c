/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * This only selects what to ask the scheduler: which migrations can be
 * simulated together, and which constraints to leave out in search of a cause.
 */
#include "config.h"
#include <string.h>
#include "cib-read.h"
#include "placement-edit.h"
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

/* Takes @name, which may be NULL.  Returns the first member of that name. */
static member *
add_name(qm_related *r, char *name, member *m)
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
    g_free(name);
    return members->pdata[0];
}

static void
read_primitive(qm_related *r, const xmlNode *n)
{
    char *id = qm__walk_get(n, "id");
    member *m;

    if (id == NULL || g_hash_table_contains(r->primitives, id)) {
        g_free(id);
        return;
    }
    m = g_new0(member, 1);
    g_hash_table_insert(r->primitives, id, m);
    m->first = add_name(r, g_strdup(id), m);
    (void) add_name(r, qm__walk_get(n, "template"), m);
    for (const xmlNode *up = n->parent; !qm__walk_is(up, "resources");
         up = up->parent) {
        member *first = add_name(r, qm__walk_get(up, "id"), m);

        if (qm__walk_is(up, "group"))
            m->first = first;
        else
            m->clone = true;
    }
    join(m->first, m);
}

/* Appends the members that @n's @attribute names. */
static void
expand(const qm_related *r, const xmlNode *n, const char *attribute,
       GPtrArray *out)
{
    g_autofree char *name = qm__walk_get(n, attribute);
    GPtrArray *members =
        name != NULL ? g_hash_table_lookup(r->names, name) : NULL;

    if (members != NULL)
        g_ptr_array_extend(out, members, NULL, NULL);
}

static GPtrArray *
members_of(const qm_related *r, xmlNode *element)
{
    static const char *const attributes[] = {"rsc", "with-rsc", "first",
                                             "then"};
    GPtrArray *members = g_ptr_array_new();

    for (size_t i = 0; i < G_N_ELEMENTS(attributes); i++)
        expand(r, element, attributes[i], members);
    for (xmlNode *n = element; n != NULL; n = qm__walk_next(element, n))
        if (qm__walk_is(n, "resource_ref") || qm__walk_is(n, "obj_ref"))
            expand(r, n, "id", members);
    return members;
}

static void
read_tag(qm_related *r, xmlNode *tag)
{
    g_autoptr(GPtrArray) members = members_of(r, tag);

    for (guint i = 0; i < members->len; i++)
        (void) add_name(r, qm__walk_get(tag, "id"), members->pdata[i]);
}

bool
qm__order_is_optional(const xmlNode *constraint)
{
    return qm__walk_is(constraint, "rsc_order") &&
           (qm__walk_has(constraint, "kind", "Optional") ||
            qm__walk_has(constraint, "kind", "Serialize"));
}

static void
read_constraint(qm_related *r, xmlNode *constraint)
{
    g_autoptr(GPtrArray) members = members_of(r, constraint);
    member *first = NULL;

    for (guint i = 0; i < members->len; i++) {
        member *m = members->pdata[i];

        if (first == NULL || first->clone)
            first = m;
        join(first, m);
    }
}

qm_related *
qm__related_read(xmlNode *cib)
{
    qm_related *r = g_new0(qm_related, 1);
    xmlNode *resources = qm__edit_section(cib, "resources");
    xmlNode *tags = qm__edit_section(cib, "tags");
    const xmlNode *constraints = qm__edit_section(cib, "constraints");
    xmlNode *n = NULL;

    r->primitives =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);
    r->names = g_hash_table_new_full(g_str_hash, g_str_equal, g_free,
                                     (GDestroyNotify) g_ptr_array_unref);
    while (resources != NULL &&
           (n = qm__cib_next(resources, n, "primitive")) != NULL)
        read_primitive(r, n);
    while (tags != NULL && (n = qm__cib_next(tags, n, "tag")) != NULL)
        read_tag(r, n);
    for (n = constraints != NULL ? constraints->children : NULL; n != NULL;
         n = n->next)
        if (qm__walk_is(n, "rsc_colocation") ||
            (qm__walk_is(n, "rsc_order") && !qm__order_is_optional(n)))
            read_constraint(r, n);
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
qm__related_refers(const qm_related *r, xmlNode *constraint,
                   const char *primitive, bool *ret_clone)
{
    g_autoptr(GPtrArray) members = members_of(r, constraint);
    const member *wanted = find(r, primitive);
    bool found = false;

    *ret_clone = false;
    for (guint i = 0; i < members->len; i++) {
        const member *m = members->pdata[i];

        found = found || (wanted != NULL && m->first == wanted->first);
        *ret_clone = *ret_clone || m->clone;
    }
    return found;
}
