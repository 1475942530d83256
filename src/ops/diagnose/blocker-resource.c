/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Why Pacemaker does not start one resource in a working cluster.  This only
 * explains a decision that Pacemaker has made.  A cause is named only if the
 * status shows it; otherwise the answer is "unknown".
 */
#include "config.h"
#include <string.h>
#include "blocker.h"
#include "ops/cluster/dependencies.h"
#include "hints/told.h"
#include "pacemaker/cib-read.h"

typedef struct {
    xmlNode *cib, *monitor, *constraints, *primitive;
    const char *id;
    char *group;            /* NULL: none */
    GArray *dependencies;   /* qm_dependency */
    GHashTable *capacities; /* "ATTRIBUTE NODE" to what is free; may be NULL */
    bool failover; /* it runs, and what it is colocated with moves along */
} subject;

static bool
is_true(const xmlNode *n, const char *name)
{
    return qm__walk_has(n, name, "true");
}

/* Does @n's @attribute name the resource or its group? */
static bool
names_it(const subject *s, const xmlNode *n, const char *attribute)
{
    return qm__walk_has(n, attribute, s->id) ||
           (s->group != NULL && qm__walk_has(n, attribute, s->group));
}

static int64_t
score_of(const xmlNode *n, const char *attribute)
{
    g_autofree char *text = qm__walk_get(n, attribute);

    return qm__cib_score(text);
}

/* --- dependencies -------------------------------------------------------- */

/* On @node; NULL: anywhere. */
static bool
runs_on(xmlNode *resource, const char *node)
{
    xmlNode *at = NULL;

    while ((at = qm__cib_next(resource, at, "node")) != NULL)
        if (node == NULL || qm__walk_has(at, "name", node))
            return true;
    return false;
}

/* A primitive, group, clone or bundle in the status; NULL: a tag or template.
 */
static xmlNode *
status_of(const subject *s, const char *id)
{
    xmlNode *all = qm__walk_child(s->monitor, "resources");

    for (xmlNode *n = all; n != NULL; n = qm__walk_next(all, n))
        if (!qm__walk_is(n, "node") && n->type == XML_ELEMENT_NODE &&
            qm__walk_has(n, "id", id))
            return n;
    return NULL;
}

/* All members of a group, or any instance of something else. */
static bool
is_active(xmlNode *status, bool promoted, const char *node)
{
    bool any = false, all = true;
    xmlNode *n = NULL;

    while ((n = qm__cib_next(status, n, "resource")) != NULL) {
        bool active =
            runs_on(n, node) && (!promoted || qm__names_promoted(n, "role"));

        any = any || active;
        all = all && active;
    }
    return qm__walk_is(status, "group") ? all : any;
}

static qm_blocker *
missing_dependency(const subject *s)
{
    for (guint i = 0; i < s->dependencies->len; i++) {
        const qm_dependency *d =
            &g_array_index(s->dependencies, qm_dependency, i);
        xmlNode *other = status_of(s, d->other);

        if (d->how != QM_APART && other != NULL &&
            !is_active(other, d->promoted, NULL))
            return qm__blocker_new(
                QM_BLOCKER_DEPENDENCY,
                g_strdup_printf("it depends on %s (%s), which is not %s",
                                d->other, d->source,
                                d->promoted ? "promoted" : "running"),
                g_strdup_printf("crm_resource --why --resource %s", d->other));
    }
    return NULL;
}

static qm_blocker *
missing_ticket(const subject *s)
{
    xmlNode *c = NULL;

    while ((c = qm__cib_next(s->constraints, c, "rsc_ticket")) != NULL) {
        g_autofree char *id = qm__walk_get(c, "ticket");
        const xmlNode *ticket;

        if (id == NULL || !names_it(s, c, "rsc"))
            continue;
        ticket = qm__walk_find(s->monitor, "ticket", id);
        if (ticket == NULL || !qm__walk_has(ticket, "status", "granted") ||
            is_true(ticket, "standby"))
            return qm__blocker_new(
                QM_BLOCKER_DEPENDENCY,
                g_strdup_printf("it depends on ticket %s, which is not granted",
                                id),
                g_strdup("crm_ticket --info"));
    }
    return NULL;
}

/* --- one node ------------------------------------------------------------ */

