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
#include "internal.h"
#include "placement.h"
#include "base/node-state.h"
#include "base/xml-walk.h"

#define EXIT_NO_SUCH 105 /* CRM_EX_NOSUCH */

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
static char *
node_in_rule(xmlNode *location)
{
    for (xmlNode *n = qm__walk_next(location, location); n != NULL;
         n = qm__walk_next(location, n))
        if (qm__walk_is(n, "expression") &&
            qm__walk_has(n, "attribute", "#uname") &&
            qm__walk_has(n, "operation", "eq"))
            return qm__walk_get(n, "value");
    return NULL;
}

/* Is it one that a tool made for @resource?  Takes nothing over. */
static void
consider(GPtrArray *list, xmlNode *location, const char *resource,
         const char *self)
{
    g_autofree char *prefer = g_strconcat("cli-prefer-", resource, NULL);
    g_autofree char *ban =
        g_strconcat("cli-ban-", resource, "-on-", self, NULL);
    bool is_ban = qm__walk_has(location, "id", ban);
    g_autofree char *node = NULL;
    qm_constraint *c;

    if (!is_ban && !qm__walk_has(location, "id", prefer))
        return;
    node = qm__walk_get(location, "node");
    if (node == NULL)
        node = node_in_rule(location);
    if (node == NULL || (!is_ban && strcmp(node, self) == 0))
        return;
    c = g_new0(qm_constraint, 1);
    c->id = qm__walk_get(location, "id");
    c->resource = g_strdup(resource);
    c->node = g_steal_pointer(&node);
    c->ban = is_ban;
    g_ptr_array_add(list, c);
}

/* The group that @resource is in moves as a whole. */
static char *
group_of(xmlNode *root, const char *resource)
{
    xmlNode *primitive = qm__walk_find(root, "primitive", resource);

    if (primitive == NULL || primitive->parent == NULL ||
        !qm__walk_is(primitive->parent, "group"))
        return NULL;
    return qm__walk_get(primitive->parent, "id");
}

bool
qm__placement_parse_cib(const char *xml, const char *resource, const char *self,
                        GPtrArray **ret, GError **error)
{
    g_autoptr(GPtrArray) list = g_ptr_array_new_with_free_func(constraint_free);
    g_autoptr(xmlDoc) doc = NULL;
    g_autofree char *group = NULL;
    xmlNode *root;

    if (!qm__walk_parse(xml, "the cluster's configuration", &doc, error))
        return false;
    root = xmlDocGetRootElement(doc);
    group = group_of(root, resource);
    for (xmlNode *n = root; n != NULL; n = qm__walk_next(root, n)) {
        if (!qm__walk_is(n, "rsc_location"))
            continue;
        consider(list, n, resource, self);
        if (group != NULL)
            consider(list, n, group, self);
    }
    *ret = g_steal_pointer(&list);
    return true;
}

