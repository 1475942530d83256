/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A primitive cannot override its template's agent, so it has to leave the
 * template.  Invariant: Pacemaker computes the same values and constraints for
 * it afterwards.  A copy's id is PRIMITIVE-inherited-ORIGINAL.
 */
#include "config.h"
#include <string.h>
#include "agent-swap.h"
#include "inherit.h"

#define MARK "-inherited-"

static const char *const kinds[] = {"instance_attributes", "meta_attributes",
                                    "utilization"};
static const char *const agent[] = {"class", "provider", "type"};

static xmlNode *
cib_of(const xmlNode *n)
{
    return xmlDocGetRootElement(n->doc);
}

/* The element that @n refers to, or else @n. */
static xmlNode *
resolve(xmlNode *n)
{
    g_autofree char *ref = qm__walk_get(n, "id-ref");
    xmlNode *found = ref != NULL
                         ? qm__walk_find(cib_of(n), (const char *) n->name, ref)
                         : NULL;

    return found != NULL ? found : n;
}

/* Do both have the same value of this attribute? */
static bool
agree(const xmlNode *a, const xmlNode *b, const char *name)
{
    g_autofree char *x = qm__walk_get(a, name), *y = qm__walk_get(b, name);

    return g_strcmp0(x, y) == 0;
}

static char *
mark_of(const xmlNode *primitive)
{
    g_autofree char *id = qm__walk_get(primitive, "id");

    return g_strconcat(id, MARK, NULL);
}

static xmlNode *
copy_into(xmlNode *parent, const xmlNode *primitive, xmlNode *original)
{
    g_autofree char *mark = mark_of(primitive);
    xmlNode *copy = xmlDocCopyNode(original, parent->doc, 1);

    if (copy == NULL || xmlAddChild(parent, copy) == NULL)
        g_error("out of memory");
    for (xmlNode *n = copy; n != NULL; n = qm__walk_next(copy, n)) {
        g_autofree char *id =
            n->type == XML_ELEMENT_NODE ? qm__walk_get(n, "id") : NULL;
        g_autofree char *marked = g_strconcat(mark, id, NULL);

        if (id != NULL)
            qm__edit_set(n, "id", marked, NULL);
    }
    return copy;
}

/* --- which value counts -------------------------------------------------- */

/* The agent and the operation (may be NULL) for which a rule is evaluated. */
typedef struct {
    const xmlNode *resource, *op;
} subject;

static bool
names_operation(const xmlNode *expression, const xmlNode *op)
{
    g_autofree char *wanted = qm__walk_get(expression, "interval");
    g_autofree char *is = op != NULL ? qm__walk_get(op, "interval") : NULL;

    return op != NULL && agree(expression, op, "name") &&
           (wanted == NULL ||
            (is != NULL && qm__cib_time(wanted) == qm__cib_time(is)));
}

/* A condition on the time or the node counts as met. */
static bool
holds(xmlNode *n, const subject *s)
{
    bool any = false, all = true;

    if (qm__walk_is(n, "op_expression"))
        return names_operation(n, s->op);
    if (qm__walk_is(n, "rsc_expression")) {
        for (size_t i = 0; i < G_N_ELEMENTS(agent); i++)
            all &= qm__walk_has(n, agent[i], NULL) ||
                   agree(n, s->resource, agent[i]);
        return all;
    }
    for (xmlNode *c = xmlFirstElementChild(n);
         c != NULL && qm__walk_is(n, "rule"); c = xmlNextElementSibling(c)) {
        bool met = holds(c, s);

        any |= met;
        all &= met;
    }
    return qm__walk_has(n, "boolean-op", "or") ? any : all;
}

/* The nvpair that counts among @owner's sets.  @s NULL: those without a rule.
 */
static xmlNode *
best_pair(const xmlNode *owner, const char *kind, const char *name,
          const subject *s)
{
    int64_t highest = INT64_MIN;
    xmlNode *best = NULL;

    QM_EACH_CHILD (n, owner, kind) {
        xmlNode *set = resolve(n), *rule = qm__walk_child(set, "rule");
        g_autofree char *score = qm__walk_get(set, "score");

        if (rule != NULL && (s == NULL || !holds(resolve(rule), s)))
            continue;
        QM_EACH_CHILD (pair, set, "nvpair")
            if (qm__walk_has(resolve(pair), "name", name) &&
                qm__cib_score(score) > highest) {
                highest = qm__cib_score(score);
                best = resolve(pair);
            }
    }
    return best;
}

static xmlNode *
default_of(const xmlNode *primitive, const char *name, const subject *s)
{
    return best_pair(qm__edit_section(cib_of(primitive), s->op != NULL
                                                             ? "op_defaults"
                                                             : "rsc_defaults"),
                     "meta_attributes", name, s);
}

static bool
has_own_meta(const xmlNode *primitive, const char *name)
{
    const subject s = {primitive, NULL};

    return best_pair(primitive, "meta_attributes", name, &s) != NULL ||
           best_pair(primitive->parent, "meta_attributes", name, &s) != NULL;
}

