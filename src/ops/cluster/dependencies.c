/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "dependencies.h"
#include "pacemaker/cib-read.h"

typedef struct {
    const char *id, *group; /* @group NULL: none */
    GArray *dependencies;
} reader;

static bool
names_it(const reader *s, const xmlNode *n, const char *attribute)
{
    g_autofree char *name = qm__walk_get(n, attribute);

    return name != NULL &&
           (g_strcmp0(name, s->id) == 0 || g_strcmp0(name, s->group) == 0);
}

static void
clear_dependency(gpointer data)
{
    g_free(((qm_dependency *) data)->other);
    g_free(((qm_dependency *) data)->source);
}

bool
qm__names_promoted(const xmlNode *n, const char *attribute)
{
    return qm__walk_has(n, attribute, "Promoted") ||
           qm__walk_has(n, attribute, "Master") ||
           qm__walk_has(n, attribute, "promote");
}

/* Takes @other. */
static void
depend(reader *s, qm_relation how, char *other, const xmlNode *source,
       bool promoted)
{
    g_autofree char *id = qm__walk_get(source, "id");
    qm_dependency d = {how, other, NULL, promoted};

    if (other == NULL)
        return;
    d.source = g_strdup_printf(
        "%s %s", qm__walk_is(source, "group") ? "group" : "constraint", id);
    g_array_append_val(s->dependencies, d);
}

/* A member depends on the earlier ones of its set.  Between sets, orders point
 * backwards and colocations forwards. */
static void
read_sets(reader *s, xmlNode *constraint, qm_relation how)
{
    xmlNode *own = NULL, *n = NULL;
    bool earlier = true;

    while ((own = qm__cib_next(constraint, own, "resource_ref")) != NULL &&
           !names_it(s, own, "id"))
        continue;
    while (own != NULL &&
           (n = qm__cib_next(constraint, n, "resource_ref")) != NULL) {
        const xmlNode *set = n->parent;

        earlier = earlier && n != own;
        if (set == own->parent
                ? earlier && !qm__walk_has(set, "sequential", "false")
                : earlier == (how == QM_AFTER) &&
                      !qm__walk_has(set, "require-all", "false"))
            depend(
                s, how, qm__walk_get(n, "id"), constraint,
                qm__names_promoted(set, how == QM_AFTER ? "action" : "role"));
    }
}

static void
read_constraint(reader *s, xmlNode *c)
{
    g_autofree char *text = qm__walk_get(c, "score");
    int64_t score = qm__cib_score(text);

    if (qm__walk_is(c, "rsc_order")) {
        if (qm__walk_has(c, "kind", "Optional") ||
            qm__walk_has(c, "kind", "Serialize") ||
            qm__walk_has(c, "score", "0") ||
            qm__walk_has(c, "first-action", "stop") ||
            qm__walk_has(c, "then-action", "stop"))
            return;
        if (names_it(s, c, "then"))
            depend(s, QM_AFTER, qm__walk_get(c, "first"), c,
                   qm__names_promoted(c, "first-action"));
        read_sets(s, c, QM_AFTER);
    } else if (qm__walk_is(c, "rsc_colocation") &&
               ABS(score) == QM_SCORE_INFINITY) {
        if (names_it(s, c, "rsc"))
            depend(s, score > 0 ? QM_WITH : QM_APART,
                   qm__walk_get(c, "with-rsc"), c,
                   qm__names_promoted(c, "with-rsc-role"));
        read_sets(s, c, score > 0 ? QM_WITH : QM_APART);
    }
}

GArray *
qm__dependencies_read(xmlNode *constraints, const xmlNode *primitive)
{
    const xmlNode *parent = primitive->parent;
    g_autofree char *id = qm__walk_get(primitive, "id");
    g_autofree char *group =
        qm__walk_is(parent, "group") ? qm__walk_get(parent, "id") : NULL;
    reader s = {id, group, g_array_new(FALSE, FALSE, sizeof(qm_dependency))};

    g_array_set_clear_func(s.dependencies, clear_dependency);
    for (xmlNode *n = parent->children; group != NULL && n != primitive;
         n = n->next)
        if (qm__walk_is(n, "primitive"))
            depend(&s, QM_WITH, qm__walk_get(n, "id"), parent, false);
    for (xmlNode *c = constraints->children; c != NULL; c = c->next)
        if (qm__walk_is(c, "rsc_order") || qm__walk_is(c, "rsc_colocation"))
            read_constraint(&s, c);
    return s.dependencies;
}
