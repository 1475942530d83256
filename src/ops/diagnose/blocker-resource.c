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
#include "pacemaker/fail-count.h"
#include "pacemaker/model/published.h"
#include "pacemaker/simulate/effect-cause.h"

typedef struct {
    const qm_cib *cib;
    const qm_status *monitor;
    const qm_cib_rsc *primitive;
    const char *id;
    const char *group;    /* NULL: none */
    GArray *dependencies; /* qm_dependency */
    bool failover; /* it runs, and what it is colocated with moves along */
} subject;

/* Is @name the resource or its group? */
static bool
names_it(const subject *s, const char *name)
{
    return name != NULL && (qm__same(name, s->id) || qm__same(name, s->group));
}

/* --- dependencies -------------------------------------------------------- */

/* A primitive, group, clone or bundle in the status; NULL: a tag or template.
 */
static const qm_status_rsc *
status_of(const subject *s, const char *id)
{
    return g_hash_table_lookup(s->monitor->by_id, id);
}

/* All members of a group, or any instance of something else. */
static bool
is_active(const subject *s, const qm_status_rsc *status, bool promoted,
          const char *node)
{
    bool any = false, all = true;

    QM_EACH (n, s->monitor->resources) {
        const qm_status_rsc *up = n;
        bool active;

        while (up != NULL && up != status)
            up = up->parent;
        if (up == NULL)
            continue;
        active = qm__status_runs_on(n, node) &&
                 (!promoted || qm__names_promoted(n->role));
        any = any || active;
        all = all && active;
    }
    return status->group ? all : any;
}

/* What starts @other.  It may itself wait for something. */
static char *
start_fix(const subject *s, const qm_status_rsc *other)
{
    const qm_cib_rsc *r = g_hash_table_lookup(s->cib->resources, other->id);

    if (r != NULL && qm__cib_is_stopped(s->cib, r))
        return g_strdup_printf("crm_resource --resource %s --meta "
                               "--set-parameter target-role "
                               "--parameter-value Started",
                               other->id);
    QM_EACH (f, s->monitor->facts) {
        const qm_cib_rsc *failed = f->kind == QM_STATUS_THRESHOLD
                                       ? qm__cib_primitive(s->cib, f->resource)
                                       : NULL;

        if (failed != NULL && qm__rsc_within(failed, other->id))
            return g_strdup_printf("crm_resource --cleanup --resource %s   # "
                                   "after fixing its failure: see crm_mon -1rf",
                                   other->id);
    }
    return g_strdup_printf("crm_resource --why --resource %s", other->id);
}

static qm_blocker *
missing_dependency(const subject *s)
{
    QM_EACH_ITEM (const qm_dependency, d, s->dependencies) {
        const qm_status_rsc *other = status_of(s, d->other);

        if (d->how != QM_APART && other != NULL &&
            !is_active(s, other, d->promoted, NULL))
            return qm__blocker_new(
                QM_BLOCKER_DEPENDENCY,
                g_strdup_printf("it depends on %s (%s), which is not %s",
                                d->other, d->source,
                                d->promoted ? "promoted" : "running"),
                start_fix(s, other));
    }
    return NULL;
}

static qm_blocker *
missing_ticket(const subject *s)
{
    QM_EACH (c, s->cib->constraints) {
        bool granted = false;

        if (c->ticket == NULL || !names_it(s, c->rsc))
            continue;
        QM_EACH (f, s->monitor->facts)
            granted |=
                f->kind == QM_STATUS_TICKET && qm__same(f->id, c->ticket);
        if (!granted)
            return qm__blocker_new(
                QM_BLOCKER_DEPENDENCY,
                g_strdup_printf("it depends on ticket %s, which is not granted",
                                c->ticket),
                g_strdup("crm_ticket --info"));
    }
    return NULL;
}

/* --- one node ------------------------------------------------------------ */

/* A transient attribute overrides a permanent one. */
static char *
attribute_fix(const qm_cib *cib, const char *node, const char *name,
              const char *change)
{
    return g_strdup_printf(
        "crm_attribute --node %s --name '%s'%s %s", node, name,
        qm__cib_transient(cib, node, name) != NULL ? " --lifetime reboot" : "",
        change);
}

