/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <stdlib.h>
#include "vm-internal.h"
#include "vm-room.h"

#define DISKS_MAX 256

static void
add_disks(GString *text, virDomainDiskErrorPtr found, int n, bool only_full)
{
    for (int i = 0; i < n; i++) {
        if (!only_full || found[i].error == VIR_DOMAIN_DISK_ERROR_NO_SPACE)
            g_string_append_printf(text, "%s%s", text->len > 0 ? ", " : "",
                                   found[i].disk);
        free(found[i].disk);
    }
}

static bool
run_list(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    const bool *only_full = args->data;
    g_autofree virDomainDiskErrorPtr found =
        g_new0(virDomainDiskError, DISKS_MAX);
    g_autoptr(GString) text = g_string_new(NULL);
    int n = virDomainGetDiskErrors(args->domain, found, DISKS_MAX, 0);

    if (n < 0)
        return false;
    add_disks(text, found, n, *only_full);
    if (text->len > 0)
        args->out = g_string_free(g_steal_pointer(&text), FALSE);
    return true;
}

static bool
list_disks(qm_vm *vm, bool only_full, int64_t deadline, char **ret_disks,
           GError **error)
{
    static const qm__vm_op op = {"querying its disk errors", run_list,
                                 QM_CALL_DOMAIN};

    return qm__vm_query(vm, &op, NULL, deadline, ret_disks,
                        QM_VM_IN(&only_full), error);
}

bool
qm__vm_failed_disks(qm_vm *vm, int64_t deadline, char **ret_disks,
                    GError **error)
{
    return list_disks(vm, false, deadline, ret_disks, error);
}

bool
qm__vm_no_room(qm_vm *vm, int64_t deadline, char **ret_disks, GError **error)
{
    return list_disks(vm, true, deadline, ret_disks, error);
}
