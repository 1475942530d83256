/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "arena.h"
#include "cib-model.h"
#include "pacemaker/internal.h"
#include "status-model.h"

#define TEXT(n, name)  qm__arena_text(s->arena, n, name)
#define SCORE(n, name) qm__cib_score(TEXT(n, name))
#define IS(n, name)    qm__walk_has(n, name, "true")

static void
read_node(qm_status *s, const xmlNode *n, const qm_status_node **list)
{
    qm_status_node *node;

    if (qm__walk_has(n, "name", NULL))
        return;
    node = QM_APPEND(s->arena, *list);
    node->name = TEXT(n, "name");
    node->id = (uint32_t) qm__arena_number(n, "id", 0);
    node->online = IS(n, "online");
    node->pending = IS(n, "pending");
    node->unclean = IS(n, "unclean");
    node->shutdown = IS(n, "shutdown");
    node->standby = IS(n, "standby");
    node->standby_onfail = IS(n, "standby_onfail");
    node->maintenance = IS(n, "maintenance");
    node->red = qm__walk_has(n, "health", "red");
    node->container = TEXT(n, "id_as_resource");
}

static void
read_primitive(qm_status *s, xmlNode *n, qm_status_rsc *r)
{
    g_autoptr(GString) agent = g_string_new(TEXT(n, "resource_agent"));

    /* Builds that are compatible with 2.0 print "ocf::provider:type". */
    (void) g_string_replace(agent, "::", ":", 1);
    r->agent = qm__arena_string(s->arena, agent->str);
    r->vm = qm__same(r->agent, "ocf:quickmig:VirtualMachine");
    r->fence = g_str_has_prefix(r->agent, "stonith:");
    r->role = TEXT(n, "role");
    r->target_role = TEXT(n, "target_role");
    /* An action in progress is sometimes shown only as a role. */
    r->doing = TEXT(n, "pending");
    if (r->doing == NULL && r->role != NULL && g_str_has_suffix(r->role, "ing"))
        r->doing = r->role;
    r->active = IS(n, "active");
    r->failed = IS(n, "failed");
    r->blocked = IS(n, "blocked");
    r->orphaned = IS(n, "orphaned");
    r->managed = !qm__walk_has(n, "managed", "false");
    QM_EACH_ELEMENT (at, n, "node")
        read_node(s, at, &r->nodes);
}

static void
read_resources(qm_status *s, xmlNode *n, const qm_status_rsc *parent)
{
    bool primitive = qm__walk_is(n, "resource"),
         group = qm__walk_is(n, "group");
    bool clone = qm__walk_is(n, "clone") || qm__walk_is(n, "bundle");
    const char *id = primitive || group || clone ? TEXT(n, "id") : NULL;

    if (id != NULL) {
        qm_status_rsc *r = primitive ? QM_APPEND(s->arena, s->resources)
                                     : qm__arena_alloc(s->arena, sizeof *r);

        *r = (qm_status_rsc){.parent = parent, .id = id, .group = group};
        r->cloned = clone || (parent != NULL && parent->cloned);
        if (primitive)
            read_primitive(s, n, r);
        if (!g_hash_table_contains(s->by_id, id))
            g_hash_table_insert(s->by_id, (char *) id, r);
        parent = r;
    }
    QM_EACH (child, n->children)
        if (child->type == XML_ELEMENT_NODE)
            read_resources(s, child, parent);
}

static qm_status_fact *
add_fact(qm_status *s, qm_status_fact_kind kind, const char *id,
         const char *resource, const char *node)
{
    qm_status_fact *fact = QM_APPEND(s->arena, s->facts);

    *fact = (qm_status_fact){NULL, kind, id, resource, node, NULL};
    return fact;
}

static void
read_facts(qm_status *s, xmlNode *root)
{
    QM_EACH_ELEMENT (n, root, "ban")
        if (SCORE(n, "weight") == -QM_SCORE_INFINITY)
            add_fact(s, QM_STATUS_BAN, TEXT(n, "id"), TEXT(n, "resource"),
                     TEXT(n, "node"));
    QM_EACH_ELEMENT (n, root, "resource_history") {
        int64_t threshold = SCORE(n, "migration-threshold");

        if (threshold > 0 && SCORE(n, "fail-count") >= threshold)
            add_fact(s, QM_STATUS_THRESHOLD, NULL, TEXT(n, "id"),
                     TEXT(n->parent, "name"));
    }
    QM_EACH_ELEMENT (n, root, "ticket")
        if (qm__walk_has(n, "status", "granted") && !IS(n, "standby"))
            add_fact(s, QM_STATUS_TICKET, TEXT(n, "id"), NULL, NULL);
    QM_EACH_ELEMENT (n, root, "fence_event")
        if (!qm__walk_has(n, "status", "pending"))
            add_fact(s,
                     qm__walk_has(n, "status", "failed")
                         ? QM_STATUS_FENCING_FAILED
                         : QM_STATUS_FENCED,
                     NULL, NULL, TEXT(n, "target"))
                ->completed = TEXT(n, "completed");
}