static const char *
red_attribute(const qm_attr *attributes)
{
    QM_EACH (a, attributes)
        if (g_str_has_prefix(a->name, "#health") &&
            (g_ascii_strcasecmp(a->value, "red") == 0 ||
             qm__cib_score(a->value) < 0))
            return a->name;
    return NULL;
}

static qm_blocker *
unhealthy(const qm_cib *cib, const char *node)
{
    const qm_cib_node *n = qm__cib_node(cib, node);
    const char *name = n != NULL ? red_attribute(n->attributes) : NULL;

    QM_EACH (state, cib->states)
        if (qm__same(state->name, node))
            name = red_attribute(state->attributes) ?: name;
    if (name == NULL || strchr(name, '\'') != NULL)
        return qm__blocker_new(QM_BLOCKER_INELIGIBLE,
                               g_strdup("node health is red"),
                               g_strdup("cibadmin --query | grep '#health'"));
    return qm__blocker_new(
        QM_BLOCKER_INELIGIBLE, g_strdup_printf("node health is red (%s)", name),
        attribute_fix(cib, node, name, "--update green   # after the repair"));
}

qm_blocker *
qm__blocker_of_node_state(const qm_cib *cib, const qm_status_node *n)
{
    const char *node = n->name;
    const char *health = qm__cib_property(cib, "node-health-strategy");

    if (!n->online || n->pending || n->shutdown)
        return qm__blocker_new(
            QM_BLOCKER_OFFLINE,
            g_strdup(n->pending  ? "still joining the cluster"
                     : n->online ? "shutting down"
                                 : "offline"),
            g_strdup_printf("systemctl start pacemaker   # on %s", node));
    if (n->standby_onfail)
        return qm__blocker_new(
            QM_BLOCKER_STANDBY, g_strdup("in standby after a failure"),
            g_strdup_printf("crm_resource --cleanup --node %s", node));
    if (n->standby)
        return qm__blocker_new(QM_BLOCKER_STANDBY, g_strdup("in standby"),
                               g_strdup_printf("quickmig undrain %s", node));
    if (n->maintenance)
        return qm__blocker_new(
            QM_BLOCKER_MAINTENANCE, g_strdup("in maintenance mode"),
            attribute_fix(cib, node, "maintenance", "--delete"));
    if (n->red && health != NULL && strcmp(health, "none") != 0)
        return unhealthy(cib, node);
    return NULL;
}

/* The rule that keeps a VM off the nodes whose quickmigd objects. */
static qm_blocker *
ineligible(const subject *s, const qm_cib_rule *rule, const char *node)
{
    g_autofree char *verdict = g_strconcat(QM_TOLD_ELIGIBLE, s->id, NULL);
    g_autofree char *name = g_strconcat(QM_TOLD_REASON, s->id, NULL);
    const char *reason = qm__cib_transient(s->cib, node, name);

    QM_EACH (e, rule->expressions)
        if (reason != NULL && qm__same(e->attribute, verdict))
            return qm__blocker_new(
                QM_BLOCKER_INELIGIBLE, g_strdup(reason),
                qm__host_fix(reason, node, s->id)
                    ?: g_strdup_printf("quickmig hosts %s", s->id));
    return NULL;
}

static char *
deletion(const char *element, const char *id)
{
    return g_strdup_printf("cibadmin --delete --xml-text '<%s id=\"%s\"/>'   # "
                           "if it is no longer wanted",
                           element, id);
}

/* crm_mon names a ban by its constraint or by its rule. */
static qm_blocker *
explain_ban(const subject *s, const char *ban, const char *node)
{
    const char *id = ban;
    qm_blocker *own;

    QM_EACH (c, s->cib->constraints)
        QM_EACH (rule, c->rules) {
            if (!qm__same(rule->id, ban) && !qm__same(c->id, ban))
                continue;
            if ((own = ineligible(s, rule, node)) != NULL)
                return own;
            id = c->id;
        }
    return qm__blocker_new(
        QM_BLOCKER_CONSTRAINT, g_strdup_printf("banned by constraint %s", id),
        g_str_has_prefix(id, "cli-ban-")
            ? g_strdup_printf("crm_resource --clear --resource %s",
                              s->group != NULL ? s->group : s->id)
            : deletion("rsc_location", id));
}

