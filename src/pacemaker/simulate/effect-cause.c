/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The scheduler gives no more than "node availability" as its reason.  So it is
 * run again on the same input, with more and more suspects left out, until the
 * effect disappears.  The last one left out is a cause.  Every chain of
 * dependencies ends in a constraint on the affected resource or its group, so
 * other constraints are no suspects.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "effect-cause.h"
#include "pacemaker/edit/elements.h"
#include "pacemaker/quorum.h"
#include "schedule.h"

#define SEARCHES_MAX 8
#define BYTES_MAX    2000000 /* of scheduler input: then no search is begun */

/* In the order in which they are left out. */
typedef enum {
    QUORUM,
    DEPENDENCY, /* colocation, order or ticket */
    CAPACITY,
    FAILURES,
    ASYMMETRY,
    HEALTH,
    LOCATION,
    CLONE_DEPENDENCY,
    GROUP,
} suspect_kind;

typedef struct {
    suspect_kind kind;
    char *id; /* of the constraint, group or cluster property */
    char *text;
} suspect;

typedef struct {
    const qm_effect *effect;
    const qm_cib *cib;     /* its input */
    const qm_draft *draft; /* of that */
    GArray *suspects;
    size_t *bytes; /* of scheduler input so far */
} search;

/* --- suspects ------------------------------------------------------------ */

static void add(search *s, suspect_kind kind, const char *id,
                const char *format, ...) G_GNUC_PRINTF(4, 5);

static void
add(search *s, suspect_kind kind, const char *id, const char *format, ...)
{
    suspect x = {kind, g_strdup(id), NULL};
    va_list ap;

    va_start(ap, format);
    x.text = g_strdup_vprintf(format, ap);
    va_end(ap);
    g_array_append_val(s->suspects, x);
}

static void
clear_suspect(gpointer p)
{
    g_free(((suspect *) p)->id);
    g_free(((suspect *) p)->text);
}

static gint
by_kind(gconstpointer a, gconstpointer b)
{
    return (int) ((const suspect *) a)->kind -
           (int) ((const suspect *) b)->kind;
}

static void
add_constraint(search *s, const qm_related *related, const qm_cib_constraint *c)
{
    static const char *const names[] = {[QM_LOCATION] = "location",
                                        [QM_COLOCATION] = "colocation",
                                        [QM_ORDER] = "order",
                                        [QM_TICKET] = "ticket"};
    bool clone;

    if (c->id == NULL || g_str_has_prefix(c->id, QM_SIMULATED_PREFIX) ||
        qm__order_is_optional(c) ||
        (!qm__related_refers(related, c, s->effect->resource, &clone) &&
         c->rsc_pattern == NULL))
        return;
    add(s,
        c->type == QM_LOCATION ? LOCATION
        : clone                ? CLONE_DEPENDENCY
                               : DEPENDENCY,
        c->id, "%s constraint %s", names[c->type], c->id);
}

/* A cluster property, unless it has its default value. */
static void
add_property(search *s, suspect_kind kind, const char *name,
             const char *otherwise, const char *meaning)
{
    const char *value = qm__cib_property(s->cib, name);

    if (value != NULL && g_ascii_strcasecmp(value, otherwise) != 0)
        add(s, kind, name, "%s: %s=%s", meaning, name, value);
}

/* Counts the failures of @resource that the scheduler considers. */
static unsigned
failures(xmlNode *cib, const char *resource, bool clear)
{
    g_autofree char *count = g_strconcat("fail-count-", resource, "#", NULL);
    g_autofree char *last = g_strconcat(resource, QM_FAILURE_SUFFIX, NULL);
    g_autoptr(GPtrArray) found = g_ptr_array_new();
    xmlNode *status = qm__walk_child(cib, "status");
    unsigned counted = 0;

    for (xmlNode *n = status; n != NULL; n = qm__walk_next(status, n)) {
        g_autofree char *name =
            qm__walk_is(n, "nvpair") ? qm__walk_get(n, "name") : NULL;

        if (name != NULL && g_str_has_prefix(name, count)) {
            counted++;
            g_ptr_array_add(found, n);
        } else if (qm__walk_is(n, "lrm_rsc_op") &&
                   qm__walk_has(n, "id", last)) {
            /* A probe that found it running is recorded like a failure. */
            counted += !qm__walk_has(n, "rc-code", "0");
            g_ptr_array_add(found, n);
        }
    }
    for (guint i = 0; clear && i < found->len; i++) {
        xmlNode *n = found->pdata[i];
        bool never_ran = qm__walk_has(n, "operation", "start") ||
                         qm__walk_has(n, "rc-code", "5");

        /* Its other record of that operation has the same result. */
        while (never_ran && n->parent->children != n->parent->last)
            qm__walk_drop(n->prev != NULL ? n->prev : n->next);
        qm__walk_drop(n);
    }
    return counted;
}

