/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "dependencies.h"
#include "pacemaker/simulate/related.h"

typedef struct {
    const char *id, *group; /* @group NULL: none */
    GArray *dependencies;
} reader;

static bool
names_it(const reader *s, const char *name)
{
    return name != NULL && (qm__same(name, s->id) || qm__same(name, s->group));
}

static void
clear_dependency(gpointer data)
{
    g_free(((qm_dependency *) data)->other);
    g_free(((qm_dependency *) data)->source);
}

/* @c NULL: an earlier member of its group; those are found backwards. */
static void
depend(reader *s, qm_relation how, const char *other,
       const qm_cib_constraint *c, const char *role)
{
    qm_dependency d = {how, g_strdup(other), NULL, qm__names_promoted(role),
                       c != NULL ? c->id : NULL};

    if (other == NULL)
        return;
    d.source = c != NULL ? g_strconcat("constraint ", c->id, NULL)
                         : g_strconcat("group ", s->group, NULL);
    g_array_insert_val(s->dependencies, c != NULL ? s->dependencies->len : 0,
                       d);
}

/* A member depends on the earlier ones of its set.  Between sets, orders point
 * backwards and colocations forwards. */
static void
read_sets(reader *s, const qm_cib_constraint *c, qm_relation how)
{
    const qm_cib_ref *own = c->refs;
    bool earlier = true;

    while (own != NULL && !names_it(s, own->id))
        own = own->next;
    if (own == NULL)
        return;
    QM_EACH (n, c->refs) {
        earlier = earlier && n != own;
        if (n->set == own->set ? earlier && n->sequential
                               : earlier == (how == QM_AFTER) && n->require_all)
            depend(s, how, n->id, c, how == QM_AFTER ? n->action : n->role);
    }
}

static void
read_constraint(reader *s, const qm_cib_constraint *c)
{
    int64_t score = qm__cib_score(c->score);
    qm_relation how = score > 0 ? QM_WITH : QM_APART;

    if (c->type == QM_ORDER) {
        if (qm__order_is_optional(c) || qm__same(c->score, "0") ||
            qm__same(c->first_action, "stop") ||
            qm__same(c->then_action, "stop"))
            return;
        if (names_it(s, c->then))
            depend(s, QM_AFTER, c->first, c, c->first_action);
        read_sets(s, c, QM_AFTER);
    } else if (c->type == QM_COLOCATION && ABS(score) == QM_SCORE_INFINITY) {
        if (names_it(s, c->rsc))
            depend(s, how, c->with_rsc, c, c->with_rsc_role);
        read_sets(s, c, how);
    }
}

GArray *
qm__dependencies_read(const qm_cib *cib, const qm_cib_rsc *primitive)
{
    reader s = {primitive->id, primitive->group,
                qm__items_new(sizeof(qm_dependency), clear_dependency)};

    for (const qm_cib_rsc *r = primitive->earlier; r != NULL; r = r->earlier)
        depend(&s, QM_WITH, r->id, NULL, NULL);
    QM_EACH (c, cib->constraints)
        read_constraint(&s, c);
    return s.dependencies;
}
