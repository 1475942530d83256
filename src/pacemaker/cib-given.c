/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * How a parameter comes to its agent is Pacemaker's business: templates,
 * groups, clones, references, scores of sets, rules about nodes, time and
 * attributes.  So its scheduler is asked: what would you tell the agents if
 * this node had just come, and nothing were known of any resource?  It then
 * plans a probe of each, with all parameters.  One run for all resources, which
 * takes some 30 ms of CPU for one and 45 ms for 300.
 *
 * crm_resource --digests says the same of one resource, for 60 ms each; the
 * library below both is not open to others any more from Pacemaker 3 on.
 *
 * Nothing is asked of the cluster, and nothing is changed in it.
 */
#include "config.h"
#include <string.h>
#include "base/fail.h"
#include "cib-given.h"
#include "internal.h"
#include "pacemaker/edit/elements.h"

#define CIB_TEXT   "the cluster's configuration"
#define GRAPH_TEXT "crm_simulate's transition graph"
#define PROBE      "_monitor_0"
#define DAEMON     "" /* instead of its id, which is of no interest */

/* --- the question -------------------------------------------------------- */

/* Moves what is below @parent to @cut, but for elements @name whose uname is
 * @node. */
static void
keep_only(xmlNode *parent, const char *name, const char *node, xmlNode *cut)
{
    xmlNode *next;

    for (xmlNode *n = parent != NULL ? parent->children : NULL; n != NULL;
         n = next) {
        next = n->next;
        if (name != NULL && qm__walk_is(n, name) &&
            qm__walk_has(n, "uname", node))
            continue;
        xmlUnlinkNode(n);
        (void) xmlAddChild(cut, n);
    }
}

/* Nothing else has to do with parameters; what refers to what was cut out would
 * not be valid any more. */
static void
keep_sections(xmlNode *configuration, xmlNode *cut)
{
    static const char *const needed[] = {"crm_config",  "nodes",
                                         "resources",   "constraints",
                                         "op_defaults", "rsc_defaults"};
    xmlNode *next;

    for (xmlNode *n = configuration->children; n != NULL; n = next) {
        bool keep = n->type == XML_TEXT_NODE;

        next = n->next;
        for (size_t i = 0; i < G_N_ELEMENTS(needed); i++)
            keep = keep || qm__walk_is(n, needed[i]);
        if (keep)
            continue;
        xmlUnlinkNode(n);
        (void) xmlAddChild(cut, n);
    }
}

/* Parameters may refer to what was cut out, a rule in a constraint for
 * instance: that takes the place of the first one that does. */
static void
bring_back(xmlNode *cib, xmlNode *cut)
{
    for (xmlNode *n = cib; n != NULL; n = qm__walk_next(cib, n)) {
        g_autofree char *id = qm__walk_get(n, "id-ref");
        const char *name = (const char *) n->name;
        xmlNode *target;

        if (id == NULL || qm__walk_find(cib, name, id) != NULL)
            continue;
        target = qm__walk_find(cut, name, id);
        if (target == NULL)
            continue;
        xmlUnlinkNode(target);
        (void) xmlReplaceNode(n, target);
        xmlFreeNode(n);
        n = target;
    }
}

/* Rules may ask for its attributes.  One of them has it fenced. */
static void
clean_attributes(xmlNode *state)
{
    xmlNode *next;

    for (xmlNode *n = state->children; n != NULL; n = next) {
        next = n->next;
        if (!qm__walk_is(n, "transient_attributes"))
            qm__walk_drop(n);
    }
    for (xmlNode *n = state; n != NULL; n = next) {
        next = qm__walk_next(state, n);
        if (qm__walk_is(n, "nvpair") && qm__walk_has(n, "name", "terminate"))
            qm__walk_drop(n);
    }
}

/* The node is a member, and nothing has been run on it. */
static void
make_member(xmlNode *cib, const xmlNode *configured, const char *node,
            xmlNode *cut)
{
    xmlNode *status = qm__edit_ensure(cib, "status", NULL), *state;
    g_autofree char *id = qm__walk_get(configured, "id");

    keep_only(status, "node_state", node, cut);
    state = qm__edit_ensure(status, "node_state", NULL);
    clean_attributes(state);
    qm__edit_set(state, "id", id, "uname", node, "in_ccm", "true", "crmd",
                 "online", "join", "member", "expected", "member", NULL);
}

/* The same configuration, for a cluster of this one node.  Properties and
 * constraints say when and where something runs, not with which parameters. */
