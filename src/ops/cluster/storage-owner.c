/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "pacemaker/cluster.h"
#include "domain/domxml.h"
#include "engine/integrity/ownership.h"
#include "ops/vault/vault-access.h"
#include "storage-owner.h"

bool
qm__check_owner(const qm_op_context *ctx, const char *xml, const char *vault,
                bool replace, GError **error)
{
    qm_claim claim = {.vault = vault,
                      .xml = xml,
                      .hypervisor = ctx->connect,
                      .replaces = replace};
    g_autoptr(GPtrArray) resources = NULL;
    g_autoptr(qm_domxml) dom = NULL;
    g_autofree char *unchecked = NULL;

    /* Outside a cluster there is nothing to compare with; the start checks. */
    if (!qm__cluster_resources(NULL, qm__op_deadline(ctx), &resources, NULL))
        return true;
    if (!qm__domxml_parse(xml, &dom, error))
        return false;
    claim.uuid = dom->uuid;
    if (!qm__ownership_check(&claim, resources, qm__op_deadline(ctx),
                             &unchecked, error))
        return false;
    if (unchecked != NULL)
        qm__op_warn(ctx,
                    "cannot check whether %s shares a disk with %s: vault not "
                    "readable on this node",
                    dom->name, unchecked);
    return true;
}