static qm_blocker *
node_state(const subject *s, const xmlNode *n, const char *node)
{
    g_autofree char *health = qm__cib_property(s->cib, "node-health-strategy");

    if (!is_true(n, "online") || is_true(n, "pending") ||
        is_true(n, "shutdown"))
        return qm__blocker_new(
            QM_BLOCKER_OFFLINE,
            g_strdup(is_true(n, "pending")  ? "still joining the cluster"
                     : is_true(n, "online") ? "shutting down"
                                            : "offline"),
            g_strdup_printf("systemctl start pacemaker   # on %s", node));
    if (is_true(n, "standby") || is_true(n, "standby_onfail"))
        return qm__blocker_new(QM_BLOCKER_STANDBY, g_strdup("in standby"),
                               g_strdup_printf("quickmig undrain %s", node));
    if (is_true(n, "maintenance"))
        return qm__blocker_new(
            QM_BLOCKER_MAINTENANCE, g_strdup("in maintenance mode"),
            g_strdup_printf(
                "crm_attribute --node %s --name maintenance --delete", node));
    if (qm__walk_has(n, "health", "red") && health != NULL &&
        strcmp(health, "none") != 0)
        return qm__blocker_new(QM_BLOCKER_INELIGIBLE,
                               g_strdup("node health is red"),
                               g_strdup("crm_mon -1A"));
    return NULL;
}

/* The rule that keeps a VM off the nodes whose quickmigd objects. */
static qm_blocker *
ineligible(const subject *s, xmlNode *location, const char *node)
{
    g_autofree char *verdict = g_strconcat(QM_TOLD_ELIGIBLE, s->id, NULL);
    g_autofree char *name = g_strconcat(QM_TOLD_REASON, s->id, NULL);
    xmlNode *n = NULL;
    char *reason;

    while ((n = qm__cib_next(location, n, "expression")) != NULL &&
           !qm__walk_has(n, "attribute", verdict))
        continue;
    if (n == NULL || (reason = qm__cib_transient(s->cib, node, name)) == NULL)
        return NULL;
    return qm__blocker_new(QM_BLOCKER_INELIGIBLE, reason,
                           g_strdup_printf("quickmig hosts %s", s->id));
}

/* crm_mon names a ban by its constraint or by its rule. */
static qm_blocker *
explain_ban(const subject *s, const xmlNode *ban, const char *node)
{
    g_autofree char *id = qm__walk_get(ban, "id");
    xmlNode *rule = qm__walk_find(s->constraints, "rule", id);
    xmlNode *location =
        rule != NULL ? rule : qm__walk_find(s->constraints, "rsc_location", id);
    qm_blocker *own = location != NULL ? ineligible(s, location, node) : NULL;

    if (own != NULL)
        return own;
    if (rule != NULL) {
        g_free(id);
        id = qm__walk_get(rule->parent, "id");
    }
    return qm__blocker_new(
        QM_BLOCKER_CONSTRAINT, g_strdup_printf("banned by constraint %s", id),
        g_str_has_prefix(id, "cli-ban-")
            ? g_strdup_printf("crm_resource --clear --resource %s",
                              s->group != NULL ? s->group : s->id)
            : g_strdup_printf("cibadmin --delete --xml-text '<rsc_location "
                              "id=\"%s\"/>'   # if it is no longer wanted",
                              id));
}

static qm_blocker *
banned(const subject *s, const char *node)
{
    xmlNode *bans = qm__walk_child(s->monitor, "bans"), *n = NULL;

    while (bans != NULL && (n = qm__cib_next(bans, n, "ban")) != NULL)
        if (names_it(s, n, "resource") && qm__walk_has(n, "node", node) &&
            score_of(n, "weight") == -QM_SCORE_INFINITY)
            return explain_ban(s, n, node);
    return NULL;
}

/* Pacemaker does not try a node again until its failures are cleaned up. */
static qm_blocker *
failed_before(const subject *s, const char *node)
{
    xmlNode *all = qm__walk_child(s->monitor, "node_history"), *n = NULL;

    while (all != NULL &&
           (n = qm__cib_next(all, n, "resource_history")) != NULL)
        if (qm__walk_has(n, "id", s->id) &&
            qm__walk_has(n->parent, "name", node) &&
            score_of(n, "migration-threshold") > 0 &&
            score_of(n, "fail-count") >= score_of(n, "migration-threshold"))
            return qm__blocker_new(
                QM_BLOCKER_INELIGIBLE,
                g_strdup(
                    "it has failed there, and reached its migration-threshold"),
                g_strdup_printf("crm_resource --cleanup --resource %s", s->id));
    return NULL;
}

static qm_blocker *
constraint_blocker(const subject *s, char *text)
{
    return qm__blocker_new(
        QM_BLOCKER_CONSTRAINT, text,
        g_strdup_printf("crm_resource --constraints --resource %s", s->id));
}

