/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Constraints that are removed when a VM leaves the cluster, recognized by
 * their ids.  Those written by others stay and are reported.
 */
#include "config.h"
#include <string.h>
#include "ops/resource/resource-plan.h"
#include "ops/resource/storage-deps.h"
#include "pacemaker/edit/draft.h"
#include "pacemaker/edit/temporary.h"

#define UPGRADED "pcmk__3_10_upgrade-"

/* Does the constraint speak of it, itself or in a set? */
static bool
concerns(const qm_cib_constraint *c, const char *id)
{
    QM_EACH (ref, c->refs)
        if (qm__same(ref->id, id))
            return true;
    return qm__same(c->rsc, id) || qm__same(c->with_rsc, id) ||
           qm__same(c->first, id) || qm__same(c->then, id);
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

bool
qm__constraint_is_generated(const char *constraint, const char *id)
{
    g_autofree char *location = g_strconcat("quickmig-", id, NULL);
    g_autofree char *never = g_strconcat(location, "-never", NULL);
    g_autofree char *allowed = g_strconcat(location, "-on-", NULL);
    g_autofree char *before = g_strconcat("quickmigd-before-", id, NULL);
    g_autofree char *after = g_strconcat("quickmigd-after-", id, NULL);
    g_autofree char *prefer = g_strconcat("cli-prefer-", id, NULL);

    return strcmp(constraint, location) == 0 ||
           strcmp(constraint, never) == 0 || is_half(constraint, location) ||
           strcmp(constraint, before) == 0 || strcmp(constraint, after) == 0 ||
           strcmp(constraint, prefer) == 0 ||
           g_str_has_prefix(constraint, allowed) ||
           g_str_has_prefix(constraint, QM_HOLD_PREFIX) ||
           qm__is_storage_dep(constraint, id);
}

static bool
is_own(const char *constraint, const char *id)
{
    g_autofree char *ban = g_strconcat("cli-ban-", id, "-on-", NULL);

    return g_str_has_prefix(constraint, ban) ||
           g_str_has_prefix(constraint, QM_HOME_PREFIX) ||
           g_str_has_prefix(constraint, QM_APART_PREFIX) ||
           g_str_has_prefix(constraint, QM_ORDER_PREFIX) ||
           qm__constraint_is_generated(constraint, id);
}

void
qm__resource_constraints(const qm_cib *cib, const char *id, GStrv *ret_own,
                         GStrv *ret_foreign)
{
    g_autoptr(GStrvBuilder) own = g_strv_builder_new();
    g_autoptr(GStrvBuilder) foreign = g_strv_builder_new();
    const qm_cib_constraint *const lists[] = {cib->constraints, cib->tags};

    for (size_t i = 0; i < G_N_ELEMENTS(lists); i++)
        QM_EACH (c, lists[i])
            if (c->id != NULL && concerns(c, id))
                g_strv_builder_add(is_own(c->id, id) ? own : foreign, c->id);
    *ret_own = g_strv_builder_end(own);
    *ret_foreign = g_strv_builder_end(foreign);
}
