/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The only reader of the CIB's XML.
 */
#include "config.h"
#include "arena.h"
#include "cib-model.h"

#define TEXT(n, name) qm__arena_text(cib->arena, n, name)
#define APPEND(list)  QM_APPEND(cib->arena, list)

/* @n if it is such an element, or the one that it refers to; else NULL. */
static const xmlNode *
resolve(const xmlNode *n, const char *name)
{
    g_autofree char *ref = NULL;

    if (!qm__walk_is(n, name))
        return NULL;
    ref = qm__walk_get(n, "id-ref");
    return ref != NULL ? qm__walk_find(xmlDocGetRootElement(n->doc), name, ref)
                       : n;
}

/* Pacemaker's order of sets: the bootstrap options, then by score.  Rules are
 * not evaluated here, so other sets that have one come last. */
static int64_t
priority(const xmlNode *set)
{
    g_autofree char *score = qm__walk_get(set, "score");

    if (qm__walk_has(set, "id", "cib-bootstrap-options"))
        return QM_SCORE_INFINITY + 1;
    return qm__walk_child(set, "rule") != NULL ? QM_CONDITIONAL
                                               : qm__cib_score(score);
}

static void
read_sets(qm_cib *cib, const xmlNode *owner, const char *kind,
          const qm_attr **list)
{
    QM_EACH (n, owner != NULL ? owner->children : NULL) {
        const xmlNode *set = resolve(n, kind);
        qm_attr a = {.priority = set != NULL ? priority(set) : 0};

        QM_EACH (child, set != NULL ? set->children : NULL) {
            const xmlNode *pair = resolve(child, "nvpair");

            a.referenced = set != n || pair != child;
            if (pair != NULL && (a.name = TEXT(pair, "name")) != NULL &&
                (a.value = TEXT(pair, "value")) != NULL)
                *(qm_attr *) APPEND(*list) = a;
        }
    }
}

static void
read_node(qm_cib *cib, const xmlNode *n)
{
    qm_cib_node *node = APPEND(cib->nodes);

    node->name = TEXT(n, "uname");
    node->id = (uint32_t) qm__arena_number(n, "id", 0);
    node->remote = qm__walk_has(n, "type", "remote");
    read_sets(cib, n, "instance_attributes", &node->attributes);
    read_sets(cib, n, "utilization", &node->utilization);
}

/* --- resources ----------------------------------------------------------- */

static void
read_operations(qm_cib *cib, xmlNode *all, qm_cib_rsc *r)
{
    QM_EACH_ELEMENT (n, all, "op") {
        qm_cib_op *op = APPEND(r->ops);

        op->id = TEXT(n, "id");
        op->name = TEXT(n, "name");
        op->timeout = TEXT(n, "timeout");
        op->on_fail = TEXT(n, "on-fail");
        read_sets(cib, n, "instance_attributes", &op->params);
        read_sets(cib, n, "meta_attributes", &op->meta);
    }
}

/* The resource, already read, that @n's @attribute names. */
static const qm_cib_rsc *
named(const qm_cib *cib, const xmlNode *n, const char *attribute)
{
    g_autofree char *id = n != NULL ? qm__walk_get(n, attribute) : NULL;

    return id != NULL ? g_hash_table_lookup(cib->resources, id) : NULL;
}

static void
read_resource(qm_cib *cib, xmlNode *n, qm_rsc_kind kind)
{
    const qm_cib_rsc *up = named(cib, n->parent, "id");
    const qm_cib_rsc *t = named(cib, n, "template");
    qm_cib_rsc *r = kind == QM_RSC_PRIMITIVE
                        ? APPEND(cib->primitives)
                        : qm__arena_alloc(cib->arena, sizeof *r);

    *r = (qm_cib_rsc){
        .kind = kind, .id = TEXT(n, "id"), .parent = up, .template = t};
    if (up != NULL && up->kind == QM_RSC_GROUP) {
        r->group = up->id;
        r->clone = up->clone;
        for (const xmlNode *p = n->prev; p != NULL && r->earlier == NULL;
             p = p->prev)
            r->earlier = named(cib, p, "id");
    } else if (up != NULL && up->kind != QM_RSC_BUNDLE) {
        r->clone = up;
    }
    r->class = t != NULL ? t->class : TEXT(n, "class");
    r->provider = t != NULL ? t->provider : TEXT(n, "provider");
    r->type = t != NULL ? t->type : TEXT(n, "type");
    r->vm = qm__rsc_is_a(r, "ocf", "quickmig", "VirtualMachine");
    r->daemon = qm__rsc_is_a(r, "ocf", "quickmig", "Node");
    r->fence = qm__same(r->class, "stonith");
    read_sets(cib, n, "instance_attributes", &r->params);
    read_sets(cib, n, "meta_attributes", &r->meta);
    read_sets(cib, n, "utilization", &r->utilization);
    read_operations(cib, qm__walk_child(n, "operations"), r);
    g_hash_table_insert(cib->resources, (char *) r->id, r);
}