/* Rules and patterns might enable any node. */
static qm_blocker *
not_enabled(const subject *s, const char *node)
{
    const xmlNode *options = qm__cib_next(s->monitor, NULL, "cluster_options");
    xmlNode *n = NULL;

    if (!qm__walk_has(options, "symmetric-cluster", "false"))
        return NULL;
    while ((n = qm__cib_next(s->constraints, n, "rsc_location")) != NULL) {
        g_autofree char *resource = qm__walk_get(n, "rsc");

        if ((resource == NULL || names_it(s, n, "rsc")) &&
            (qm__walk_has(n, "node", node) || qm__walk_child(n, "rule")))
            return NULL;
    }
    return constraint_blocker(s, g_strdup("symmetric-cluster is false, and no "
                                          "location constraint allows it"));
}

static qm_blocker *
colocation(const subject *s, const char *node)
{
    for (guint i = 0; i < s->dependencies->len; i++) {
        const qm_dependency *d =
            &g_array_index(s->dependencies, qm_dependency, i);
        xmlNode *other =
            d->how == QM_APART || (d->how == QM_WITH && !s->failover)
                ? status_of(s, d->other)
                : NULL;

        if (other != NULL && is_active(other, d->promoted, NULL) &&
            is_active(other, d->promoted, node) == (d->how == QM_APART))
            return constraint_blocker(
                s, g_strdup_printf("%s %s %s", d->source,
                                   d->how == QM_APART ? "keeps it apart from"
                                                      : "keeps it with",
                                   d->other));
    }
    return NULL;
}

static int64_t
number(char *text)
{
    int64_t value = text != NULL ? g_ascii_strtoll(text, NULL, 10) : 0;

    g_free(text);
    return CLAMP(value, 0, G_MAXINT32);
}

/* Of utilization attribute @name.  A node that does not define it has none. */
static int64_t
count_free(const subject *s, const char *node, const char *name)
{
    g_autoptr(GHashTable) there =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
    xmlNode *resources = qm__cib_next(s->cib, NULL, "resources"), *n = NULL;
    int64_t left = number(
        qm__cib_value(s->cib, qm__cib_node(s->cib, node), "utilization", name));

    while ((n = qm__cib_next(s->monitor, n, "resource")) != NULL)
        if (runs_on(n, node))
            (void) g_hash_table_add(there, qm__walk_get(n, "id"));
    while ((n = qm__cib_next(resources, n, "primitive")) != NULL) {
        g_autofree char *id = qm__walk_get(n, "id");

        if (id != NULL && g_hash_table_contains(there, id))
            left -= number(qm__cib_utilization(s->cib, n, name));
    }
    return MAX(left, 0);
}

static int64_t
free_capacity(const subject *s, const char *node, const char *name)
{
    g_autofree char *key = g_strconcat(name, " ", node, NULL);
    int64_t *left;

    if (s->capacities == NULL)
        return count_free(s, node, name);
    left = g_hash_table_lookup(s->capacities, key);
    if (left == NULL) {
        left = g_new(int64_t, 1);
        *left = count_free(s, node, name);
        g_hash_table_insert(s->capacities, g_steal_pointer(&key), left);
    }
    return *left;
}

static qm_blocker *
lacks_capacity(const subject *s, const char *node)
{
    g_autofree char *strategy = qm__cib_property(s->cib, "placement-strategy");
    xmlNode *needs = qm__walk_child(s->primitive, "utilization"), *n = NULL;

    if (strategy == NULL || strcmp(strategy, "default") == 0 || needs == NULL)
        return NULL;
    while ((n = qm__cib_next(needs, n, "nvpair")) != NULL) {
        g_autofree char *name = qm__walk_get(n, "name");
        int64_t needed = number(qm__walk_get(n, "value"));
        int64_t left = name != NULL ? free_capacity(s, node, name) : needed;

        if (left < needed)
            return qm__blocker_new(
                QM_BLOCKER_CAPACITY,
                g_strdup_printf("not enough capacity (%s: needs "
                                "%" G_GINT64_FORMAT ", %" G_GINT64_FORMAT
                                " free)",
                                name, needed, left),
                g_strdup("quickmig capacity"));
    }
    return NULL;
}

static qm_blocker *
blocker_of_node(const subject *s, const xmlNode *n, const char *node)
{
    static qm_blocker *(*const tests[])(const subject *, const char *) = {
        banned, failed_before, not_enabled, colocation, lacks_capacity};
    qm_blocker *found = node_state(s, n, node);

    for (size_t i = 0; found == NULL && i < G_N_ELEMENTS(tests); i++)
        found = tests[i](s, node);
    return found;
}

/* --- all nodes ----------------------------------------------------------- */