static void
read_summary(qm_status *s, xmlNode *root)
{
    const xmlNode *dc = qm__walk_element(root, NULL, "current_dc");
    const xmlNode *options = qm__walk_element(root, NULL, "cluster_options");

    s->summary = dc != NULL && options != NULL;
    s->dc = IS(dc, "present");
    s->quorum = IS(dc, "with_quorum");
    s->no_quorum = qm__walk_has(dc, "with_quorum", "false");
    s->ignores_quorum = qm__walk_has(options, "no-quorum-policy", "ignore");
    s->maintenance = IS(options, "maintenance-mode");
    s->stop_all = IS(options, "stop-all-resources");
    s->opt_in = qm__walk_has(options, "symmetric-cluster", "false");
    s->fencing =
        IS(options, "stonith-enabled") || IS(options, "fencing-enabled");
    s->no_fencing = qm__walk_has(options, "stonith-enabled", "false");
}

qm_status *
qm__status_of_element(xmlNode *root)
{
    qm_status *s = g_new0(qm_status, 1);

    s->arena = qm__arena_new();
    s->by_id = g_hash_table_new(g_str_hash, g_str_equal);
    read_summary(s, root);
    QM_EACH_ELEMENT (n, root, "node")
        if (qm__walk_is(n->parent, "nodes"))
            read_node(s, n,
                      qm__walk_has(n, "type", "remote") ? &s->remotes
                                                        : &s->hosts);
    read_resources(s, root, NULL);
    read_facts(s, root);
    return s;
}

bool
qm__status_parse(const char *text, qm_status **ret, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;

    if (!qm__walk_parse(text, "the cluster's state", &doc, error))
        return false;
    *ret = qm__status_of_element(xmlDocGetRootElement(doc));
    return true;
}

void
qm__status_free(qm_status *s)
{
    if (s == NULL)
        return;
    g_hash_table_unref(s->by_id);
    qm__arena_free(s->arena);
    g_free(s);
}

/* --- lookups ------------------------------------------------------------- */

const qm_status_node *
qm__status_host(const qm_status *s, const char *name)
{
    QM_EACH (n, s != NULL ? s->hosts : NULL)
        if (qm__same(n->name, name))
            return n;
    return NULL;
}

const qm_status_rsc *
qm__status_primitive(const qm_status *s, const char *id)
{
    const qm_status_rsc *r =
        s != NULL && id != NULL ? g_hash_table_lookup(s->by_id, id) : NULL;

    return r != NULL && r->agent != NULL ? r : NULL;
}

bool
qm__status_runs_on(const qm_status_rsc *r, const char *node)
{
    QM_EACH (at, r->nodes)
        if (node == NULL || qm__same(at->name, node))
            return true;
    return false;
}

bool
qm__status_is_wanted(const qm_status_rsc *r)
{
    return r->target_role == NULL ||
           g_ascii_strcasecmp(r->target_role, "Stopped") != 0;
}

/* @text: "2027-01-02 06:32:48Z", or with " +01:00". */
static bool
is_before(const char *text, int64_t time_us)
{
    g_auto(GStrv) words = g_strsplit(text != NULL ? text : "", " ", 3);
    g_autofree char *iso =
        g_strv_length(words) >= 2
            ? g_strconcat(words[0], "T", words[1], words[2], NULL)
            : NULL;
    g_autoptr(GDateTime) time =
        iso != NULL ? g_date_time_new_from_iso8601(iso, NULL) : NULL;

    return time != NULL && g_date_time_to_unix(time) < time_us / G_USEC_PER_SEC;
}

bool
qm__fencing_failed_since(const qm_status *s, const char *node, int64_t since_us)
{
    QM_EACH (f, s->facts)
        if ((f->kind == QM_STATUS_FENCED ||
             f->kind == QM_STATUS_FENCING_FAILED) &&
            qm__same(f->node, node))
            return f->kind == QM_STATUS_FENCING_FAILED &&
                   !is_before(f->completed, since_us);
    return false;
}

bool
qm__any_fenced_since(const qm_status *s, int64_t since_us)
{
    QM_EACH (f, s->facts)
        if (f->kind == QM_STATUS_FENCED && !is_before(f->completed, since_us))
            return true;
    return false;
}
