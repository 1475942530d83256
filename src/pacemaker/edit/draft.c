/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "draft.h"
#include "pacemaker/model/arena.h"
#include "pacemaker/patch.h"
#include "elements.h"
#include "pacemaker/cib.h"

/* A move's constraint has crm_resource's id, so that --clear removes it.  The
 * sign means nothing to Pacemaker, and tells it from an administrator's. */
#define TEMPORARY_SCORE "+INFINITY"

struct qm_draft {
    xmlDoc *doc;
    char *before; /* GRefString */
};

qm_draft *
qm__draft_new(const qm_cib *cib)
{
    qm_draft *d = g_new0(qm_draft, 1);
    g_autofree char *text = NULL;

    if (!qm__walk_parse(cib->text, "the CIB", &d->doc, NULL))
        g_error("out of memory"); /* it has been parsed before */
    text = qm__draft_text(d);
    d->before = g_ref_string_new(text);
    return d;
}

bool
qm__draft_load(int64_t deadline, qm_cib **ret_cib, qm_draft **ret,
               GError **error)
{
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__cib_load(deadline, &cib, error))
        return false;
    *ret = qm__draft_new(cib);
    if (ret_cib != NULL)
        *ret_cib = g_steal_pointer(&cib);
    return true;
}

qm_draft *
qm__draft_copy(const qm_draft *d)
{
    qm_draft copy = {xmlCopyDoc(d->doc, 1), g_ref_string_acquire(d->before)};

    return g_memdup2(&copy, sizeof copy);
}

void
qm__draft_free(qm_draft *d)
{
    if (d == NULL)
        return;
    xmlFreeDoc(d->doc);
    g_ref_string_release(d->before);
    g_free(d);
}

xmlNode *
qm__draft_root(const qm_draft *d)
{
    return xmlDocGetRootElement(d->doc);
}

char *
qm__draft_text(const qm_draft *d)
{
    char *text = qm__walk_text(d->doc, qm__draft_root(d));

    if (text == NULL)
        g_error("out of memory");
    return text;
}

/* Empty if an edit has brought in characters that XML does not allow. */
qm_cib *
qm__draft_model(const qm_draft *d)
{
    g_autofree char *text = qm__draft_text(d);
    qm_cib *cib = NULL;

    if (!qm__cib_parse(text, &cib, NULL))
        (void) qm__cib_parse("<cib/>", &cib, NULL);
    return cib;
}

bool
qm__draft_changed(const qm_draft *d)
{
    g_autofree char *after = qm__draft_text(d);

    return !qm__same(d->before, after);
}

/* Comparing the status would take most of the time. */
static void
omit_status(char *before, char *after)
{
    char *a = strstr(before, "<status>"), *b = strstr(after, "<status>");

    if (a == NULL || !qm__same(a, b))
        return;
    (void) g_strlcpy(a, "<status/></cib>", strlen(a));
    (void) g_strlcpy(b, "<status/></cib>", strlen(b));
}

bool
qm__draft_commit_if(const qm_draft *d, int64_t epoch, GError **error)
{
    g_autofree char *before = g_strdup(d->before), *after = qm__draft_text(d);
    int64_t admin = qm__arena_number(qm__draft_root(d), "admin_epoch", 0);

    omit_status(before, after);
    return qm__same(before, after) ||
           qm__cib_patch(before, after, admin, epoch, error);
}

bool
qm__draft_commit(const qm_draft *d, GError **error)
{
    return qm__draft_commit_if(d, QM_ANY_EPOCH, error);
}

/* --- resources ----------------------------------------------------------- */

static bool
is_taken(xmlNode *cib, const char *id)
{
    for (xmlNode *n = cib; n != NULL; n = qm__walk_next(cib, n))
        if (n->type == XML_ELEMENT_NODE && qm__walk_has(n, "id", id))
            return true;
    return false;
}

static xmlNode *
add_child(xmlNode *parent, const char *element, const char *suffix)
{
    g_autofree char *base = qm__walk_get(parent, "id");
    g_autofree char *id = g_strconcat(base, "-", suffix, NULL);

    for (unsigned i = 1; is_taken(xmlDocGetRootElement(parent->doc), id); i++) {
        g_free(id);
        id = g_strdup_printf("%s-%s-%u", base, suffix, i);
    }
    return qm__edit_add(parent, element, "id", id, NULL);
}

static void
set_value(qm_draft *d, const char *resource, bool meta, const char *name,
          const char *value)
{
    const char *kind = meta ? "meta_attributes" : "instance_attributes";
    xmlNode *primitive =
        qm__walk_find(qm__draft_root(d), "primitive", resource);
    xmlNode *first = NULL;
    bool found = false;

    if (primitive == NULL)
        return;
    QM_EACH (set, primitive->children) {
        xmlNode *pair = qm__edit_child(set, "nvpair", "name", name);
        bool plain = qm__walk_child(set, "rule") == NULL;

        if (!qm__walk_is(set, kind) || qm__walk_has(set, "id", NULL))
            continue;
        if (plain && first == NULL)
            first = set;
        if (plain && value != NULL && pair != NULL) {
            qm__edit_set(pair, "value", value, NULL);
            found = true;
        } else if (plain || meta) {
            while ((pair = qm__edit_child(set, "nvpair", "name", name)) != NULL)
                qm__walk_drop(pair);
        }
    }
    if (found || value == NULL)
        return;
    if (first == NULL)
        first = add_child(primitive, kind, kind);
    qm__edit_set(add_child(first, "nvpair", name), "name", name, "value", value,
                 NULL);
}