/* "n1: offline; n2, n3: in standby", with the fix of the most specific one. */
static qm_blocker *
combine(const GPtrArray *blockers, const char *title)
{
    GString *text = g_string_new(title);
    const qm_blocker *main = blockers->pdata[0];
    qm_blocker *all;

    for (guint i = 0; i < blockers->len; i++) {
        const qm_blocker *b = blockers->pdata[i];
        const qm_blocker *next =
            i + 1 < blockers->len ? blockers->pdata[i + 1] : NULL;

        if (main->kind == QM_BLOCKER_OFFLINE ||
            (b->kind > main->kind && b->kind != QM_BLOCKER_OFFLINE))
            main = b;
        if (next != NULL && strcmp(next->text, b->text) == 0)
            g_string_append_printf(text, "%s, ", b->node);
        else
            g_string_append_printf(text, "%s: %s%s", b->node, b->text,
                                   next != NULL ? "; " : "");
    }
    all = qm__blocker_new(main->kind, g_string_free(text, FALSE),
                          g_strdup(main->fix));
    all->each_node = true;
    return all;
}

/* Nodes come first: a dependency may be stopped just because the resource
 * cannot run anywhere. */
static qm_blocker *
explain(const subject *s, const char *const *failed)
{
    g_autoptr(GPtrArray) blockers =
        g_ptr_array_new_with_free_func((GDestroyNotify) qm__blocker_free);
    qm_blocker *found;
    xmlNode *n = NULL;

    while ((n = qm__cib_next_host(s->monitor, n)) != NULL) {
        g_autofree char *node = qm__walk_get(n, "name");

        if (node == NULL || g_strv_contains(failed, node))
            continue;
        found = blocker_of_node(s, n, node);
        if (found == NULL) {
            found = missing_dependency(s);
            return found != NULL ? found : missing_ticket(s);
        }
        found->node = g_steal_pointer(&node);
        g_ptr_array_add(blockers, found);
    }
    if (blockers->len == 0)
        return NULL;
    return combine(blockers, failed[0] != NULL ? "no other node may run it: "
                                               : "no node may run it: ");
}

static qm_blocker *
unmanaged(const subject *s)
{
    g_autofree char *value = qm__cib_meta(s->cib, s->primitive, "maintenance");
    bool maintenance = qm__cib_bool(value, false);
    const char *name = maintenance ? "maintenance" : "is-managed";

    return qm__blocker_new(
        QM_BLOCKER_UNMANAGED,
        g_strdup_printf("Pacemaker does not manage it (%s=%s)", name,
                        maintenance ? "true" : "false"),
        g_strdup_printf("crm_resource --resource %s --meta --set-parameter %s "
                        "--parameter-value %s",
                        s->id, name, maintenance ? "false" : "true"));
}

/* False: there is no such resource.  Clear @s in any case. */
static bool
subject_init(subject *s, xmlNode *cib, xmlNode *monitor, const char *id)
{
    *s = (subject){.cib = cib,
                   .monitor = monitor,
                   .id = id,
                   .constraints = qm__cib_next(cib, NULL, "constraints"),
                   .primitive = qm__walk_find(cib, "primitive", id)};
    if (s->primitive == NULL || s->constraints == NULL)
        return false;
    if (qm__walk_is(s->primitive->parent, "group"))
        s->group = qm__walk_get(s->primitive->parent, "id");
    s->dependencies = qm__dependencies_read(s->constraints, s->primitive);
    return true;
}

static void
subject_clear(subject *s)
{
    g_clear_pointer(&s->dependencies, g_array_unref);
    g_free(s->group);
}
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(subject, subject_clear)

qm_blocker *
qm__blocker_of_resource(xmlNode *cib, xmlNode *monitor, const char *resource,
                        const char *const *failed)
{
    g_auto(subject) s = {0};
    const xmlNode *status;

    if (!subject_init(&s, cib, monitor, resource) ||
        (status = status_of(&s, resource)) == NULL)
        return NULL;
    if (qm__walk_has(status, "managed", "false") && !is_true(status, "blocked"))
        return unmanaged(&s);
    return explain(&s, failed);
}

GPtrArray *
qm__blockers_of_failover(xmlNode *cib, xmlNode *monitor, const char *resource,
                         GHashTable *capacities)
{
    GPtrArray *blockers =
        g_ptr_array_new_with_free_func((GDestroyNotify) qm__blocker_free);
    g_auto(subject) s = {0};
    xmlNode *n = NULL;

    if (!subject_init(&s, cib, monitor, resource))
        return blockers;
    s.failover = true;
    s.capacities = capacities;
    while ((n = qm__cib_next_host(monitor, n)) != NULL) {
        g_autofree char *node = qm__walk_get(n, "name");
        qm_blocker *found = node != NULL ? blocker_of_node(&s, n, node) : NULL;

        if (found == NULL)
            continue;
        found->node = g_steal_pointer(&node);
        g_ptr_array_add(blockers, found);
    }
    return blockers;
}
