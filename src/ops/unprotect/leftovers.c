/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Nothing is removed here: the site may go on with the next VM.  Each command
 * works when it is pasted, in this order.
 */
#include "config.h"
#include "base/strv.h"
#include "leftovers.h"
#include "ops/lookup/pool.h"
#include "pacemaker/cib.h"
#include "pacemaker/edit/vm-config.h"

static void
add(GStrv *commands, const char *command, const char *word)
{
    g_autofree char *quoted = qm__shell_word(word);
    g_autofree char *line = g_strconcat(command, quoted, NULL);

    if (*commands == NULL || !qm__strv_has(*commands, line))
        qm__strv_append(commands, line);
}

/* A vault that has only lost its resource may hold a guest's memory. */
static void
add_pools(const qm_op_context *ctx, GStrv *commands)
{
    g_autoptr(GPtrArray) pools = NULL;

    if (!qm__op_pool_list(ctx, &pools, NULL))
        return;
    QM_EACH_IN (const qm_pool_report, pool, pools) {
        QM_EACH_IN (const qm_vm_report, v, pool->orphans)
            if (v->error == NULL && qm__is_unprotected(&v->record))
                add(commands, "quickmig remove --yes ", v->target->vault);
        add(commands, "quickmig pool remove ", pool->name);
    }
}

/* Receivers of events, backup schedules, and defaults for new VMs. */
static void
add_settings(const qm_op_context *ctx, GStrv *commands)
{
    static const char *const paths[] = {
        "configuration/crm_config/*[starts-with(@id,\"quickmig-\")]",
        "configuration//nvpair[starts-with(@name,\"quickmig-\")]"};

    for (size_t i = 0; i < G_N_ELEMENTS(paths); i++) {
        g_autofree char *whole = g_strconcat("/cib/", paths[i], NULL);

        if (qm__cib_may_match(paths[i], qm__op_deadline(ctx)))
            add(commands, "cibadmin --delete-all --force --xpath ", whole);
    }
}

GStrv
qm__leftovers(const qm_op_context *ctx, const char *vault)
{
    g_autoptr(qm_cib) cib = NULL;
    GStrv commands = NULL;

    if (!qm__op_cib(ctx, &cib, NULL))
        return NULL;
    QM_EACH (r, cib->primitives)
        if (r->vm)
            return NULL;
    if (vault != NULL)
        add(&commands, "quickmig remove --yes ", vault);
    add_pools(ctx, &commands);
    QM_EACH (r, cib->primitives)
        if (r->daemon && r->clone != NULL)
            add(&commands,
                "crm_resource --delete --resource-type clone --resource ",
                r->clone->id);
    if (qm__same(qm__cib_property(cib, "load-threshold"), QM_LOAD_THRESHOLD))
        add(&commands, "crm_attribute --type crm_config --delete --name ",
            "load-threshold");
    add_settings(ctx, &commands);
    return commands;
}