bool
qm__inherit_has_meta(const xmlNode *primitive, const char *name)
{
    return has_own_meta(primitive, name) ||
           default_of(primitive, name, &(subject){primitive, NULL}) != NULL;
}

bool
qm__inherit_has_timeout(const xmlNode *primitive, const xmlNode *op)
{
    return default_of(primitive, "timeout", &(subject){primitive, op}) != NULL;
}

/* --- a template's settings ----------------------------------------------- */

static xmlNode *
plain_set(xmlNode *primitive, const char *kind)
{
    g_autofree char *mark = mark_of(primitive);
    g_autofree char *id = g_strconcat(mark, kind, NULL);

    QM_EACH_CHILD (set, primitive, kind)
        if (qm__walk_child(set, "rule") == NULL &&
            !qm__walk_has(set, "id", NULL))
            return set;
    return qm__edit_add(primitive, kind, "id", id, NULL);
}

static void
copy_conditional(xmlNode *primitive, const char *kind, xmlNode *set)
{
    xmlNode *copy = copy_into(primitive, primitive, set), *next;

    for (xmlNode *n = qm__walk_child(copy, "nvpair"); n != NULL; n = next) {
        g_autofree char *name = qm__walk_get(resolve(n), "name");

        next = qm__walk_sibling(n->next, "nvpair");
        if (best_pair(primitive, kind, name, NULL) != NULL)
            qm__walk_drop(n);
    }
}

/* The primitive's own values override them. */
static void
copy_sets(xmlNode *primitive, const xmlNode *template, const char *kind)
{
    (void) plain_set(primitive, kind); /* other edits use the first set */
    QM_EACH_CHILD (set, template, kind)
        if (qm__walk_child(resolve(set), "rule") != NULL)
            copy_conditional(primitive, kind, resolve(set));
    QM_EACH_CHILD (set, template, kind)
        QM_EACH_CHILD (n, resolve(set), "nvpair") {
            g_autofree char *name = qm__walk_get(resolve(n), "name");

            if (resolve(n) == best_pair(template, kind, name, NULL) &&
                best_pair(primitive, kind, name, NULL) == NULL)
                (void) copy_into(plain_set(primitive, kind), primitive,
                                 resolve(n));
        }
}

xmlNode *
qm__inherit_operations(xmlNode *primitive)
{
    xmlNode *own = qm__edit_ensure(primitive, "operations", NULL);
    const xmlNode *shared = resolve(own);

    if (shared != own) {
        (void) xmlUnsetProp(own, BAD_CAST "id-ref");
        QM_EACH_CHILD (op, shared, "op")
            (void) copy_into(own, primitive, op);
    }
    return own;
}

/* An operation of its own replaces all of the template's with that name and
 * role. */
static bool
overrides(const xmlNode *primitive, const xmlNode *op)
{
    g_autofree char *mark = mark_of(primitive);

    QM_EACH_CHILD (own, qm__walk_child(primitive, "operations"), "op") {
        g_autofree char *id = qm__walk_get(own, "id");

        if (!g_str_has_prefix(id, mark) && agree(own, op, "name") &&
            qm__walk_has(own, "role", "Stopped") ==
                qm__walk_has(op, "role", "Stopped"))
            return true;
    }
    return false;
}

/* --- a template's constraints -------------------------------------------- */

/* Returns whether any constraint named @from. */
static bool
redirect(xmlNode *cib, const char *from, const char *to)
{
    static const char *const names[] = {"rsc", "with-rsc", "first", "then"};
    xmlNode *all = qm__edit_section(cib, "constraints");
    bool any = false;

    for (xmlNode *n = all; n != NULL; n = qm__walk_next(all, n))
        for (size_t i = 0;
             n->type == XML_ELEMENT_NODE && i < G_N_ELEMENTS(names); i++) {
            const char *name = qm__walk_is(n, "resource_ref") ? "id" : names[i];

            if (qm__walk_has(n, name, from)) {
                qm__edit_set(n, name, to, NULL);
                any = true;
            }
        }
    return any;
}

/* Pacemaker ignores a constraint on a template without resources, and a tag
 * cannot contain a template. */
static void
tag_resources(xmlNode *cib, const char *template)
{
    g_autofree char *id = g_strconcat(QM_TEMPLATE_TAG, template, NULL);
    xmlNode *tag = qm__walk_find(cib, "tag", id);

    if (!redirect(cib, template, id) && tag == NULL)
        return;
    tag = qm__edit_ensure(
        qm__edit_ensure(qm__walk_child(cib, "configuration"), "tags", NULL),
        "tag", id);
    QM_EACH_ELEMENT (n, cib, "primitive") {
        g_autofree char *member = qm__walk_get(n, "id");

        if (qm__walk_has(n, "template", template))
            (void) qm__edit_ensure(tag, "obj_ref", member);
    }
}

static void
untag_resources(xmlNode *cib, const char *template)
{
    g_autofree char *id = g_strconcat(QM_TEMPLATE_TAG, template, NULL);
    xmlNode *tag = qm__walk_find(cib, "tag", id);

    QM_EACH_CHILD (ref, tag, "obj_ref") {
        g_autofree char *member = qm__walk_get(ref, "id");
        const xmlNode *n = qm__walk_find(cib, "primitive", member);

        if (n != NULL && !qm__walk_has(n, "template", template))
            return;
    }
    (void) redirect(cib, id, template);
    qm__walk_drop(tag);
}

