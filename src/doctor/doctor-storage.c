/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * VMs on storage that Pacemaker provides.
 */
#include "config.h"
#include "base/strv.h"
#include "ops/resource/storage-deps.h"
#include "doctor.h"

bool
cli_moves_along(const cli_patient *p, const char *resource)
{
    g_autoptr(GPtrArray) carriers = qm__carriers_of(p->cib, resource);

    return carriers->len > 0;
}

/* A clone comes with every node, so a missing constraint does less harm. */
static void
report(cli_examination *x, const char *resource, qm_storage_dep *t)
{
    g_autoptr(GString) xml = g_string_new(NULL);
    g_autoptr(GPtrArray) one = g_ptr_array_new();

    g_ptr_array_add(one, t);
    qm__storage_deps_xml(one, resource, xml);
    cli_find(
        x, t->cloned ? CLI_WARNING : CLI_ERROR, resource,
        g_strdup_printf("it needs the %s, and Pacemaker %s %s without it",
                        t->text, t->cloned ? "starts and stops" : "moves",
                        t->id),
        g_strdup_printf("cibadmin --modify --allow-create --scope constraints "
                        "--xml-text '<constraints>%s</constraints>'",
                        xml->str));
}

void
cli_check_moving_storage(cli_examination *x, const qm_vm_report *vm)
{
    g_auto(GStrv) paths = NULL;
    g_autoptr(GPtrArray) ties = NULL;

    if (vm->target->resource == NULL || vm->target->vault == NULL)
        return;
    qm__strv_append(&paths, vm->target->vault);
    qm__strv_extend(&paths, (const char *const *) vm->files);
    ties = qm__storage_deps_find(x->patient->cib, vm->target->resource,
                                 (const char *const *) paths);
    QM_EACH_IN (qm_storage_dep, t, ties)
        if (t->with || t->after)
            report(x, vm->target->resource, t);
}