static bool
ask_of(xmlNode *cib, const char *node, GError **error)
{
    xmlNode *configuration = qm__walk_child(cib, "configuration");
    xmlNode *configured = qm__edit_node(cib, node), *cut;
    g_autofree char *uname = NULL;

    if (configuration == NULL || configured == NULL)
        return qm__fail(error, QM_ERROR_NOT_FOUND,
                        "the cluster's configuration has no node %s", node);
    node = uname = qm__walk_get(configured, "uname"); /* in the CIB's case */
    cut = xmlNewDocNode(cib->doc, NULL, (const xmlChar *) "cut", NULL);
    keep_sections(configuration, cut);
    keep_only(configured->parent, "node", node, cut);
    keep_only(qm__walk_child(configuration, "crm_config"), NULL, NULL, cut);
    keep_only(qm__walk_child(configuration, "constraints"), NULL, NULL, cut);
    make_member(cib, configured, node, cut);
    qm__edit_set(cib, "have-quorum", "1", NULL);
    bring_back(cib, cut);
    xmlFreeNode(cut);
    return true;
}

bool
qm__cib_graph(const char *cib, int64_t deadline, char **ret_graph,
              GError **error)
{
    static const char *const argv[] = {"crm_simulate",
                                       "--run",
                                       "--quiet",
                                       "--output-to=/dev/null",
                                       "--xml-pipe",
                                       "--save-graph=/dev/stdout",
                                       NULL};
    g_autofree char *out = NULL, *err = NULL;
    int code;

    if (!qm__tool_simulate(argv, cib, deadline, &code, &out, &err, error))
        return false;
    if (code == 0) {
        *ret_graph = g_steal_pointer(&out);
        return true;
    }
    return qm__fail(error, QM_ERROR_IO,
                    "Pacemaker's scheduler cannot simulate the cluster: %s "
                    "(crm_simulate, exit %d)",
                    g_strdelimit(g_strstrip(err), "\r\n", ' '), code);
}

/* --- the answer ---------------------------------------------------------- */

static GHashTable *
pairs_of(const xmlNode *attributes)
{
    GHashTable *pairs =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);

    QM_EACH (a, attributes != NULL ? attributes->properties : NULL) {
        const char *name = (const char *) a->name;

        if (!g_str_has_prefix(name, "CRM_meta_") &&
            strcmp(name, "crm_feature_set") != 0)
            g_hash_table_insert(pairs, g_strdup(name),
                                qm__walk_get(attributes, name));
    }
    return pairs;
}

/* A clone has a probe for each instance: all are told the same. */
static void
take_probe(qm_given *given, const xmlNode *op)
{
    g_autofree char *key = qm__walk_get(op, "operation_key");
    const xmlNode *primitive = qm__walk_child(op, "primitive");
    g_autofree char *id =
        primitive != NULL ? qm__walk_get(primitive, "id") : NULL;

    if (key == NULL || id == NULL || !g_str_has_suffix(key, PROBE) ||
        !qm__walk_has(primitive, "provider", "quickmig"))
        return;
    g_hash_table_insert(given,
                        qm__walk_has(primitive, "type", "Node")
                            ? g_strdup(DAEMON)
                            : g_steal_pointer(&id),
                        pairs_of(qm__walk_child(op, "attributes")));
}

static qm_given *
given_new(void)
{
    return g_hash_table_new_full(g_str_hash, g_str_equal, g_free,
                                 (GDestroyNotify) g_hash_table_unref);
}

static bool
read_graph(const char *text, qm_given **ret, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;

    if (!qm__walk_parse(text, GRAPH_TEXT, &doc, error))
        return false;
    *ret = given_new();
    QM_EACH_ELEMENT (op, xmlDocGetRootElement(doc), "rsc_op")
        take_probe(*ret, op);
    return true;
}

bool
qm__cib_given(const char *cib, const char *node, int64_t deadline,
              qm_given **ret, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    g_autofree char *question = NULL, *graph = NULL;
    xmlNode *root;

    if (!qm__walk_parse(cib, CIB_TEXT, &doc, error))
        return false;
    root = xmlDocGetRootElement(doc);
    if (qm__walk_element(root, NULL, "primitive") == NULL) {
        *ret = given_new();
        return true;
    }
    if (!ask_of(root, node, error))
        return false;
    question = qm__walk_text(doc, root);
    return qm__cib_graph(question, deadline, &graph, error) &&
           read_graph(graph, ret, error);
}

