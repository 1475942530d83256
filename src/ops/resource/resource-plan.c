/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Plans a VM's resource from what the CIB already contains.
 */
#include "config.h"
#include <string.h>
#include <quickmig/error.h>
#include "ops/lookup/resource-defaults.h"
#include "base/timeouts.h"
#include "pacemaker/cib-given.h"
#include "resource-plan.h"
#include "storage-deps.h"
#include "pacemaker/change.h"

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
read_given(const qm_cib *cib, qm_given **ret, GError **error)
{
    *ret = NULL;
    QM_EACH (n, cib->nodes)
        if (!n->remote)
            return qm__given_of(cib, n->name, qm__deadline_in(GIVEN_AT_MOST),
                                ret, error);
    return true;
}

/* Does another resource than @id have it? */
static bool
check_vault(const qm_cib *cib, const char *id, const char *vault,
            GError **error)
{
    g_autoptr(qm_given) given = NULL;

    if (!read_given(cib, &given, error))
        return false;
    QM_EACH (n, cib->primitives) {
        const char *its = given != NULL ? qm__given_get(given, n->id, "vault")
                                        : qm__rsc_param(n, "vault");

        if (n->vm && !qm__same(n->id, id) && g_strcmp0(its, vault) == 0)
            return qm__fail(
                error, QM_ERROR_REFUSED,
                "resource %s has this vault already: it is protected", n->id);
    }
    return true;
}

/* Only the configuration counts: the status keeps the history of a deleted
 * resource, for example on a node in standby. */
static bool
is_free(const qm_cib *cib, const char *id)
{
    return !g_hash_table_contains(cib->ids, id);
}

static bool
check_free(const qm_cib *cib, const char *id, GError **error)
{
    const qm_cib_rsc *other = qm__cib_primitive(cib, id);

    if (is_free(cib, id))
        return true;
    if (other != NULL && other->vm)
        return qm__refuse(error,
                          "another protected VM already has the resource ID "
                          "%s: if that VM was renamed, "
                          "run quickmig unprotect %s and protect it under its "
                          "new name; or rename this one with virsh domrename",
                          id, id);
    return qm__refuse(error,
                      "the cluster has something called %s already: rename the "
                      "VM with virsh domrename",
                      id);
}

/* Names that cannot be ids as they are may become the same one. */
static char *
choose_id(const qm_cib *cib, const char *vm_name)
{
    char *id = qm__resource_id(vm_name);

    for (unsigned i = 2; strcmp(id, vm_name) != 0 && !is_free(cib, id); i++) {
        g_autofree char *first = qm__resource_id(vm_name);

        g_free(id);
        id = g_strdup_printf("%s-%u", first, i);
    }
    return id;
}

/* Does the cluster's default keep a VM where it is? */
static bool
default_is_sticky(const qm_cib *cib)
{
    const char *value =
        qm__attr_unconditional(cib->rsc_defaults, "resource-stickiness");

    return qm__cib_score(value) > 0;
}

/* The clone's id; NULL: there is none. */
static char *
find_clone(const qm_cib *cib)
{
    QM_EACH (n, cib->primitives)
        if (n->daemon && n->parent != NULL && n->parent->kind == QM_RSC_CLONE)
            return g_strdup(n->parent->id);
    return NULL;
}

/* The property set that lacks load-threshold; NULL: it is configured. */
static char *
find_properties(const qm_cib *cib)
{
    if (qm__cib_property(cib, "load-threshold") != NULL)
        return NULL;
    return g_strdup(cib->property_set != NULL ? cib->property_set : PROPERTIES);
}

/* Nodes that a constraint allows @clone on. */
static GStrv
nodes_of(const qm_cib *cib, const char *clone)
{
    g_autoptr(GStrvBuilder) nodes = g_strv_builder_new();

    QM_EACH (n, cib->constraints) {
        if (n->node != NULL && qm__same(n->rsc, clone) &&
            (n->score == NULL || n->score[0] != '-'))
            g_strv_builder_add(nodes, n->node);
    }
    return g_strv_builder_end(nodes);
}