bool
qm__placement_constraints(const char *resource, const char *self,
                          int64_t deadline, GPtrArray **ret, GError **error)
{
    g_autofree char *xml = NULL;

    return qm__cib_query(deadline, &xml, error) &&
           qm__placement_parse_cib(xml, resource, self, ret, error);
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
    if (code == EXIT_NO_SUCH)
        why->code = QM_ERROR_NOT_FOUND;
    g_propagate_error(error, g_steal_pointer(&why));
    return false;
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
qm__placement_move(const char *resource, const char *node, int64_t deadline,
                   GError **error)
{
    const char *argv[] = {"crm_resource", "--move", "--resource", resource,
                          "--node",       node,     "--quiet",    NULL};

    return crm_resource(argv, "ask for the move", deadline, error);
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

static bool
has_moved(xmlNode *state, const char *resource, const char *self)
{
    xmlNode *history = qm__walk_find(state, "lrm_resource", resource);

    for (xmlNode *op = history != NULL ? history->children : NULL; op != NULL;
         op = op->next)
        if (qm__walk_is(op, "lrm_rsc_op") &&
            qm__walk_has(op, "operation", "migrate_to") &&
            qm__walk_has(op, "migrate_target", self))
            return true;
    return false;
}

/* Could it have come from there? */
static bool
is_origin(xmlNode *state, const char *resource, const char *self)
{
    return !qm__walk_has(state, "uname", self) &&
           qm__node_state_is_online(state) && has_moved(state, resource, self);
}

/* Names of the nodes whose state is like that. */
static bool
nodes_where(const char *xml, bool (*is)(xmlNode *, const char *, const char *),
            const char *resource, const char *self, GStrv *ret_nodes,
            GError **error)
{
    g_autoptr(GStrvBuilder) nodes = g_strv_builder_new();
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *root;

    if (!qm__walk_parse(xml, "the cluster's state", &doc, error))
        return false;
    root = xmlDocGetRootElement(doc);
    for (xmlNode *n = root; n != NULL; n = qm__walk_next(root, n)) {
        g_autofree char *name =
            qm__walk_is(n, "node_state") ? qm__walk_get(n, "uname") : NULL;

        if (name != NULL && is(n, resource, self))
            g_strv_builder_add(nodes, name);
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
was_refused(xmlNode *state, const char *resource,
            const char *self G_GNUC_UNUSED)
{
    xmlNode *history = qm__walk_find(state, "lrm_resource", resource);

    for (xmlNode *op = history != NULL ? history->children : NULL; op != NULL;
         op = op->next) {
        g_autofree char *why = qm__walk_is(op, "lrm_rsc_op")
                                   ? qm__walk_get(op, "exit-reason")
                                   : NULL;

        if (why != NULL && qm__walk_has(op, "operation", "start") &&
            qm__cause_of_exit(why) == QM_CAUSE_OWNER_ALIVE)
            return true;
    }
    return false;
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
    for (char **node = nodes; *node != NULL; node++) {
        const char *argv[] = {"crm_resource", "--cleanup", "--resource",
                              resource,       "--node",    *node,
                              "--operation",  "start",     NULL};

        if (!crm_resource(argv, "clean up a failed start", deadline, error))
            return false;
    }
    return true;
}

/* --- where things are ---------------------------------------------------- */

static bool
is_true(const xmlNode *node, const char *name)
{
    return qm__walk_has(node, name, "true");
}

static void
read_place(const xmlNode *n, qm_place *place)
{
    place->found = true;
    place->online = is_true(n, "online");
    place->standby = is_true(n, "standby") || is_true(n, "standby_onfail") ||
                     is_true(n, "shutdown");
    place->unusable = is_true(n, "maintenance") || is_true(n, "pending") ||
                      is_true(n, "unclean");
}

/* "Migrating": of an action under way crm_mon tells that as a role, and not
 * always as what is pending. */
char *
qm__placement_under_way(const xmlNode *resource)
{
    char *pending = qm__walk_get(resource, "pending");
    g_autofree char *role = NULL;

    if (pending != NULL)
        return pending;
    role = qm__walk_get(resource, "role");
    return role != NULL && g_str_has_suffix(role, "ing")
               ? g_steal_pointer(&role)
               : NULL;
}

static void
read_placement(const xmlNode *n, qm_placement *p)
{
    g_autoptr(GStrvBuilder) nodes = g_strv_builder_new();

    p->found = true;
    p->ours = qm__walk_has(n, "resource_agent", "ocf:quickmig:VirtualMachine");
    p->managed = is_true(n, "managed");
    p->failed = is_true(n, "failed");
    p->blocked = is_true(n, "blocked");
    p->pending = qm__placement_under_way(n);
    for (xmlNode *child = n->children; child != NULL; child = child->next) {
        g_autofree char *name = NULL;

        if (!qm__walk_is(child, "node"))
            continue;
        name = qm__walk_get(child, "name");
        if (name != NULL)
            g_strv_builder_add(nodes, name);
    }
    p->nodes = g_strv_builder_end(nodes);
}

bool
qm__placement_parse_status(const char *xml, const char *resource,
                           const char *node, qm_placement *ret_placement,
                           qm_place *ret_place, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    qm_placement placement = {0};
    qm_place place = {0};
    xmlNode *root;

    if (!qm__walk_parse(xml, "the cluster's state as printed by crm_mon", &doc,
                        error))
        return false;
    root = xmlDocGetRootElement(doc);
    for (xmlNode *n = root; n != NULL; n = qm__walk_next(root, n)) {
        if (qm__walk_is(n, "node") && qm__walk_is(n->parent, "nodes") &&
            qm__walk_has(n, "name", node) && !qm__walk_has(n, "type", "remote"))
            read_place(n, &place);
        if (qm__walk_is(n, "resource") && qm__walk_has(n, "id", resource) &&
            !placement.found)
            read_placement(n, &placement);
    }
    *ret_placement = placement;
    *ret_place = place;
    return true;
}

bool
qm__placement_query(int64_t deadline, char **ret_xml, GError **error)
{
    return qm__status_query(true, deadline, ret_xml, error);
}

bool
qm__placement_look(const char *resource, const char *node, int64_t deadline,
                   qm_placement *ret_placement, qm_place *ret_place,
                   GError **error)
{
    g_autofree char *xml = NULL;

    return qm__placement_query(deadline, &xml, error) &&
           qm__placement_parse_status(xml, resource, node, ret_placement,
                                      ret_place, error);
}

void
qm__placement_clear_look(qm_placement *placement)
{
    g_clear_pointer(&placement->pending, g_free);
    g_clear_pointer(&placement->nodes, g_strfreev);
}
