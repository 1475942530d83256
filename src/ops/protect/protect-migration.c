/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * How a newly protected VM migrates and stops, and what that asks of its vault.
 */
#include "config.h"
#include <string.h>
#include "virt/virt-remote.h"
#include "ops/resource/migration-params.h"
#include "ops/check/preflight.h"
#include "protect.h"
#include "virt/vm-define.h"

static void
add(GStrvBuilder *pairs, const char *name, const char *value)
{
    if (value == NULL)
        return;
    g_strv_builder_add(pairs, name);
    g_strv_builder_add(pairs, value);
}

static bool
as_requested(const qm_protect_result *p, const char *old_node,
             qm_migration_params *ret, GError **error)
{
    if (!qm__migration_uri_check(p->request->migration_uri, error))
        return qm__fail_prefixed(error, "--migration-uri: ");
    ret->uri = g_strdup(p->request->migration_uri);
    return old_node == NULL ||
           qm__refuse(error,
                      "--migration-uri needs a newer quickmig on node %s",
                      old_node);
}

static void
as_before(const qm_protect_result *p, const qm_cib *cib, const char *old_node,
          qm_migration_params *ret)
{
    g_autoptr(GError) why = NULL;

    if (qm__migration_params_of_vd(cib, p->before->id, ret, &why) &&
        (ret->uri == NULL || old_node == NULL))
        return;
    qm__migration_params_clear(ret);
    qm__op_warn(p->ctx,
                "%s will migrate through its vault (%s%s); for direct "
                "migration, set migration_uri with quickmig set",
                p->dom->name,
                why != NULL ? why->message : "quickmig is too old on node ",
                why != NULL ? "" : old_node);
}

/* A running guest that needs gates reaches the cluster by a save. */
static unsigned
size_flags(const qm_protect_result *p, const char *uri)
{
    g_autoptr(qm_config) config =
        qm__config_with(NULL, "stop_action", p->request->stop_action);
    qm_params params = *qm__config_params(config);
    bool saved = (p->defined & QM_DEFINED_ACTIVE) && !p->request->restart &&
                 (p->request->stopped || p->dom->disks->len > 0);

    params.migration_uri = uri;
    return qm__preflight_flags(&params, saved);
}

bool
qm__protect_plan_migration(qm_protect_result *p, const qm_cib *cib,
                           GError **error)
{
    g_autofree char *old_node = qm__strict_node(cib);
    g_autoptr(GStrvBuilder) pairs = g_strv_builder_new();
    g_auto(qm_migration_params) params = {0};

    if (p->request->migration_uri != NULL) {
        if (!as_requested(p, old_node, &params, error))
            return false;
    } else if (p->before != NULL) {
        as_before(p, cib, old_node, &params);
    }
    add(pairs, "stop_action", p->request->stop_action);
    if (params.uri != NULL) {
        add(pairs, "migration_uri", params.uri);
        add(pairs, "migration_address", params.address);
        add(pairs, "migration_tls", params.tls ? "true" : NULL);
        p->size_flags = size_flags(p, params.uri);
    }
    p->plan->chosen = g_strv_builder_end(pairs);
    return true;
}