/* --- constraints --------------------------------------------------------- */

static void
read_rule(qm_cib *cib, xmlNode *n, qm_cib_rule *rule)
{
    rule->id = TEXT(n, "id");
    rule->score = TEXT(n, "score");
    rule->simple =
        xmlChildElementCount(n) == 1 && qm__walk_child(n, "expression") != NULL;
    QM_EACH_ELEMENT (child, n, "expression") {
        qm_cib_expression *e = APPEND(rule->expressions);

        e->attribute = TEXT(child, "attribute");
        e->operation = TEXT(child, "operation");
        e->value = TEXT(child, "value");
    }
}

static void
read_refs(qm_cib *cib, xmlNode *n, qm_cib_constraint *c)
{
    const xmlNode *set = NULL;
    unsigned sets = 0;

    QM_EACH_ELEMENT (child, n, c->type == QM_TAG ? "obj_ref" : "resource_ref") {
        qm_cib_ref *ref = APPEND(c->refs);

        sets += set != child->parent;
        set = child->parent;
        ref->id = TEXT(child, "id");
        ref->set = sets;
        ref->sequential = !qm__walk_has(set, "sequential", "false");
        ref->require_all = !qm__walk_has(set, "require-all", "false");
        ref->action = TEXT(set, "action");
        ref->role = TEXT(set, "role");
    }
}

static void
read_constraint(qm_cib *cib, xmlNode *n, qm_constraint_type type)
{
    qm_cib_constraint *c =
        type == QM_TAG ? APPEND(cib->tags) : APPEND(cib->constraints);

    c->type = type;
    c->id = TEXT(n, "id");
    c->rsc = TEXT(n, "rsc");
    c->score = TEXT(n, "score");
    c->node = TEXT(n, "node");
    c->rsc_pattern = TEXT(n, "rsc-pattern");
    c->resource_discovery = TEXT(n, "resource-discovery");
    c->with_rsc = TEXT(n, "with-rsc");
    c->with_rsc_role = TEXT(n, "with-rsc-role");
    c->first = TEXT(n, "first");
    c->first_action = TEXT(n, "first-action");
    c->then = TEXT(n, "then");
    c->then_action = TEXT(n, "then-action");
    c->kind = TEXT(n, "kind");
    c->ticket = TEXT(n, "ticket");
    read_refs(cib, n, c);
    QM_EACH (child, n->children)
        if (qm__walk_is(child, "rule"))
            read_rule(cib, child, APPEND(c->rules));
}

/* --- status section ------------------------------------------------------ */

/* A node that counts as offline is not asked whether a VM runs there, so both
 * spellings must be known: a word, and since Pacemaker 2.1.7 the time since
 * when, 0 for no.  The DC's is used, and the DC may change at any moment. */
static bool
says(const xmlNode *state, const char *attribute, const char *yes)
{
    g_autofree char *value = qm__walk_get(state, attribute);
    gint64 since;

    if (value == NULL)
        return false;
    return g_ascii_strcasecmp(value, yes) == 0 ||
           g_ascii_string_to_signed(value, 10, 1, G_MAXINT64, &since, NULL);
}

static void
read_action(qm_cib *cib, const xmlNode *n, qm_cib_action *a)
{
    a->resource = TEXT(n->parent, "id");
    a->provider = TEXT(n->parent, "provider");
    a->type = TEXT(n->parent, "type");
    a->id = TEXT(n, "id");
    a->operation = TEXT(n, "operation");
    a->migrate_target = TEXT(n, "migrate_target");
    a->exit_reason = TEXT(n, "exit-reason");
    a->magic = TEXT(n, "transition-magic");
    a->status = (int) qm__arena_number(n, "op-status", QM_EXEC_UNKNOWN);
    a->rc = (int) qm__arena_number(n, "rc-code", -1);
    a->interval_ms = qm__arena_number(n, "interval", -1);
    a->duration_ms = qm__arena_number(n, "exec-time", -1);
    a->time_s = qm__arena_number(n, "last-rc-change", -1);
}

static void
read_state(qm_cib *cib, xmlNode *n)
{
    qm_node_state *s = APPEND(cib->states);
    const xmlNode *next = xmlNextElementSibling(n);

    s->name = TEXT(n, "uname");
    s->online = says(n, "in_ccm", "true") && says(n, "crmd", "online");
    s->joined = qm__walk_has(n, "join", "member");
    s->expected_down = qm__walk_has(n, "expected", "down");
    s->expected_up = qm__walk_has(n, "expected", "member");
    /* In a part of the CIB it follows the node (cib-load.c). */
    s->has_history = qm__walk_child(n, "lrm") != NULL ||
                     (next != NULL && qm__same((char *) next->name, "lrm"));
    s->remote = qm__walk_has(n, "remote_node", "true");
    QM_EACH_ELEMENT (all, n, "transient_attributes")
        read_sets(cib, all, "instance_attributes", &s->attributes);
    QM_EACH_ELEMENT (op, n, "lrm_rsc_op")
        read_action(cib, op, APPEND(s->history));
}