static qm_blocker *
banned(const subject *s, const char *node)
{
    QM_EACH (f, s->monitor->facts)
        if (f->kind == QM_STATUS_BAN && names_it(s, f->resource) &&
            qm__same(f->node, node))
            return explain_ban(s, f->id, node);
    return NULL;
}

/* Pacemaker does not try a node again until its failures are cleaned up. */
static qm_blocker *
failed_before(const subject *s, const char *node)
{
    const qm_cib_action *hard = qm__hard_failure(s->cib, s->id, node);

    if (hard != NULL)
        return qm__blocker_new(
            QM_BLOCKER_INELIGIBLE,
            g_strdup(
                qm__probe_lacked_agent(s->cib, s->id, node)
                    ? "quickmig was not installed there when Pacemaker probed "
                      "it"
                    : "it has failed there, and Pacemaker does not try again"),
            g_strdup_printf("crm_resource --cleanup --resource %s --node %s",
                            s->id, node));
    QM_EACH (f, s->monitor->facts)
        if (f->kind == QM_STATUS_THRESHOLD && qm__same(f->resource, s->id) &&
            qm__same(f->node, node))
            return qm__blocker_new(
                QM_BLOCKER_INELIGIBLE,
                g_strdup(
                    "it has failed there, and reached its migration-threshold"),
                g_strdup_printf("crm_resource --cleanup --resource %s", s->id));
    return NULL;
}

/* Rules and patterns might enable any node. */
static qm_blocker *
not_enabled(const subject *s, const char *node)
{
    if (!s->monitor->opt_in)
        return NULL;
    QM_EACH (c, s->cib->constraints)
        if ((c->rsc == NULL || names_it(s, c->rsc)) &&
            (qm__same(c->node, node) || c->rules != NULL))
            return NULL;
    return qm__blocker_new(
        QM_BLOCKER_CONSTRAINT,
        g_strdup("symmetric-cluster is false, and no location constraint "
                 "allows it"),
        g_strdup_printf("cibadmin --create --scope constraints --xml-text "
                        "'<rsc_location id=\"%s-on-%s\" rsc=\"%s\" "
                        "node=\"%s\" score=\"0\"/>'",
                        s->id, node, s->group ?: s->id, node));
}

static qm_blocker *
colocation(const subject *s, const char *node)
{
    QM_EACH_ITEM (const qm_dependency, d, s->dependencies) {
        const qm_status_rsc *other =
            d->how == QM_APART || (d->how == QM_WITH && !s->failover)
                ? status_of(s, d->other)
                : NULL;

        if (other != NULL && is_active(s, other, d->promoted, NULL) &&
            is_active(s, other, d->promoted, node) == (d->how == QM_APART))
            return qm__blocker_new(
                QM_BLOCKER_CONSTRAINT,
                g_strdup_printf("%s %s %s", d->source,
                                d->how == QM_APART ? "keeps it apart from"
                                                   : "keeps it with",
                                d->other),
                d->constraint != NULL
                    ? deletion("rsc_colocation", d->constraint)
                    : g_strdup_printf(
                          "crm_resource --constraints --resource %s", s->id));
    }
    return NULL;
}

static qm_blocker *
lacks_capacity(const subject *s, const char *node)
{
    g_autoptr(GPtrArray) there = g_ptr_array_new();
    qm_shortage shortage;
    qm_blocker *b;

    if (!qm__cib_counts_capacity(s->cib))
        return NULL;
    QM_EACH (r, s->monitor->resources)
        if (qm__status_runs_on(r, node))
            g_ptr_array_add(there, (gpointer) r->id);
    if (!qm__shortage_find(s->cib, s->primitive, node, there, &shortage))
        return NULL;
    b = qm__blocker_new(QM_BLOCKER_CAPACITY, shortage.text, shortage.fix);
    b->undefined = shortage.undefined;
    return b;
}

