/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Vault pools are thin, so each vault alone may fit while all together do not.
 */
#include "config.h"
#include "doctor.h"
#include "ops/resource/virtual-domain.h"

static void
find_orphans(cli_examination *x, const qm_pool_report *pool)
{
    QM_EACH_IN (const qm_vm_report, vault, pool->orphans) {
        g_autoptr(qm_vd) vd = NULL;

        if (vault->error != NULL || qm__is_unprotected(&vault->record))
            continue;
        vd = qm__vd_find(x->patient->cib, vault->info.name, qm__vd_name_of);
        cli_find(x,
                 vault->record.state == QM_STATE_OFF ? CLI_INFO : CLI_WARNING,
                 vault->info.name,
                 g_strdup_printf("its vault %s says %s, but %s",
                                 vault->target->vault,
                                 qm_state_name(vault->record.state),
                                 vd != NULL ? "its conversion is incomplete"
                                            : "it has no resource"),
                 vd != NULL
                     ? g_strdup_printf("quickmig protect %s", vd->id)
                     : g_strdup_printf("quickmig pool recover %s", pool->name));
    }
}

void
cli_check_pools(cli_examination *x)
{
    QM_EACH_IN (const qm_pool_report, pool, x->patient->pools) {
        g_autofree char *need = qm__bytes(MAX(pool->drain, pool->shutdown));
        char *shortage = qm__pool_shortage(pool);

        if (pool->error != NULL)
            cli_find(x, CLI_ERROR, pool->name, g_strdup(pool->error->message),
                     g_strdup_printf("make %s available on this node",
                                     pool->address));
        if (shortage != NULL)
            cli_find(
                x, CLI_WARNING, pool->name, shortage,
                g_strdup_printf("keep %s free in %s", need, pool->address));
        find_orphans(x, pool);
    }
}