/* --- without the scheduler ----------------------------------------------- */

/* NULL: more than its own, unconditional values are involved. */
static GHashTable *
literal_pairs(const qm_cib_rsc *r)
{
    g_autoptr(GHashTable) pairs =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);

    if (r->template != NULL)
        return NULL;
    for (const qm_cib_rsc *up = r->parent; up != NULL; up = up->parent)
        if (up->params != NULL || up->kind == QM_RSC_BUNDLE)
            return NULL;
    QM_EACH (op, r->ops)
        if (op->params != NULL)
            return NULL;
    QM_EACH (a, r->params)
        if (a->priority == QM_CONDITIONAL || a->value[0] == '#' ||
            !g_ascii_islower(a->name[0]) ||
            !g_hash_table_insert(pairs, g_strdup(a->name), g_strdup(a->value)))
            return NULL;
    return g_steal_pointer(&pairs);
}

/* Pacemaker passes no meta attribute of a resource to its agent. */
static void
add_addresses(const qm_cib *cib, qm_given *given)
{
    QM_EACH (r, cib->primitives) {
        GHashTable *pairs = r->vm ? g_hash_table_lookup(given, r->id) : NULL;
        const char *vault = qm__attr(r->meta, QM_META_VAULT);

        if (pairs != NULL && vault != NULL &&
            !g_hash_table_contains(pairs, "vault"))
            g_hash_table_insert(pairs, g_strdup("vault"), g_strdup(vault));
    }
}

qm_given *
qm__given_literal(const qm_cib *cib)
{
    g_autoptr(qm_given) given = given_new();

    if (strstr(cib->text, " id-ref=") != NULL)
        return NULL;
    QM_EACH (r, cib->primitives) {
        GHashTable *pairs;

        if (!r->vm && !r->daemon)
            continue;
        pairs = literal_pairs(r);
        if (pairs == NULL)
            return NULL;
        g_hash_table_insert(given, g_strdup(r->vm ? r->id : DAEMON), pairs);
    }
    add_addresses(cib, given);
    return g_steal_pointer(&given);
}

bool
qm__given_of(const qm_cib *cib, const char *node, int64_t deadline,
             qm_given **ret, GError **error)
{
    g_autofree char *key =
        g_strdup_printf("given %s %u", node, g_str_hash(cib->text));
    qm_given *given = qm__read_cache_get(key);

    if (given == NULL && qm__cib_node(cib, node) != NULL)
        given = qm__given_literal(cib);
    if (given == NULL) {
        if (!qm__cib_given(cib->text, node, deadline, &given, error))
            return false;
        add_addresses(cib, given);
        qm__read_cache_put(key, given, (GBoxedCopyFunc) g_hash_table_ref,
                           (GDestroyNotify) g_hash_table_unref);
    }
    *ret = given;
    return true;
}

/* --- lookups ------------------------------------------------------------- */

void
qm__given_free(qm_given *given)
{
    if (given != NULL)
        g_hash_table_unref(given);
}

const char *
qm__given_get(const qm_given *given, const char *resource, const char *name)
{
    GHashTable *pairs =
        given != NULL ? g_hash_table_lookup((GHashTable *) given, resource)
                      : NULL;

    return pairs != NULL ? g_hash_table_lookup(pairs, name) : NULL;
}

const char *
qm__given_setting(const qm_given *given, const char *name)
{
    return qm__given_get(given, DAEMON, name);
}

GStrv
qm__given_environment(const qm_given *given, const char *resource)
{
    GHashTable *pairs = g_hash_table_lookup((GHashTable *) given, resource);
    g_autoptr(GStrvBuilder) list = g_strv_builder_new();
    GHashTableIter iter;
    gpointer name, value;

    if (pairs == NULL)
        return NULL;
    g_hash_table_iter_init(&iter, pairs);
    while (g_hash_table_iter_next(&iter, &name, &value)) {
        g_autofree char *line =
            g_strconcat(QM_RESKEY, (char *) name, "=", (char *) value, NULL);

        g_strv_builder_add(list, line);
    }
    return g_strv_builder_end(list);
}

qm_config *
qm__given_config(const qm_given *given, const char *resource)
{
    g_auto(GStrv) environment =
        given != NULL ? qm__given_environment(given, resource) : NULL;

    return environment != NULL ? qm__config_new(environment, QM_RESKEY) : NULL;
}
