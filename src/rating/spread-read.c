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
#include "pacemaker/cib-read.h"
#include "spread.h"

#define INFINITE (-(int64_t) QM_SPREAD_NEVER)

static int64_t
parse_score(char *text)
{
    int64_t value = qm__cib_score(text);

    g_free(text);
    return value;
}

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
add_rule(qm_spread *s, guint user, const xmlNode *rule)
{
    const xmlNode *only = NULL;
    g_autofree char *node = NULL;

    for (const xmlNode *n = rule->children; n != NULL; n = n->next) {
        if (n->type != XML_ELEMENT_NODE)
            continue;
        if (only != NULL)
            return;
        only = n;
    }
    if (only == NULL || !qm__walk_is(only, "expression") ||
        !qm__walk_has(only, "attribute", "#uname"))
        return;
    node = qm__walk_get(only, "value");
    if (qm__walk_has(only, "operation", "eq") ||
        qm__walk_has(only, "operation", "ne"))
        add_for(s, user, node, qm__walk_has(only, "operation", "eq"),
                parse_score(qm__walk_get(rule, "score")));
}

static void
add_location(qm_spread *s, const xmlNode *location)
{
    g_autofree char *resource = qm__walk_get(location, "rsc");
    g_autofree char *node = qm__walk_get(location, "node");

    for (guint u = 0; resource != NULL && u < s->c->users->len; u++) {
        const qm_capacity_user *user = s->c->users->pdata[u];

        if (g_strcmp0(user->id, resource) != 0 &&
            g_strcmp0(user->group, resource) != 0)
            continue;
        if (node != NULL)
            add_for(s, u, node, true,
                    parse_score(qm__walk_get(location, "score")));
        for (const xmlNode *n = location->children; n != NULL; n = n->next)
            if (qm__walk_is(n, "rule"))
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
    g_autoptr(qm_node_facts) facts = NULL;
    qm_rating rating;

    if (text == NULL || !qm__facts_from_json(text, &facts, NULL))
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
qm__spread_read(xmlNode *cib, xmlNode *monitor, const qm_told *told,
                const qm_given *given)
{
    qm_spread *s = g_new0(qm_spread, 1);
    gsize cells;
    xmlNode *n = NULL;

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
    while ((n = qm__cib_next(cib, n, "rsc_location")) != NULL)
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
