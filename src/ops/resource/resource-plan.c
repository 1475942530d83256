/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Plans a VM's resource from what the CIB already contains.
 */
#include "config.h"
#include <string.h>
#include <quickmig/error.h>
#include "ops/cluster/old-nodes.h"
#include "resource-defaults.h"
#include "base/timeouts.h"
#include "pacemaker/cib-given.h"
#include "pacemaker/cib-read.h"
#include "virt/health.h"
#include "hints/told.h"
#include "rating/facts.h"
#include "ops/protect/previous-params.h"
#include "resource-plan.h"
#include "storage-deps.h"

#define PROPERTIES "cib-bootstrap-options" /* as everybody calls that set */

#define GIVEN_AT_MOST (20 * QM_S)

void
qm__vm_config_free(qm_vm_config *p)
{
    if (p == NULL)
        return;
    g_free(p->id);
    g_free(p->vault);
    g_free(p->hypervisor);
    g_free(p->clone);
    g_free(p->properties);
    g_strfreev(p->allowed);
    g_strfreev(p->chosen);
    g_strfreev(p->more);
    g_clear_pointer(&p->ties, g_ptr_array_unref);
    g_free(p);
}

/* --- what is there ------------------------------------------------------- */

/* The parameters that agents get.  NULL: the cluster has no nodes yet. */
static bool
read_given(xmlNode *cib, qm_given **ret, GError **error)
{
    xmlNode *node = NULL;
    g_autofree char *name = NULL, *text = NULL;

    do
        node = qm__cib_next(cib, node, "node");
    while (node != NULL && qm__walk_has(node, "type", "remote"));
    name = node != NULL ? qm__walk_get(node, "uname") : NULL;
    *ret = NULL;
    if (name == NULL)
        return true;
    text = qm__walk_text(cib->doc, cib);
    return qm__cib_given(text, name, qm__deadline_in(GIVEN_AT_MOST), ret,
                         error);
}

static bool
check_vault(xmlNode *cib, const char *vault, GError **error)
{
    g_autoptr(qm_given) given = NULL;
    xmlNode *n = NULL;

    if (!read_given(cib, &given, error))
        return false;
    while ((n = qm__cib_next(cib, n, "primitive")) != NULL) {
        g_autofree char *other = qm__walk_get(n, "id");
        g_autofree char *its =
            given != NULL
                ? g_strdup(qm__given_get(given, other, "vault"))
                : qm__cib_value(cib, n, "instance_attributes", "vault");

        if (qm__cib_is_a(cib, n, "ocf", "quickmig", "VirtualMachine") &&
            g_strcmp0(its, vault) == 0) {
            g_set_error(error, QM_ERROR, QM_ERROR_REFUSED,
                        "resource %s has this vault already: it is protected",
                        other);
            return false;
        }
    }
    return true;
}

/* Only the configuration counts: the status keeps the history of a deleted
 * resource, for example on a node in standby. */
static bool
is_free(xmlNode *cib, const char *id)
{
    const xmlNode *status = qm__walk_child(cib, "status");

    for (xmlNode *part = cib->children; part != NULL; part = part->next)
        for (xmlNode *n = part; part != status && n != NULL;
             n = qm__walk_next(part, n))
            if (n->type == XML_ELEMENT_NODE && qm__walk_has(n, "id", id) &&
                !qm__walk_is(n, "node"))
                return false;
    return true;
}

static bool
check_free(xmlNode *cib, const char *id, GError **error)
{
    if (is_free(cib, id))
        return true;
    g_set_error(error, QM_ERROR, QM_ERROR_REFUSED,
                "the cluster has something called %s already", id);
    return false;
}

/* Names that cannot be ids as they are may become the same one. */
static char *
choose_id(xmlNode *cib, const char *vm_name)
{
    char *id = qm__resource_id(vm_name);

    for (unsigned i = 2; strcmp(id, vm_name) != 0 && !is_free(cib, id); i++) {
        g_autofree char *first = qm__resource_id(vm_name);

        g_free(id);
        id = g_strdup_printf("%s-%u", first, i);
    }
    return id;
}

