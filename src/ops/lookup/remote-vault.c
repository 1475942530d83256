/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "remote-vault.h"
#include "pacemaker/placement.h"
#include "base/timeouts.h"
#include "virt/state-file.h"
#include "ops/cluster/resource-wait.h"
#include "vault/vault-address.h"

#define FRESH (2 * QM_S)

void
qm__remote_vault_free(qm_remote_vault *away)
{
    if (away == NULL)
        return;
    g_free(away->carrier);
    g_free(away->mount);
    g_free(away->node);
    g_free(away->runs_on);
    g_free(away);
}

/* The only node that has it, or NULL.  @ret_known: it is there, or nowhere. */
static char *
node_of(const qm_status *monitor, const char *resource, bool *ret_known)
{
    const qm_status_rsc *r = qm__status_primitive(monitor, resource);

    *ret_known = r != NULL && (r->nodes == NULL || r->nodes->next == NULL);
    return *ret_known && r->nodes != NULL ? g_strdup(r->nodes->name) : NULL;
}

/* A node on which the cloned @primitive is started, or NULL. */
static char *
node_of_instance(const qm_status *monitor, const char *primitive)
{
    QM_EACH (r, monitor != NULL ? monitor->resources : NULL)
        if (qm__same(r->id, primitive) && qm__same(r->role, "Started") &&
            r->nodes != NULL)
            return g_strdup(r->nodes->name);
    return NULL;
}

qm_remote_vault *
qm__remote_vault_read(const qm_carrier *missing, const char *resource,
                      const qm_status *monitor)
{
    qm_remote_vault *away = g_new0(qm_remote_vault, 1);
    bool ignored;

    away->carrier = g_strdup(missing->own);
    away->mount = g_strdup(missing->what);
    away->runs_on = node_of(monitor, resource, &away->known);
    away->cloned = missing->everywhere;
    if (!away->cloned)
        away->node = node_of(monitor, missing->own, &ignored);
    else if (away->runs_on != NULL)
        away->node = g_strdup(away->runs_on);
    else
        away->node = node_of_instance(monitor, missing->own);
    return away;
}

/* Many vaults are read together, and each needs the whole CIB, so that is
 * cached.  Mounts are checked every time. */
static GPtrArray *
carriers_now(const qm_op_context *ctx)
{
    static GMutex lock;
    static GPtrArray *known; /* NULL: the cluster did not answer */
    static int64_t until;
    GPtrArray *carriers;

    g_mutex_lock(&lock);
    if (until == 0 || qm__passed(until)) {
        g_clear_pointer(&known, g_ptr_array_unref);
        known = qm__storage_resources(ctx);
        until = qm__deadline_in(FRESH);
    }
    carriers = known != NULL ? g_ptr_array_ref(known) : NULL;
    g_mutex_unlock(&lock);
    return carriers;
}

qm_remote_vault *
qm__remote_vault_find(const qm_op_context *ctx, const char *resource,
                      const char *vault)
{
    g_autoptr(GPtrArray) carriers = NULL;
    g_autoptr(qm_status) monitor = NULL;
    const qm_carrier *missing;

    if (!qm__vault_has_path(vault) || qm__state_is_shared(vault))
        return NULL;
    carriers = carriers_now(ctx);
    missing = carriers != NULL ? qm__carrier_missing(carriers, vault) : NULL;
    if (missing == NULL)
        return NULL;
    /* Else it is not known where it is, only that it is not here. */
    (void) qm__placement_query(qm__op_deadline(ctx), &monitor, NULL);
    return qm__remote_vault_read(missing, resource, monitor);
}

static bool
refuse(const qm_remote_vault *away, const char *vault, GError **error)
{
    if (away->node != NULL && !away->cloned)
        return qm__refuse(error,
                          "%s is in the file system %s, which %s has now "
                          "(resource %s): run this there",
                          vault, away->mount, away->node, away->carrier);
    return qm__refuse(error,
                      "%s is in the file system %s, which is not mounted here: "
                      "resource %s has to be started first",
                      vault, away->mount, away->carrier);
}

bool
qm__require_local_vault(const qm_op_context *ctx, const char *vault,
                        GError **error)
{
    g_autoptr(qm_remote_vault) away = qm__remote_vault_find(ctx, NULL, vault);

    return away == NULL || refuse(away, vault, error);
}

GPtrArray *
qm__storage_resources(const qm_op_context *ctx)
{
    g_autoptr(qm_cib) cib = NULL;

    return qm__op_cib(ctx, &cib, NULL) ? qm__carriers(cib) : NULL;
}

bool
qm__storage_resources_of(const qm_op_context *ctx, const char *resource,
                         GPtrArray **ret, GError **error)
{
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__op_cib(ctx, &cib, error))
        return false;
    *ret = qm__carriers_of(cib, resource);
    return true;
}