void
qm__inherit_leave(xmlNode *cib, const char *id, const char *template)
{
    g_autofree char *tag = g_strconcat(QM_TEMPLATE_TAG, template, NULL);

    qm__walk_drop(
        qm__edit_child(qm__walk_find(cib, "tag", tag), "obj_ref", "id", id));
    untag_resources(cib, template);
}

void
qm__inherit_template(xmlNode *primitive)
{
    g_autofree char *id = qm__walk_get(primitive, "template");
    const xmlNode *template =
        id != NULL ? qm__walk_find(cib_of(primitive), "template", id) : NULL;
    xmlNode *operations;

    if (template == NULL)
        return;
    tag_resources(cib_of(primitive), id);
    (void) xmlUnsetProp(primitive, BAD_CAST "template");
    for (size_t i = 0; i < G_N_ELEMENTS(agent); i++) {
        g_autofree char *value = qm__walk_get(template, agent[i]);

        qm__edit_set(primitive, agent[i], value, NULL);
    }
    for (size_t i = 0; i < G_N_ELEMENTS(kinds); i++)
        if (qm__walk_child(template, kinds[i]) != NULL)
            copy_sets(primitive, template, kinds[i]);
    operations = qm__walk_child(template, "operations");
    QM_EACH_CHILD (op, operations != NULL ? resolve(operations) : NULL, "op")
        if (!overrides(primitive, op))
            (void) copy_into(qm__inherit_operations(primitive), primitive, op);
}

/* --- defaults for one agent ---------------------------------------------- */

static bool
is_lost(const xmlNode *primitive, const xmlNode *was, const xmlNode *op,
        xmlNode *pair)
{
    g_autofree char *name = qm__walk_get(pair, "name");

    return pair == default_of(primitive, name, &(subject){was, op}) &&
           pair != default_of(primitive, name, &(subject){primitive, op});
}

static void
keep_for_operation(xmlNode *primitive, xmlNode *op, xmlNode *pair)
{
    g_autofree char *name = qm__walk_get(pair, "name");
    g_autofree char *value = qm__walk_get(pair, "value");

    if (qm__walk_has(op, name, NULL) &&
        best_pair(op, "meta_attributes", name, NULL) == NULL)
        qm__edit_set(op, name, value, NULL);
}

void
qm__inherit_defaults(xmlNode *primitive, const xmlNode *was)
{
    xmlNode *cib = cib_of(primitive);

    QM_EACH_ELEMENT (n, qm__edit_section(cib, "rsc_defaults"), "nvpair") {
        g_autofree char *name = qm__walk_get(n, "name");

        if (name != NULL && is_lost(primitive, was, NULL, n) &&
            !has_own_meta(primitive, name))
            (void) copy_into(plain_set(primitive, "meta_attributes"), primitive,
                             n);
    }
    QM_EACH_ELEMENT (n, qm__edit_section(cib, "op_defaults"), "nvpair")
        QM_EACH_CHILD (op, qm__walk_child(primitive, "operations"), "op")
            if (!qm__walk_has(n, "name", NULL) &&
                is_lost(primitive, was, op, n))
                keep_for_operation(primitive, op, n);
}

/* --- the way back -------------------------------------------------------- */

static bool
is_redundant(xmlNode *n, const char *mark)
{
    g_autofree char *id = qm__walk_get(n, "id");
    const xmlNode *original;

    if (id == NULL || !g_str_has_prefix(id, mark))
        return false;
    original =
        qm__walk_find(cib_of(n), (const char *) n->name, id + strlen(mark));
    return original != NULL ? agree(n, original, "value")
                            : xmlChildElementCount(n) == 0;
}

static void
drop_copies(xmlNode *parent, const char *mark)
{
    xmlNode *next;

    for (xmlNode *n = xmlFirstElementChild(parent); n != NULL; n = next) {
        next = xmlNextElementSibling(n);
        drop_copies(n, mark);
        if (is_redundant(n, mark))
            qm__walk_drop(n);
    }
}

void
qm__inherit_undo(xmlNode *primitive, const char *template)
{
    g_autofree char *mark = mark_of(primitive);
    xmlNode *cib = cib_of(primitive), *operations;
    const xmlNode *found =
        template != NULL ? qm__walk_find(cib, "template", template) : NULL;

    if (template != NULL && (found == NULL || !agree(found, primitive, "type")))
        return;
    drop_copies(primitive, mark);
    if (template == NULL)
        return;
    operations = qm__walk_child(primitive, "operations");
    if (operations != NULL && xmlChildElementCount(operations) == 0 &&
        operations->properties == NULL)
        qm__walk_drop(operations);
    for (size_t i = 0; i < G_N_ELEMENTS(agent); i++)
        (void) xmlUnsetProp(primitive, BAD_CAST agent[i]);
    qm__edit_set(primitive, "template", template, NULL);
    untag_resources(cib, template);
}