static void
find_suspects(search *s, const qm_related *related)
{
    const char *resource = s->effect->resource;
    const qm_cib_rsc *r = qm__cib_primitive(s->cib, resource);

    if (!s->cib->quorum)
        add(s, QUORUM, NULL, "no quorum");
    QM_EACH (c, s->cib->constraints)
        add_constraint(s, related, c);
    add_property(s, CAPACITY, "placement-strategy", "default",
                 "not enough free capacity");
    add_property(s, ASYMMETRY, "symmetric-cluster", "true",
                 "no location constraint allows it there");
    add_property(s, HEALTH, "node-health-strategy", "none", "node health");
    if (failures(qm__draft_root(s->draft), resource, false) > 0)
        add(s, FAILURES, NULL,
            "earlier failures; clear them with crm_resource --cleanup "
            "--resource %s",
            resource);
    if (r != NULL && r->group != NULL)
        add(s, GROUP, r->group, "it is a member of group %s", r->group);
    g_array_sort(s->suspects, by_kind);
}

/* --- leaving them out ---------------------------------------------------- */

static void
drop_property(xmlNode *cib, const char *name)
{
    xmlNode *config = qm__edit_section(cib, "crm_config");

    QM_EACH_ELEMENT (set, config, "cluster_property_set")
        qm__walk_drop(qm__edit_child(set, "nvpair", "name", name));
}

static void
leave_out(qm_draft *d, const suspect *x, const char *resource)
{
    xmlNode *cib = qm__draft_root(d);

    switch (x->kind) {
    case QUORUM:
        qm__edit_set(cib, "have-quorum", "1", NULL);
        break;
    case CAPACITY:
    case ASYMMETRY:
    case HEALTH:
        drop_property(cib, x->id);
        break;
    case FAILURES:
        (void) failures(cib, resource, true);
        break;
    case GROUP:
        qm__edit_meta(qm__walk_find(cib, "group", x->id), "ordered", "false");
        qm__edit_meta(qm__walk_find(cib, "group", x->id), "collocated",
                      "false");
        break;
    default:
        qm__draft_drop_constraint(d, x->id);
    }
}

/* The transition without the first @n suspects; NULL: the scheduler failed. */
static qm_schedule *
run_without(const search *s, guint n)
{
    g_autoptr(qm_draft) d = qm__draft_copy(s->draft);
    g_autoptr(GRefString) input = NULL;
    g_autofree char *text = NULL;
    qm_schedule *t = NULL;

    for (guint i = 0; i < n; i++)
        leave_out(d, &g_array_index(s->suspects, suspect, i),
                  s->effect->resource);
    text = qm__draft_text(d);
    input = g_ref_string_new(text);
    *s->bytes += strlen(input);
    /* The effect is reported without a cause then. */
    (void) qm__schedule_compute(input, &t, NULL);
    return t;
}

static bool
is_avoided(const qm_schedule *t, const qm_effect *e)
{
    bool stay = e->kind == QM_EFFECT_STAY;

    for (guint i = 0; t != NULL && i < t->effects->len; i++) {
        const qm_effect *x = t->effects->pdata[i];

        if (x->kind == QM_EFFECT_OTHER || strcmp(x->resource, e->resource) != 0)
            continue;
        if (stay && e->to != NULL && g_strcmp0(x->to, e->to) == 0)
            return true;
        if (stay && e->to == NULL && g_strcmp0(x->node, e->node) == 0)
            return true;
        if (!stay && g_strcmp0(x->node, e->node) == 0 &&
            (x->kind == e->kind || x->kind == QM_EFFECT_STOP))
            return false;
    }
    return t != NULL && !stay;
}

/* --- capacity ------------------------------------------------------------ */

static int64_t
amount(const char *text)
{
    int64_t value = text != NULL ? g_ascii_strtoll(text, NULL, 10) : 0;

    return CLAMP(value, 0, G_MAXINT32);
}

/* The least that a node offers of attribute @name, if that is @needed or more.
 */
static int64_t
usual_amount(const qm_cib *cib, const char *name, int64_t needed)
{
    int64_t least = 0;

    QM_EACH (n, cib->nodes) {
        int64_t has = amount(qm__attr(n->utilization, name));

        if (has >= needed && (least == 0 || has < least))
            least = has;
    }
    return MAX(least, needed);
}

