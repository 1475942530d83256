/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "pacemaker/cluster.h"
#include "domain/domxml.h"
#include "engine/integrity/ownership.h"
#include "storage-owner.h"

static bool
check(const qm_op_context *ctx, qm_claim claim, const GPtrArray *others,
      GError **error)
{
    g_autoptr(GPtrArray) resources = NULL, all = g_ptr_array_new();
    g_autoptr(qm_domxml) dom = NULL;
    g_autofree char *unchecked = NULL;

    /* Outside a cluster there is nothing to compare with; the start checks. */
    if (!qm__cluster_resources(NULL, qm__op_deadline(ctx), &resources, NULL))
        return true;
    if (!qm__domxml_parse(claim.xml, &dom, error))
        return false;
    claim.uuid = dom->uuid;
    claim.hypervisor = ctx->connect;
    g_ptr_array_extend(all, resources, NULL, NULL);
    QM_EACH_IN (qm_resource, r, others)
        g_ptr_array_add(all, r);
    if (!qm__ownership_check(&claim, all, qm__op_deadline(ctx), &unchecked,
                             error))
        return false;
    if (unchecked != NULL)
        qm__op_warn(ctx,
                    "cannot check whether %s shares a disk with %s: vault not "
                    "readable on this node",
                    dom->name, unchecked);
    return true;
}

bool
qm__check_owner(const qm_op_context *ctx, const char *xml, const char *vault,
                bool replace, GError **error)
{
    return check(ctx,
                 (qm_claim){.vault = vault, .xml = xml, .replaces = replace},
                 NULL, error);
}

bool
qm__check_newcomer(const qm_op_context *ctx, const char *xml, const char *vault,
                   const qm_newcomers *others, GError **error)
{
    if (others == NULL)
        return qm__check_owner(ctx, xml, vault, false, error);
    return check(ctx,
                 (qm_claim){.vault = vault,
                            .xml = xml,
                            .resource = others->resource,
                            .trusts_us = others->since_us},
                 others->resources, error);
}