/* With symmetric-cluster=false a resource needs explicit permission: the VM is
 * allowed wherever quickmigd is. */
static bool
find_allowed(const qm_cib *cib, qm_vm_config *p, GError **error)
{
    const char *symmetric = qm__cib_property(cib, "symmetric-cluster");

    if (qm__cib_bool(symmetric, true))
        return true;
    p->allowed = nodes_of(cib, p->clone);
    if (p->allowed[0] != NULL)
        return true;
    return qm__fail(
        error, QM_ERROR_REFUSED,
        "symmetric-cluster is false, and no constraint allows quickmigd on any "
        "node; VMs run where it does.  Nothing was changed.  First: %scrm "
        "configure location quickmigd-on-NODE %s 0: NODE   # for each node",
        p->daemon
            ? "crm configure primitive " QM_DAEMON_ID " ocf:quickmig:Node op "
              "monitor interval=15s timeout=20s; crm configure "
              "clone " QM_CLONE_ID " " QM_DAEMON_ID " meta interleave=true; "
            : "",
        p->clone);
}

void
qm__vm_config_set_rate(qm_vm_config *p, uint64_t rate)
{
    p->start = qm__transfer_timeout_at(p->memory, QM_START_TIMEOUT, rate);
    p->stop =
        qm__stop_timeout_at(p->memory, p->teardown, QM_STOP_TIMEOUT, rate);
}

/* As Pacemaker's scheduler sees it. */
static bool
can_fence(const qm_cib *cib)
{
    const char *watchdog = qm__cib_property(cib, "have-watchdog");

    QM_EACH (n, cib->primitives)
        if (n->fence)
            return true;
    return qm__cib_bool(watchdog, false);
}

bool
qm__require_managed(const qm_cib *cib, GError **error)
{
    if (!qm__cib_fences(cib) || can_fence(cib))
        return true;
    return qm__fail(
        error, QM_ERROR_REFUSED,
        "the cluster has no fence devices, so Pacemaker starts and "
        "stops nothing.  Nothing was changed.  Set up fencing first, "
        "or, to try things out: crm_attribute --type crm_config --name "
        "stonith-enabled --update false");
}

bool
qm__vm_config_plan_for(const qm_cib *cib, const char *id, const char *vault,
                       const char *hypervisor, unsigned vcpus, uint64_t memory,
                       bool stopped, qm_vm_config **ret, GError **error)
{
    g_autoptr(qm_vm_config) p = g_new0(qm_vm_config, 1);
    const qm_cib_rsc *written = qm__cib_primitive(cib, id);

    if (!check_vault(cib, id, vault, error))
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
    /* Whoever has written its resource also says where it may run. */
    if ((written == NULL || !written->vm) && !find_allowed(cib, p, error))
        return false;
    *ret = g_steal_pointer(&p);
    return true;
}

bool
qm__vm_config_plan(const qm_cib *cib, const char *vm_name, const char *vault,
                   const char *hypervisor, unsigned vcpus, uint64_t memory,
                   bool stopped, qm_vm_config **ret, GError **error)
{
    g_autofree char *id = choose_id(cib, vm_name);

    return check_vault(cib, NULL, vault, error) && check_free(cib, id, error) &&
           qm__vm_config_plan_for(cib, id, vault, hypervisor, vcpus, memory,
                                  stopped, ret, error);
}

bool
qm__need_daemons(const qm_op_context *ctx, const qm_cib *cib, GError **error)
{
    static const char unused[] = "quickmig-unused";
    g_autoptr(qm_vm_config) plan = NULL;
    g_autofree char *xml = NULL;

    if (!qm__require_managed(cib, error) ||
        !qm__vm_config_plan(cib, unused, unused, NULL, 1, 0, true, &plan,
                            error))
        return false;
    if (!plan->daemon)
        return true;
    qm__op_progress(ctx, "Starting quickmigd on all nodes");
    xml = qm__daemon_clone_xml();
    return qm__cib_apply(xml, error);
}