bool
qm__shortage_find(const qm_cib *cib, const qm_cib_rsc *r, const char *node,
                  const GPtrArray *others, qm_shortage *ret)
{
    const qm_cib_node *n = qm__cib_node(cib, node);
    g_autoptr(GString) text = g_string_new(NULL), fix = g_string_new(NULL);
    bool undefined = false;

    for (const qm_cib_rsc *from = r; from != NULL; from = from->template)
        QM_EACH (a, from->utilization) {
            const char *has =
                n != NULL ? qm__attr(n->utilization, a->name) : NULL;
            int64_t needed = amount(a->value), all = needed;

            QM_EACH_IN (const char, id, others) {
                const qm_cib_rsc *other = qm__cib_primitive(cib, id);

                if (other != NULL && other != r)
                    all += amount(qm__rsc_utilization(other, a->name));
            }
            if (needed == 0 || all <= amount(has) ||
                a->value != qm__rsc_utilization(r, a->name))
                continue;
            undefined |= has == NULL;
            g_string_append_printf(text, "%s%s: needs %" PRIi64 ", ",
                                   text->len > 0 ? "; " : "", a->name, needed);
            if (has == NULL)
                g_string_append(text, "not set on the node");
            else
                g_string_append_printf(text, "%" PRIi64 " free",
                                       MAX(amount(has) - all + needed, 0));
            g_string_append_printf(
                fix,
                "%scrm_attribute --node %s --utilization --name %s --update "
                "%" PRIi64,
                fix->len > 0 ? " && " : "", node, a->name,
                has == NULL ? usual_amount(cib, a->name, all) : all);
        }
    if (text->len > 0)
        *ret = (qm_shortage){
            g_strdup_printf("not enough capacity (%s)", text->str),
            g_strdup_printf("%s   # if %s has that much", fix->str, node),
            undefined};
    return text->len > 0;
}

/* @t ignores capacity, so it shows what @node would have to hold. */
static bool
name_shortage(qm_effect *e, const qm_cib *cib, const qm_schedule *t,
              const char *node)
{
    g_autoptr(GPtrArray) there = g_ptr_array_new();
    qm_shortage shortage;

    QM_EACH_IN (const qm_primitive, p, t->primitives)
        if (qm__ids_contain(p->nodes, node))
            g_ptr_array_add(there, p->id);
    if (!qm__ids_contain(there, e->resource) ||
        !qm__shortage_find(cib, qm__cib_primitive(cib, e->resource), node,
                           there, &shortage))
        return false;
    e->cause = g_strconcat(node, ": ", shortage.text, NULL);
    e->fix = shortage.fix;
    g_free(shortage.text);
    return true;
}

/* --- searching ----------------------------------------------------------- */

static bool
needs_cause(const qm_effect *e)
{
    return e->impact == QM_IMPACT_HARMFUL && e->cause == NULL;
}

/* One cause often has several effects.  @with NULL: the original transition. */
static void
blame(GPtrArray *effects, const search *s, const suspect *x,
      const qm_schedule *with, const qm_schedule *without)
{
    QM_EACH_IN (qm_effect, e, effects) {
        if (!needs_cause(e) || e->input != s->effect->input ||
            !is_avoided(without, e) || is_avoided(with, e))
            continue;
        e->capacity = x->kind == CAPACITY;
        QM_EACH (n, s->cib->nodes)
            if (e->capacity && name_shortage(e, s->cib, without, n->name))
                break;
        if (e->cause == NULL)
            e->cause = g_strdup(x->text);
        if (x->kind == QUORUM)
            e->fix = g_strdup(QM_QUORUM_FIX);
        if (x->kind == DEPENDENCY || x->kind == LOCATION ||
            x->kind == CLONE_DEPENDENCY)
            e->constraint = g_strdup(x->id);
    }
}

/* Doubles the number left out until the effect disappears, then bisects. */
static void
bisect(GPtrArray *effects, const search *s)
{
    g_autoptr(qm_schedule) with = NULL;
    g_autoptr(qm_schedule) without = NULL;
    guint low = 0, high = s->suspects->len + 1;

    while (high - low > 1) {
        guint n = without != NULL ? (low + high) / 2
                                  : MIN(MAX(2 * low, 1), s->suspects->len);
        qm_schedule *t = run_without(s, n);
        bool avoided = is_avoided(t, s->effect);

        if (t == NULL)
            return;
        qm__schedule_unref(avoided ? without : with);
        *(avoided ? &without : &with) = t;
        *(avoided ? &high : &low) = n;
    }
    if (without != NULL)
        blame(effects, s, &g_array_index(s->suspects, suspect, high - 1), with,
              without);
}

static void
explain(GPtrArray *effects, const qm_effect *e, const qm_related *related,
        size_t *bytes)
{
    g_autoptr(GArray) suspects = qm__items_new(sizeof(suspect), clear_suspect);
    g_autoptr(qm_cib) cib = NULL;
    g_autoptr(qm_draft) draft = NULL;
    search s = {.effect = e, .suspects = suspects, .bytes = bytes};

    if (!qm__cib_parse(e->input, &cib, NULL))
        return;
    s.cib = cib;
    s.draft = draft = qm__draft_new(cib);
    find_suspects(&s, related);
    bisect(effects, &s);
}

void
qm__effects_explain(GPtrArray *effects, const qm_related *related)
{
    unsigned searches = 0;
    size_t bytes = 0;

    QM_EACH_IN (qm_effect, e, effects) {
        if (needs_cause(e) && searches++ < SEARCHES_MAX && bytes < BYTES_MAX)
            explain(effects, e, related, &bytes);
        if (needs_cause(e) && e->reason != NULL)
            e->cause = g_strconcat("due to ", e->reason, NULL);
    }
}
