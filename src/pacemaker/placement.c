/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Asking Pacemaker for a place, and taking the wish back.  A wish that stays
 * behind moves the VM again one day, so what is cleared here is exactly what
 * "move" and "ban" make for one resource: constraints that an administrator
 * has written are not touched, nor a ban of a third node.
 */
#include "config.h"
#include <string.h>
#include "base/cause.h"
#include "base/fail.h"
#include "internal.h"
#include "placement.h"

/* --- constraints --------------------------------------------------------- */

static void
constraint_free(void *data)
{
    qm_constraint *c = data;

    g_free(c->id);
    g_free(c->resource);
    g_free(c->node);
    g_free(c);
}

/* With a lifetime the node is in a rule. */
static const char *
node_in_rule(const qm_cib_constraint *location)
{
    QM_EACH (rule, location->rules)
        QM_EACH (e, rule->expressions)
            if (qm__same(e->attribute, "#uname") &&
                qm__same(e->operation, "eq"))
                return e->value;
    return NULL;
}

/* Is it one that a tool made for @resource?  Takes nothing over. */
static void
consider(GPtrArray *list, const qm_cib_constraint *location,
         const char *resource, const char *self)
{
    g_autofree char *prefer = g_strconcat("cli-prefer-", resource, NULL);
    g_autofree char *ban =
        g_strconcat("cli-ban-", resource, "-on-", self, NULL);
    bool is_ban = qm__same(location->id, ban);
    const char *node = location->node;
    qm_constraint *c;

    if (!is_ban && !qm__same(location->id, prefer))
        return;
    if (node == NULL)
        node = node_in_rule(location);
    if (node == NULL || (!is_ban && strcmp(node, self) == 0))
        return;
    c = g_new0(qm_constraint, 1);
    c->id = g_strdup(location->id);
    c->resource = g_strdup(resource);
    c->node = g_strdup(node);
    c->ban = is_ban;
    g_ptr_array_add(list, c);
}

GPtrArray *
qm__placement_of_cib(const qm_cib *cib, const char *resource, const char *self)
{
    GPtrArray *list = g_ptr_array_new_with_free_func(constraint_free);
    const qm_cib_rsc *r = qm__cib_primitive(cib, resource);

    QM_EACH (c, cib->constraints) {
        consider(list, c, resource, self);
        if (r != NULL && r->group != NULL) /* it moves as a whole */
            consider(list, c, r->group, self);
    }
    return list;
}

static bool
crm_resource(const char *const *argv, const char *what, int64_t deadline,
             GError **error)
{
    g_autofree char *out = NULL, *err = NULL;
    g_autoptr(GError) why = NULL;
    int code;

    if (!qm__tool_run(argv, NULL, deadline, &code, &out, &err, error))
        return false;
    if (code == 0 || qm__spawn_failed(argv[0], what, code, err, &why))
        return true;
    if (code == QM_EXIT_NO_SUCH)
        why->code = QM_ERROR_NOT_FOUND;
    return qm__propagate(error, &why);
}

bool
qm__placement_clear(const qm_constraint *constraint, int64_t deadline,
                    GError **error)
{
    const char *argv[] = {
        "crm_resource", "--clear",        "--resource", constraint->resource,
        "--node",       constraint->node, "--quiet",    NULL};

    return crm_resource(argv, "clear the move's constraint", deadline, error);
}

bool
qm__placement_stop(const char *resource, int64_t deadline, GError **error)
{
    const char *argv[] = {"crm_resource",
                          "--resource",
                          resource,
                          "--meta",
                          "--set-parameter",
                          "target-role",
                          "--parameter-value",
                          "Stopped",
                          "--quiet",
                          NULL};

    return crm_resource(argv, "have the resource stopped", deadline, error);
}

/* --- history ------------------------------------------------------------- */

/* Could it have come from there? */
static bool
is_origin(const qm_node_state *state, const qm_cib_action *a, const char *self)
{
    return !qm__same(state->name, self) && state->online &&
           qm__same(a->operation, "migrate_to") &&
           qm__same(a->migrate_target, self);
}

/* Names of the nodes whose state is like that. */
static bool
nodes_where(const char *xml,
            bool (*is)(const qm_node_state *, const qm_cib_action *,
                       const char *),
            const char *resource, const char *self, GStrv *ret_nodes,
            GError **error)
{
    g_autoptr(GStrvBuilder) nodes = g_strv_builder_new();
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__cib_parse(xml, &cib, error))
        return false;
    QM_EACH (state, cib->states)
        QM_EACH (a, state->history)
            if (qm__same(a->resource, resource) && is(state, a, self)) {
                g_strv_builder_add(nodes, state->name);
                break;
            }
    *ret_nodes = g_strv_builder_end(nodes);
    return true;
}