/* Is the cluster's default above every rating? */
static bool
default_is_sticky(xmlNode *cib)
{
    g_autofree char *value =
        qm__cib_default(cib, "rsc_defaults", "resource-stickiness");

    return value != NULL &&
           (strstr(value, "INFINITY") == value ||
            g_ascii_strtoll(value, NULL, 10) > QM_STICKINESS / 2);
}

/* The clone's id; NULL: there is none. */
static char *
find_clone(xmlNode *cib)
{
    xmlNode *n = NULL;

    while ((n = qm__cib_next(cib, n, "primitive")) != NULL)
        if (qm__cib_is_a(cib, n, "ocf", "quickmig", "Node") &&
            n->parent != NULL && qm__walk_is(n->parent, "clone"))
            return qm__walk_get(n->parent, "id");
    return NULL;
}

/* The property set that lacks load-threshold; NULL: it is configured. */
static char *
find_properties(xmlNode *cib)
{
    g_autofree char *value = qm__cib_property(cib, "load-threshold");
    xmlNode *set = qm__cib_next(cib, NULL, "cluster_property_set");

    if (value != NULL)
        return NULL;
    return set != NULL ? qm__walk_get(set, "id") : g_strdup(PROPERTIES);
}

/* Nodes that a constraint allows @clone on. */
static GStrv
nodes_of(xmlNode *cib, const char *clone)
{
    g_autoptr(GStrvBuilder) nodes = g_strv_builder_new();
    xmlNode *n = NULL;

    while ((n = qm__cib_next(cib, n, "rsc_location")) != NULL) {
        g_autofree char *node = qm__walk_get(n, "node");
        g_autofree char *score = qm__walk_get(n, "score");

        if (node != NULL && qm__walk_has(n, "rsc", clone) &&
            (score == NULL || score[0] != '-'))
            g_strv_builder_add(nodes, node);
    }
    return g_strv_builder_end(nodes);
}

/* With symmetric-cluster=false a resource needs explicit permission: the VM is
 * allowed wherever quickmigd is. */
static bool
find_allowed(xmlNode *cib, qm_vm_config *p, GError **error)
{
    g_autofree char *symmetric = qm__cib_property(cib, "symmetric-cluster");

    if (qm__cib_bool(symmetric, true))
        return true;
    p->allowed = nodes_of(cib, p->clone);
    if (p->allowed[0] != NULL)
        return true;
    g_set_error(
        error, QM_ERROR, QM_ERROR_REFUSED,
        "symmetric-cluster is false, and no constraint allows quickmigd on any "
        "node; VMs run where it does.  Nothing was changed.  First: %scrm "
        "configure location quickmigd-on-NODE %s 0: NODE   # for each node",
        p->daemon
            ? "crm configure primitive " QM_DAEMON_ID " ocf:quickmig:Node op "
              "monitor interval=15s timeout=20s; crm configure "
              "clone " QM_CLONE_ID " " QM_DAEMON_ID " meta interleave=true; "
            : "",
        p->clone);
    return false;
}

void
qm__vm_config_set_rate(qm_vm_config *p, uint64_t rate)
{
    p->start = qm__transfer_timeout_at(p->memory, QM_START_TIMEOUT, rate);
    p->stop = qm__transfer_timeout_at(p->memory, QM_STOP_TIMEOUT, rate);
}

char *
qm__strict_node(xmlNode *cib)
{
    xmlNode *n = NULL;

    while (cib != NULL && (n = qm__cib_next(cib, n, "node_state")) != NULL) {
        g_autofree char *node = qm__walk_get(n, "uname");
        g_autofree char *facts =
            node != NULL ? qm__cib_transient(cib, node, QM_TOLD_FACTS) : NULL;

        if (facts != NULL && !qm__facts_have(facts, QM_FEATURE_YIELDS))
            return g_steal_pointer(&node);
    }
    return NULL;
}

