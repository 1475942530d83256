/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * VMs whose files lie where locks do not hold between nodes.
 */
#include "config.h"
#include "doctor.h"
#include "vault/vault-address.h"

GPtrArray *
cli_weak_mounts(const GPtrArray *looks, const char *table)
{
    GPtrArray *list = qm__weak_new();

    QM_EACH_IN (const qm_vm_report, look, looks) {
        const qm_vm_ref *t = look->target;

        if (t->resource == NULL)
            continue;
        if (qm__vault_has_path(t->vault))
            qm__weak_add(list, t->resource, t->vault, table);
        QM_EACH_STRING (f, look->files)
            qm__weak_add(list, t->resource, f, table);
    }
    return list;
}

void
cli_check_file_locks(cli_examination *x)
{
    QM_EACH_IN (const qm_weak_mount, m, x->patient->weak_mounts)
        cli_find(x, CLI_ERROR, m->mount, qm__weak_text(m),
                 g_strdup(qm__weak_fix(m)));
}
