/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Disk settings that are not in force yet.
 */
#include "config.h"
#include "doctor.h"
#include "ops/definition/disk-overrides.h"

void
cli_check_storage_loss(cli_examination *x, const qm_vm_report *vm)
{
    const char *id = vm->target->resource;

    if (qm__devices_are_current(vm->sources, &vm->record))
        QM_EACH_STRING (line, vm->sources->deferred)
            cli_find(x, CLI_WARNING, id,
                     g_strdup_printf("%s is pending, so the guest may see I/O "
                                     "errors",
                                     line),
                     g_strdup_printf("quickmig move %s   # applies it", id));
}
