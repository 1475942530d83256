/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "cli.h"
#include "pacemaker/cluster.h"
#include "domain/domxml.h"
#include "engine/ownership.h"
#include "output.h"
#include "reach.h"
#include "storage-owner.h"

bool
cli_check_owner(const cli_options *o, const char *xml, const char *vault,
                bool replace, GError **error)
{
    qm_claim claim = {.vault = vault,
                      .xml = xml,
                      .hypervisor = o->connect,
                      .replaces = replace};
    g_autoptr(GPtrArray) resources = NULL;
    g_autoptr(qm_domxml) dom = NULL;
    g_autofree char *unchecked = NULL;

    /* Outside a cluster there is nothing to compare with; the start checks. */
    if (!qm__cluster_resources(NULL, cli_deadline(o), &resources, NULL))
        return true;
    if (!qm__domxml_parse(xml, &dom, error))
        return false;
    claim.uuid = dom->uuid;
    if (!qm__ownership_check(&claim, resources, cli_deadline(o), &unchecked,
                             error))
        return false;
    if (unchecked != NULL)
        cli_warn("cannot check whether %s shares a disk with %s: vault not "
                 "readable on this node",
                 dom->name, unchecked);
    return true;
}