bool
qm__placement_parse_arrivals(const char *xml, const char *resource,
                             const char *self, GStrv *ret_nodes, GError **error)
{
    return nodes_where(xml, is_origin, resource, self, ret_nodes, error);
}

bool
qm__placement_arrivals(const char *resource, const char *self, int64_t deadline,
                       GStrv *ret_nodes, GError **error)
{
    g_autofree char *xml = NULL;

    return qm__cib_query(deadline, &xml, error) &&
           qm__placement_parse_arrivals(xml, resource, self, ret_nodes, error);
}

/* Was its last start on that node refused, because another one has it? */
static bool
was_refused(const qm_node_state *state, const qm_cib_action *a,
            const char *self)
{
    return a->exit_reason != NULL && qm__same(a->operation, "start") &&
           qm__cause_of_exit(a->exit_reason) == QM_CAUSE_OWNER_ALIVE;
}

bool
qm__placement_parse_refused(const char *xml, const char *resource,
                            GStrv *ret_nodes, GError **error)
{
    return nodes_where(xml, was_refused, resource, NULL, ret_nodes, error);
}

bool
qm__placement_forgive(const char *resource, int64_t deadline, GError **error)
{
    g_autofree char *xml = NULL;
    g_auto(GStrv) nodes = NULL;

    if (!qm__cib_query(deadline, &xml, error) ||
        !qm__placement_parse_refused(xml, resource, &nodes, error))
        return false;
    QM_EACH_STRING (node, nodes) {
        const char *argv[] = {"crm_resource", "--cleanup", "--resource",
                              resource,       "--node",    node,
                              "--operation",  "start",     NULL};

        if (!crm_resource(argv, "clean up a failed start", deadline, error))
            return false;
    }
    return true;
}

/* --- where things are ---------------------------------------------------- */

void
qm__placement_of_status(const qm_status *status, const char *resource,
                        const char *node, qm_placement *ret_placement,
                        qm_place *ret_place)
{
    const qm_status_node *n = qm__status_host(status, node);
    const qm_status_rsc *r = qm__status_primitive(status, resource);
    g_autoptr(GStrvBuilder) nodes = g_strv_builder_new();
    bool doomed = false; /* its node is about to be fenced */

    if (ret_place != NULL)
        *ret_place = (qm_place){0};
    *ret_placement = (qm_placement){0};
    if (ret_place != NULL && n != NULL)
        *ret_place = (qm_place){
            .found = true,
            .online = n->online,
            .standby = n->standby || n->standby_onfail || n->shutdown,
            .unusable = n->maintenance || n->pending || n->unclean};
    if (r == NULL)
        return;
    QM_EACH (at, r->nodes) {
        const qm_status_node *host = qm__status_host(status, at->name);

        g_strv_builder_add(nodes, at->name);
        doomed |= host != NULL && host->unclean;
    }
    *ret_placement = (qm_placement){.found = true,
                                    .ours = r->vm,
                                    .managed = r->managed,
                                    .failed = r->failed || doomed,
                                    .blocked = r->blocked,
                                    .pending = g_strdup(r->doing),
                                    .nodes = g_strv_builder_end(nodes)};
}

bool
qm__placement_query(int64_t deadline, qm_status **ret, GError **error)
{
    g_autofree char *xml = NULL;

    return qm__status_query(true, deadline, &xml, error) &&
           qm__status_parse(xml, ret, error);
}

bool
qm__placement_look(const char *resource, const char *node, int64_t deadline,
                   qm_placement *ret_placement, qm_place *ret_place,
                   GError **error)
{
    g_autoptr(qm_status) status = NULL;

    if (!qm__placement_query(deadline, &status, error))
        return false;
    qm__placement_of_status(status, resource, node, ret_placement, ret_place);
    return true;
}

void
qm__placement_clear_look(qm_placement *placement)
{
    g_clear_pointer(&placement->pending, g_free);
    g_clear_pointer(&placement->nodes, g_strfreev);
}

const char *
qm__placement_node(const qm_placement *placement)
{
    return placement->nodes != NULL ? placement->nodes[0] : NULL;
}