static void
read_level(qm_cib *cib, xmlNode *n)
{
    qm_fencing_level *level = APPEND(cib->levels);

    level->devices = TEXT(n, "devices");
    level->target = TEXT(n, "target");
}

/* --- all of it ----------------------------------------------------------- */

static void
read_element(qm_cib *cib, xmlNode *n)
{
    static const char *const resources[] = {[QM_RSC_PRIMITIVE] = "primitive",
                                            [QM_RSC_GROUP] = "group",
                                            [QM_RSC_CLONE] = "clone",
                                            [QM_RSC_MASTER] = "master",
                                            [QM_RSC_BUNDLE] = "bundle"};
    static const char *const constraints[] = {[QM_LOCATION] = "rsc_location",
                                              [QM_COLOCATION] =
                                                  "rsc_colocation",
                                              [QM_ORDER] = "rsc_order",
                                              [QM_TICKET] = "rsc_ticket",
                                              [QM_TAG] = "tag"};
    const char *name = (const char *) n->name, *id = TEXT(n, "id");

    if (id != NULL && !qm__same(name, "node"))
        (void) g_hash_table_add(cib->ids, (char *) id);
    for (unsigned i = 0; id != NULL && i < G_N_ELEMENTS(resources); i++)
        if (qm__same(name, resources[i]))
            read_resource(cib, n, i);
    for (unsigned i = 0; i < G_N_ELEMENTS(constraints); i++)
        if (qm__same(name, constraints[i]))
            read_constraint(cib, n, i);
    if (qm__same(name, "node") && !qm__walk_has(n, "uname", NULL))
        read_node(cib, n);
    else if (qm__same(name, "rsc_defaults"))
        read_sets(cib, n, "meta_attributes", &cib->rsc_defaults);
    else if (qm__same(name, "op_defaults"))
        read_sets(cib, n, "meta_attributes", &cib->op_defaults);
    else if (qm__same(name, "fencing-level"))
        read_level(cib, n);
}

static void
read_cib(qm_cib *cib, xmlNode *root)
{
    const xmlNode *set = qm__walk_element(root, NULL, "cluster_property_set");

    cib->schema = TEXT(root, "validate-with");
    cib->epoch = qm__arena_number(root, "epoch", 0);
    cib->updates = qm__arena_number(root, "num_updates", 0);
    cib->quorum = qm__cib_bool(TEXT(root, "have-quorum"), false);
    if (set != NULL) {
        cib->property_set = TEXT(set, "id");
        read_sets(cib, set->parent, "cluster_property_set", &cib->properties);
    }
    QM_EACH_ELEMENT (n, root, "template") /* may come after their users */
        if (!qm__walk_has(n, "id", NULL))
            read_resource(cib, n, QM_RSC_TEMPLATE);
    QM_EACH_ELEMENT (n, root, "node_state")
        if (!qm__walk_has(n, "uname", NULL))
            read_state(cib, n);
    qm__walk_drop(qm__walk_child(root, "status"));
    for (xmlNode *n = root; n != NULL; n = qm__walk_next(root, n))
        if (n->type == XML_ELEMENT_NODE)
            read_element(cib, n);
}

bool
qm__cib_parse(const char *text, qm_cib **ret, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    qm_cib *cib;

    if (!qm__walk_parse(text, "the cluster's configuration", &doc, error))
        return false;
    *ret = cib = g_atomic_rc_box_new0(qm_cib);
    cib->arena = qm__arena_new();
    cib->text = qm__arena_string(cib->arena, text);
    cib->resources = g_hash_table_new(g_str_hash, g_str_equal);
    cib->ids = g_hash_table_new(g_str_hash, g_str_equal);
    read_cib(cib, xmlDocGetRootElement(doc));
    return true;
}

qm_cib *
qm__cib_ref(const qm_cib *cib)
{
    return g_atomic_rc_box_acquire((qm_cib *) cib);
}

static void
clear_cib(void *data)
{
    qm_cib *cib = data;

    g_hash_table_unref(cib->resources);
    g_hash_table_unref(cib->ids);
    qm__arena_free(cib->arena);
}

void
qm__cib_unref(qm_cib *cib)
{
    if (cib != NULL)
        g_atomic_rc_box_release_full(cib, clear_cib);
}
