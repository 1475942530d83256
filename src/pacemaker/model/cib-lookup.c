/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Single values of a CIB, looked up where Pacemaker looks them up.
 */
#include "config.h"
#include <string.h>
#include "base/parse.h"
#include "cib-model.h"
#include "config/params.h"

#define OP_TIMEOUT 20000 /* ms: Pacemaker's own default */

static const char *
best_value(const qm_attr *list, const char *name, int64_t above)
{
    const char *best = NULL;

    QM_EACH (a, list)
        if (a->priority > above && qm__same(a->name, name)) {
            above = a->priority;
            best = a->value;
        }
    return best;
}

const char *
qm__attr(const qm_attr *list, const char *name)
{
    return best_value(list, name, INT64_MIN);
}

const char *
qm__attr_unconditional(const qm_attr *list, const char *name)
{
    return best_value(list, name, QM_CONDITIONAL);
}

const char *
qm__cib_property(const qm_cib *cib, const char *name)
{
    return qm__attr(cib->properties, name);
}

bool
qm__cib_flag(const qm_cib *cib, const char *name, bool otherwise)
{
    return qm__cib_bool(qm__cib_property(cib, name), otherwise);
}

/* --- nodes --------------------------------------------------------------- */

const qm_cib_node *
qm__cib_node(const qm_cib *cib, const char *name)
{
    QM_EACH (n, cib->nodes)
        if (name != NULL && g_ascii_strcasecmp(n->name, name) == 0)
            return n;
    return NULL;
}

const char *
qm__cib_permanent(const qm_cib *cib, const char *node, const char *name)
{
    const qm_cib_node *n = qm__cib_node(cib, node);

    return n != NULL ? qm__attr(n->attributes, name) : NULL;
}

static const qm_node_state *
state_of(const qm_cib *cib, const char *node)
{
    static const qm_node_state none;

    QM_EACH (state, cib->states)
        if (qm__same(state->name, node))
            return state;
    return &none;
}

const char *
qm__cib_transient(const qm_cib *cib, const char *node, const char *name)
{
    return qm__attr(state_of(cib, node)->attributes, name);
}

const qm_cib_action *
qm__cib_action(const qm_cib *cib, const char *resource, const char *node,
               const char *which)
{
    g_autofree char *id = g_strdup_printf("%s_%s_0", resource, which);

    QM_EACH (action, state_of(cib, node)->history)
        if (qm__same(action->id, id))
            return action;
    return NULL;
}

/* --- resources ----------------------------------------------------------- */

const qm_cib_rsc *
qm__cib_primitive(const qm_cib *cib, const char *id)
{
    const qm_cib_rsc *r =
        id != NULL ? g_hash_table_lookup(cib->resources, id) : NULL;

    return r != NULL && r->kind == QM_RSC_PRIMITIVE ? r : NULL;
}

bool
qm__rsc_is_a(const qm_cib_rsc *r, const char *class, const char *provider,
             const char *type)
{
    return qm__same(r->class, class) && qm__same(r->type, type) &&
           (provider == NULL || qm__same(r->provider, provider));
}

bool
qm__rsc_within(const qm_cib_rsc *r, const char *id)
{
    return id != NULL && (qm__same(r->id, id) || qm__same(r->group, id) ||
                          (r->clone != NULL && qm__same(r->clone->id, id)));
}

const char *
qm__cib_meta(const qm_cib *cib, const qm_cib_rsc *r, const char *name)
{
    const char *value = qm__attr(r->meta, name);

    if (value == NULL && r->template != NULL)
        value = qm__attr(r->template->meta, name);
    while (value == NULL && (r = r->parent) != NULL)
        value = qm__attr(r->meta, name);
    return value != NULL ? value
                         : qm__attr_unconditional(cib->rsc_defaults, name);
}

bool
qm__cib_is_stopped(const qm_cib *cib, const qm_cib_rsc *r)
{
    const char *role = qm__cib_meta(cib, r, "target-role");

    return role != NULL && g_ascii_strcasecmp(role, "Stopped") == 0;
}