static qm_blocker *
blocker_of_node(const subject *s, const qm_status_node *n, const char *node)
{
    static qm_blocker *(*const tests[])(const subject *, const char *) = {
        banned, failed_before, not_enabled, colocation, lacks_capacity};
    qm_blocker *found = qm__blocker_of_node_state(s->cib, n);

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

    QM_EACH (n, s->monitor->hosts) {
        if (g_strv_contains(failed, n->name))
            continue;
        found = blocker_of_node(s, n, n->name);
        if (found == NULL) {
            found = missing_dependency(s);
            return found != NULL ? found : missing_ticket(s);
        }
        found->node = g_strdup(n->name);
        g_ptr_array_add(blockers, found);
    }
    if (blockers->len == 0)
        return NULL;
    return combine(blockers, failed[0] != NULL ? "no other node may run it: "
                                               : "no node may run it: ");
}

static char *
meta_fix(const char *id, const char *name, const char *value)
{
    return g_strdup_printf("crm_resource --resource %s --meta --set-parameter "
                           "%s --parameter-value %s",
                           id, name, value);
}

qm_blocker *
qm__blocker_of_unmanaged(const qm_cib *cib, const qm_status *monitor,
                         const qm_status_rsc *status)
{
    const qm_cib_rsc *r = qm__cib_primitive(cib, status->id);
    bool maintenance =
        r != NULL && qm__cib_bool(qm__cib_meta(cib, r, "maintenance"), false);
    bool managed =
        r != NULL && qm__cib_bool(qm__cib_meta(cib, r, "is-managed"), true);
    g_autofree char *resume = meta_fix(status->id, "maintenance", "false");
    g_autofree char *manage = meta_fix(status->id, "is-managed", "true");

    QM_EACH (n, monitor->hosts)
        if (managed && !maintenance && n->maintenance &&
            qm__status_runs_on(status, n->name))
            return qm__blocker_new(
                QM_BLOCKER_UNMANAGED,
                g_strdup_printf("%s is in maintenance mode", n->name),
                attribute_fix(cib, n->name, "maintenance", "--delete"));
    return qm__blocker_new(
        QM_BLOCKER_UNMANAGED,
        g_strdup_printf("Pacemaker does not manage it (%s)",
                        maintenance ? "maintenance=true" : "is-managed=false"),
        maintenance && !managed ? g_strconcat(resume, " && ", manage, NULL)
                                : g_strdup(maintenance ? resume : manage));
}

/* False: there is no such resource.  Clear @s in any case. */
static bool
subject_init(subject *s, const qm_cib *cib, const qm_status *monitor,
             const char *id)
{
    *s = (subject){.cib = cib,
                   .monitor = monitor,
                   .id = id,
                   .primitive = qm__cib_primitive(cib, id)};
    if (s->primitive == NULL)
        return false;
    s->group = s->primitive->group;
    s->dependencies = qm__dependencies_read(cib, s->primitive);
    return true;
}

static void
subject_clear(subject *s)
{
    g_clear_pointer(&s->dependencies, g_array_unref);
}
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(subject, subject_clear)

qm_blocker *
qm__blocker_of_resource(const qm_cib *cib, const qm_status *monitor,
                        const char *resource, const char *const *failed)
{
    g_auto(subject) s = {0};
    const qm_status_rsc *status;

    if (!subject_init(&s, cib, monitor, resource) ||
        (status = status_of(&s, resource)) == NULL)
        return NULL;
    if (!status->managed && !status->blocked)
        return qm__blocker_of_unmanaged(cib, monitor, status);
    return explain(&s, failed);
}

GPtrArray *
qm__blockers_of_failover(const qm_cib *cib, const qm_status *monitor,
                         const char *resource)
{
    GPtrArray *blockers =
        g_ptr_array_new_with_free_func((GDestroyNotify) qm__blocker_free);
    g_auto(subject) s = {0};

    if (!subject_init(&s, cib, monitor, resource))
        return blockers;
    s.failover = true;
    QM_EACH (n, monitor->hosts) {
        qm_blocker *found = blocker_of_node(&s, n, n->name);

        if (found == NULL)
            continue;
        found->node = g_strdup(n->name);
        g_ptr_array_add(blockers, found);
    }
    return blockers;
}
