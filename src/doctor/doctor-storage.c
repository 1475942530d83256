/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * VMs on storage that Pacemaker moves.
 */
#include "config.h"
#include "ops/storage-deps.h"
#include "doctor.h"

bool
cli_moves_along(const cli_patient *p, const char *resource)
{
    g_autoptr(GPtrArray) carriers = qm__carriers_of(p->cib, resource);

    return carriers->len > 0;
}

static void
examine(cli_examination *x, const qm_vm_ref *target)
{
    const char *const paths[] = {target->vault, NULL};
    g_autoptr(GPtrArray) ties =
        qm__storage_deps_find(x->patient->cib, target->resource, paths);
    g_autoptr(GString) commands = g_string_new(NULL);
    const qm_storage_dep *t = ties->len > 0 ? ties->pdata[0] : NULL;

    if (t == NULL || (!t->with && !t->after))
        return;
    qm__storage_deps_crm(ties, target->resource, commands);
    cli_find(x, CLI_ERROR, target->resource,
             g_strdup_printf("its vault is in the %s, and Pacemaker moves %s "
                             "without it",
                             t->text, t->id),
             g_strchomp(g_strdup(commands->str)));
}

void
cli_check_moving_storage(cli_examination *x)
{
    const GPtrArray *looks = x->patient->looks;

    for (guint i = 0; looks != NULL && i < looks->len; i++) {
        const qm_vm_ref *target =
            ((const qm_vm_report *) looks->pdata[i])->target;

        if (target->resource != NULL && target->vault != NULL)
            examine(x, target);
    }
}