void
qm__draft_set_param(qm_draft *d, const char *resource, const char *name,
                    const char *value)
{
    set_value(d, resource, false, name, value);
}

void
qm__draft_set_meta(qm_draft *d, const char *resource, const char *name,
                   const char *value)
{
    set_value(d, resource, true, name, value);
}

/* --- placement ----------------------------------------------------------- */

static xmlNode *
constraints(const qm_draft *d)
{
    return qm__edit_section(qm__draft_root(d), "constraints");
}

void
qm__draft_drop_constraint(qm_draft *d, const char *id)
{
    QM_EACH (n, xmlFirstElementChild(constraints(d)))
        if (qm__walk_has(n, "id", id)) {
            qm__walk_drop(n);
            return;
        }
}

void
qm__draft_locate(qm_draft *d, const char *id, const char *resource,
                 const char *node, const char *score)
{
    qm__draft_drop_constraint(d, id);
    (void) qm__edit_add(constraints(d), "rsc_location", "id", id, "rsc",
                        resource, "node", node, "score", score, NULL);
}

void
qm__draft_colocate(qm_draft *d, const char *id, const char *resource,
                   const char *with, const char *score)
{
    qm__draft_drop_constraint(d, id);
    (void) qm__edit_add(constraints(d), "rsc_colocation", "id", id, "rsc",
                        resource, "with-rsc", with, "score", score, NULL);
}

void
qm__draft_order(qm_draft *d, const char *id, const char *first,
                const char *then)
{
    qm__draft_drop_constraint(d, id);
    (void) qm__edit_add(constraints(d), "rsc_order", "id", id, "first", first,
                        "first-action", "start", "then", then, "then-action",
                        "start", "kind", "Optional", "symmetrical", "false",
                        NULL);
}

void
qm__draft_release(qm_draft *d, const char *resource)
{
    g_autofree char *real = g_strconcat(QM_MOVE_PREFIX, resource, NULL);
    g_autofree char *simulated =
        g_strconcat(QM_SIMULATED_PREFIX, resource, NULL);

    qm__draft_drop_constraint(d, real);
    qm__draft_drop_constraint(d, simulated);
}

void
qm__draft_move(qm_draft *d, const char *prefix, const char *resource,
               const char *node)
{
    g_autofree char *id = g_strconcat(prefix, resource, NULL);
    g_autofree char *ban =
        g_strconcat("cli-ban-", resource, "-on-", node, NULL);

    qm__draft_release(d, resource);
    qm__draft_drop_constraint(d, ban);
    (void) qm__edit_add(constraints(d), "rsc_location", "id", id, "rsc",
                        resource, "role", "Started", "node", node, "score",
                        TEMPORARY_SCORE, NULL);
}

bool
qm__move_is_temporary(const qm_cib *cib, const char *resource)
{
    g_autofree char *id = g_strconcat(QM_MOVE_PREFIX, resource, NULL);

    if (g_hash_table_contains(cib->ids, id))
        QM_EACH (c, cib->constraints)
            if (qm__same(c->id, id))
                return qm__same(c->score, TEMPORARY_SCORE);
    return false;
}

void
qm__draft_keep_move(qm_draft *d, const char *resource)
{
    g_autofree char *id = g_strconcat(QM_MOVE_PREFIX, resource, NULL);
    xmlNode *c = qm__edit_child(constraints(d), "rsc_location", "id", id);

    if (c != NULL && qm__walk_has(c, "score", TEMPORARY_SCORE))
        qm__edit_set(c, "score", "INFINITY", NULL);
}

void
qm__draft_standby(qm_draft *d, const char *node, bool on)
{
    xmlNode *configured = qm__edit_node(qm__draft_root(d), node), *set;
    g_autofree char *id = NULL, *set_id = NULL, *pair_id = NULL;

    if (configured == NULL)
        return;
    QM_EACH_ELEMENT (pair, configured, "nvpair")
        if (qm__walk_has(pair, "name", "standby")) {
            qm__edit_set(pair, "value", on ? "on" : "off", NULL);
            return;
        }
    id = qm__walk_get(configured, "id");
    set_id = g_strconcat("nodes-", id, NULL);
    pair_id = g_strconcat(set_id, "-standby", NULL);
    set = qm__edit_ensure(configured, "instance_attributes", set_id);
    (void) qm__edit_add(set, "nvpair", "id", pair_id, "name", "standby",
                        "value", on ? "on" : "off", NULL);
}

/* crm_attribute may have put it into another set. */
void
qm__draft_set_property(qm_draft *d, const char *set, const char *name,
                       const char *value)
{
    xmlNode *config = qm__edit_section(qm__draft_root(d), "crm_config");
    xmlNode *pair = NULL, *own;

    QM_EACH_CHILD (any, config, "cluster_property_set")
        if (pair == NULL)
            pair = qm__edit_child(any, "nvpair", "name", name);
    own = qm__edit_ensure(config, "cluster_property_set", set);
    if (value == NULL)
        qm__walk_drop(pair);
    else if (pair != NULL)
        qm__edit_set(pair, "value", value, NULL);
    else
        (void) qm__edit_add(own, "nvpair", "id", name, "name", name, "value",
                            value, NULL);
    if (qm__walk_child(own, "nvpair") == NULL)
        qm__walk_drop(own);
}