bool
qm__cib_is_managed(const qm_cib *cib, const qm_cib_rsc *r)
{
    return qm__cib_bool(qm__cib_meta(cib, r, "is-managed"), true) &&
           !qm__cib_bool(qm__cib_meta(cib, r, "maintenance"), false) &&
           !qm__cib_flag(cib, "maintenance-mode", false);
}

const char *
qm__rsc_param(const qm_cib_rsc *r, const char *name)
{
    const char *value = qm__attr(r->params, name);

    if (value == NULL && r->template != NULL)
        value = qm__attr(r->template->params, name);
    return value == NULL && qm__same(name, "vault")
               ? qm__attr(r->meta, QM_META_VAULT)
               : value;
}

const char *
qm__rsc_utilization(const qm_cib_rsc *r, const char *name)
{
    const char *value = qm__attr(r->utilization, name);

    return value != NULL || r->template == NULL
               ? value
               : qm__attr(r->template->utilization, name);
}

const qm_cib_op *
qm__rsc_op(const qm_cib_rsc *r, const char *name)
{
    QM_EACH (op, r->ops)
        if (qm__same(op->name, name))
            return op;
    return r->template != NULL ? qm__rsc_op(r->template, name) : NULL;
}

int64_t
qm__cib_op_timeout(const qm_cib *cib, const qm_cib_op *op)
{
    const char *text = op != NULL ? op->timeout : NULL;

    if (text == NULL && op != NULL)
        text = qm__attr(op->meta, "timeout");
    if (text == NULL)
        text = qm__attr_unconditional(cib->op_defaults, "timeout");
    return text != NULL ? qm__cib_time(text) : OP_TIMEOUT;
}

/* --- values -------------------------------------------------------------- */

int64_t
qm__cib_time(const char *text)
{
    static const struct {
        const char *unit;
        int64_t us;
    } units[] = {{"", 1000000},       {"s", 1000000},      {"sec", 1000000},
                 {"ms", 1000},        {"msec", 1000},      {"us", 1},
                 {"usec", 1},         {"m", 60000000},     {"min", 60000000},
                 {"h", 3600000000LL}, {"hr", 3600000000LL}};
    char *end;
    gint64 number;

    while (g_ascii_isspace(*text))
        text++;
    number = g_ascii_strtoll(text, &end, 10);
    if (end == text || number < 0 || number > 1000000000)
        return -1;
    while (g_ascii_isspace(*end))
        end++;
    for (size_t i = 0; i < G_N_ELEMENTS(units); i++)
        if (g_ascii_strcasecmp(end, units[i].unit) == 0)
            return number * units[i].us / 1000;
    return -1;
}

bool
qm__cib_counts_capacity(const qm_cib *cib)
{
    const char *strategy = qm__cib_property(cib, "placement-strategy");

    return strategy != NULL && strcmp(strategy, "default") != 0;
}

bool
qm__cib_fences(const qm_cib *cib)
{
    return qm__cib_bool(qm__cib_property(cib, "fencing-enabled")
                            ?: qm__cib_property(cib, "stonith-enabled"),
                        true);
}

int64_t
qm__cib_score(const char *text)
{
    if (text == NULL)
        return 0;
    if (strstr(text, "INFINITY") != NULL)
        return *text == '-' ? -QM_SCORE_INFINITY : QM_SCORE_INFINITY;
    return CLAMP(g_ascii_strtoll(text, NULL, 10), -QM_SCORE_INFINITY,
                 QM_SCORE_INFINITY);
}

bool
qm__cib_bool(const char *text, bool otherwise)
{
    bool value;

    return text != NULL ? qm__parse_bool(text, &value) && value : otherwise;
}

bool
qm__names_promoted(const char *text)
{
    return qm__same(text, "Promoted") || qm__same(text, "Master") ||
           qm__same(text, "promote");
}