bool
qm__vm_checks_plan(const qm_op_context *ctx, xmlNode *cib, bool has_agent,
                   const char *health, qm_vm_checks *ret, GError **error)
{
    g_autofree char *strict = qm__strict_node(cib);
    bool wanted = health != NULL && strcmp(health, "off") != 0;

    if (wanted && !has_agent)
        return qm__refuse(error,
                          "--health-check=%s needs a guest agent channel in "
                          "the domain XML: add " QM_AGENT_CHANNEL,
                          health);
    if (wanted && strict != NULL)
        return qm__refuse(error,
                          "--health-check=%s needs a newer quickmig on node %s",
                          health, strict);
    *ret = (qm_vm_checks){.health_chosen = health != NULL};
    if (strict != NULL) {
        qm__op_warn(ctx,
                    "the quickmig on node %s is too old for protect_networks "
                    "and health_check: set them after upgrading it",
                    strict);
        return true;
    }
    ret->networks = true;
    if (health != NULL || has_agent)
        ret->health = health != NULL ? health : "report";
    return true;
}

/* As Pacemaker's scheduler sees it. */
static bool
can_fence(xmlNode *cib)
{
    g_autofree char *watchdog = qm__cib_property(cib, "have-watchdog");
    xmlNode *n = NULL;

    while ((n = qm__cib_next(cib, n, "primitive")) != NULL)
        if (qm__cib_is_a(cib, n, "stonith", NULL, NULL))
            return true;
    return qm__cib_bool(watchdog, false);
}

bool
qm__require_managed(xmlNode *cib, GError **error)
{
    g_autofree char *old = qm__cib_property(cib, "stonith-enabled");
    g_autofree char *new = qm__cib_property(cib, "fencing-enabled");

    if (!qm__cib_bool(new != NULL ? new : old, true) || can_fence(cib))
        return true;
    g_set_error(error, QM_ERROR, QM_ERROR_REFUSED,
                "the cluster has no fence devices, so Pacemaker starts and "
                "stops nothing.  Nothing was changed.  Set up fencing first, "
                "or, to try things out: crm_attribute --type crm_config --name "
                "stonith-enabled --update false");
    return false;
}

bool
qm__vm_config_plan_for(xmlNode *cib, const char *id, const char *vault,
                       const char *hypervisor, unsigned vcpus, uint64_t memory,
                       bool stopped, qm_vm_config **ret, GError **error)
{
    g_autoptr(qm_vm_config) p = g_new0(qm_vm_config, 1);

    if (!check_vault(cib, vault, error) ||
        !qm__old_nodes_accept(cib, id, "vault", vault, error))
        return false;
    p->id = g_strdup(id);
    p->vault = g_strdup(vault);
    p->hypervisor = g_strdup(hypervisor);
    p->vcpus = vcpus;
    p->memory = memory;
    qm__vm_config_set_rate(p, 0);
    p->stopped = stopped;
    p->stickiness = !default_is_sticky(cib);
    p->properties = find_properties(cib);
    p->clone = find_clone(cib);
    p->daemon = p->clone == NULL;
    if (p->daemon) {
        p->clone = g_strdup(QM_CLONE_ID);
        if (!check_free(cib, QM_DAEMON_ID, error) ||
            !check_free(cib, QM_CLONE_ID, error))
            return false;
    }
    if (!find_allowed(cib, p, error))
        return false;
    *ret = g_steal_pointer(&p);
    return true;
}

bool
qm__vm_config_plan(xmlNode *cib, const char *vm_name, const char *vault,
                   const char *hypervisor, unsigned vcpus, uint64_t memory,
                   bool stopped, qm_vm_config **ret, GError **error)
{
    g_autofree char *id = choose_id(cib, vm_name);

    return check_vault(cib, vault, error) && check_free(cib, id, error) &&
           qm__vm_config_plan_for(cib, id, vault, hypervisor, vcpus, memory,
                                  stopped, ret, error);
}
