/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Constraints that are removed when a VM leaves the cluster, recognized by
 * their ids.  Those written by others stay and are reported.
 */
#include "config.h"
#include <string.h>
#include "pacemaker/cib-read.h"
#include "ops/resource/resource-plan.h"
#include "ops/resource/storage-deps.h"
#include "ops/resource/policy.h"

#define UPGRADED "pcmk__3_10_upgrade-"

static bool
names(const xmlNode *n, const char *id)
{
    static const char *const attributes[] = {"rsc", "with-rsc", "first", "then",
                                             "id"};

    for (size_t i = 0; i < G_N_ELEMENTS(attributes); i++)
        if ((i < 4 || qm__walk_is(n, "resource_ref") ||
             qm__walk_is(n, "obj_ref")) &&
            qm__walk_has(n, attributes[i], id))
            return true;
    return false;
}

/* Does the constraint speak of it, itself or in a set? */
static bool
concerns(xmlNode *constraint, const char *id)
{
    for (xmlNode *n = constraint; n != NULL; n = qm__walk_next(constraint, n))
        if (n->type == XML_ELEMENT_NODE && names(n, id))
            return true;
    return false;
}

/* Earlier versions made one constraint with two rules.  Pacemaker 3 makes two
 * of it when it upgrades the configuration, and names them itself. */
static bool
is_half(const char *constraint, const char *location)
{
    return g_str_has_prefix(constraint, UPGRADED) &&
           g_str_has_prefix(constraint + strlen(UPGRADED), location) &&
           constraint[strlen(UPGRADED) + strlen(location)] == '-';
}

static bool
is_own(const char *constraint, const char *id)
{
    g_autofree char *location = g_strconcat("quickmig-", id, NULL);
    g_autofree char *never = g_strconcat(location, "-never", NULL);
    g_autofree char *allowed = g_strconcat(location, "-on-", NULL);
    g_autofree char *before = g_strconcat("quickmigd-before-", id, NULL);
    g_autofree char *after = g_strconcat("quickmigd-after-", id, NULL);
    g_autofree char *prefer = g_strconcat("cli-prefer-", id, NULL);
    g_autofree char *ban = g_strconcat("cli-ban-", id, "-on-", NULL);

    return strcmp(constraint, location) == 0 ||
           strcmp(constraint, never) == 0 || is_half(constraint, location) ||
           strcmp(constraint, before) == 0 || strcmp(constraint, after) == 0 ||
           strcmp(constraint, prefer) == 0 ||
           g_str_has_prefix(constraint, allowed) ||
           g_str_has_prefix(constraint, ban) ||
           g_str_has_prefix(constraint, QM_HOME_PREFIX) ||
           g_str_has_prefix(constraint, QM_APART_PREFIX) ||
           qm__is_storage_dep(constraint, id);
}

void
qm__resource_constraints(xmlNode *cib, const char *id, GStrv *ret_own,
                         GStrv *ret_foreign)
{
    g_autoptr(GStrvBuilder) own = g_strv_builder_new();
    g_autoptr(GStrvBuilder) foreign = g_strv_builder_new();
    static const char *const sections[] = {"constraints", "tags"};

    for (size_t i = 0; i < G_N_ELEMENTS(sections); i++) {
        xmlNode *section = qm__cib_next(cib, NULL, sections[i]);

        for (xmlNode *n = section != NULL ? section->children : NULL; n != NULL;
             n = n->next) {
            g_autofree char *name = NULL;

            if (n->type != XML_ELEMENT_NODE || !concerns(n, id))
                continue;
            name = qm__walk_get(n, "id");
            if (name != NULL)
                g_strv_builder_add(is_own(name, id) ? own : foreign, name);
        }
    }
    *ret_own = g_strv_builder_end(own);
    *ret_foreign = g_strv_builder_end(foreign);
}
