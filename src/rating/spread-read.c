/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What the plan has to respect: constraints of one resource (or its group) and
 * named nodes, and nodes that say no.  A rule of more than one expression, a
 * pattern or a colocation is Pacemaker's alone: where it goes against the plan
 * it wins, since what is told is less than any score of an administrator.
 */
#include "config.h"
#include <string.h>
#include "spread.h"

#define INFINITE (-(int64_t) QM_SPREAD_NEVER)

/* As Pacemaker adds scores: minus infinity wins. */
static void
add(int64_t *to, int64_t score)
{
    if (*to <= -INFINITE || score <= -INFINITE)
        *to = -INFINITE;
    else
        *to = CLAMP(*to + score, -INFINITE, INFINITE);
}

static void
add_for(qm_spread *s, guint user, const char *node, bool equal, int64_t score)
{
    guint nodes = s->c->nodes->len;

    for (guint n = 0; n < nodes; n++) {
        const qm_capacity_node *at = s->c->nodes->pdata[n];

        if ((g_strcmp0(at->name, node) == 0) == equal)
            add(&s->scores[user * nodes + n], score);
    }
}

/* "#uname eq n1"; others say nothing that is known here. */
static void
add_rule(qm_spread *s, guint user, const qm_cib_rule *rule)
{
    const qm_cib_expression *e = rule->expressions;

    if (rule->simple && qm__same(e->attribute, "#uname") &&
        (qm__same(e->operation, "eq") || qm__same(e->operation, "ne")))
        add_for(s, user, e->value, qm__same(e->operation, "eq"),
                qm__cib_score(rule->score));
}

static void
add_location(qm_spread *s, const qm_cib_constraint *location)
{
    for (guint u = 0; location->rsc != NULL && u < s->c->users->len; u++) {
        const qm_capacity_user *user = s->c->users->pdata[u];

        if (g_strcmp0(user->id, location->rsc) != 0 &&
            g_strcmp0(user->group, location->rsc) != 0)
            continue;
        if (location->node != NULL)
            add_for(s, u, location->node, true, qm__cib_score(location->score));
        QM_EACH (n, location->rules)
            add_rule(s, u, n);
    }
}

/* By its own word; 0: it can have the VM. */
static int64_t
reluctance(const qm_told *told, const char *node, const char *resource)
{
    bool doubt;

    if (qm__told_reason(told, node, resource, &doubt) == NULL)
        return 0;
    return doubt ? QM_SPREAD_DOUBTED : QM_SPREAD_REFUSED;
}

static void
read_told(qm_spread *s, const qm_told *told, guint user)
{
    const char *id = ((qm_capacity_user *) s->c->users->pdata[user])->id;
    guint nodes = s->c->nodes->len;

    for (guint n = 0; n < nodes; n++) {
        const char *name = ((qm_capacity_node *) s->c->nodes->pdata[n])->name;
        const char *rating = qm__told_get(told, name, QM_TOLD_RATING, id);
        int64_t less = reluctance(told, name, id);

        if (rating != NULL)
            s->told[user * nodes + n] =
                (unsigned) MIN(g_ascii_strtoull(rating, NULL, 10), 100);
        if (less != 0 && s->scores[user * nodes + n] > QM_SPREAD_NEVER)
            s->scores[user * nodes + n] =
                MAX(s->scores[user * nodes + n] + less, QM_SPREAD_NEVER + 1);
    }
}

/* @ret: by what it told; false: it has told nothing. */
static bool
rate(const qm_spread *s, const qm_told *told, const char *node, unsigned *ret)
{
    static const qm_needs nothing = {0};
    const char *text = qm__told_get(told, node, QM_TOLD_FACTS, NULL);
    g_autoptr(qm_node_facts) facts = qm__facts_published(text);
    qm_rating rating;

    if (facts == NULL)
        return false;
    qm__rate(facts, &nothing, false, &s->rules, &rating);
    *ret = rating.all;
    return true;
}

/* While a cluster starts, nodes plan one after the other, and in between the
 * first facts arrive.  So that all of them make the same plan, ratings count
 * only when every node has one. */
static void
rate_all(qm_spread *s, const qm_told *told)
{
    s->ratings = g_new0(unsigned, s->c->nodes->len + 1);
    for (guint i = 0; i < s->c->nodes->len; i++) {
        const qm_capacity_node *node = s->c->nodes->pdata[i];

        if (node->usable && !rate(s, told, node->name, &s->ratings[i])) {
            memset(s->ratings, 0, s->c->nodes->len * sizeof *s->ratings);
            return;
        }
    }
}

qm_spread *
qm__spread_read(const qm_cib *cib, const qm_status *monitor,
                const qm_told *told, const qm_given *given)
{
    qm_spread *s = g_new0(qm_spread, 1);
    gsize cells;

    s->c = qm__capacity_read(cib, monitor);
    if (!qm__rating_rules_parse(qm__given_setting(given, "policy"),
                                qm__given_setting(given, "weights"), &s->rules,
                                NULL))
        s->rules = qm__rating_rules_default;
    cells = (gsize) s->c->nodes->len * s->c->users->len;
    s->scores = g_new0(int64_t, cells + 1);
    s->told = g_new0(unsigned, cells + 1);
    s->next = g_new0(int, s->c->users->len + 1);
    rate_all(s, told);
    QM_EACH (n, cib->constraints)
        if (n->type == QM_LOCATION)
            add_location(s, n);
    for (guint u = 0; u < s->c->users->len; u++)
        read_told(s, told, u);
    qm__spread_plan(s);
    return s;
}

void
qm__spread_free(qm_spread *s)
{
    if (s == NULL)
        return;
    qm__capacity_free(s->c);
    g_free(s->ratings);
    g_free(s->scores);
    g_free(s->told);
    g_free(s->next);
    g_free(s);
}
