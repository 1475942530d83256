/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include "base/uuid-text.h"
#include "domain/scratch/scratch.h"
#include "guest-memory.h"
#include "vm-internal.h"

/* Lists "UUID MIB" lines.  libvirt answers without asking any QEMU. */
static bool
run_list(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    virDomainPtr *domains = NULL;
    int n = virConnectListAllDomains(conn, &domains,
                                     VIR_CONNECT_LIST_DOMAINS_ACTIVE);
    GString *list;

    if (n < 0)
        return false;
    list = g_string_new(NULL);
    for (int i = 0; i < n; i++) {
        virDomainInfo info;
        uuid_t uuid;

        /* One that fails has just ended. */
        if (virDomainGetUUID(domains[i], uuid) == 0 && !qm__is_scratch(uuid) &&
            virDomainGetInfo(domains[i], &info) == 0) {
            g_string_append_printf(list, "%s %lu\n", QM_UUID_TEXT(uuid),
                                   info.memory / 1024);
        }
        (void) virDomainFree(domains[i]); /* only a handle */
    }
    free(domains);
    args->out = g_string_free(list, FALSE);
    return true;
}

bool
qm__guest_memory(qm_vm *vm, int64_t deadline, GHashTable **ret, GError **error)
{
    static const qm__vm_op op = {"listing the host's guests", run_list, 0};
    g_autofree char *list = NULL;
    g_auto(GStrv) words = NULL;

    if (!qm__vm_query(vm, &op, NULL, deadline, &list, NULL, error))
        return false;
    words = g_strsplit_set(list, " \n", -1);
    *ret = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
    for (char **w = words; w[0] != NULL && w[1] != NULL; w += 2)
        g_hash_table_insert(*ret, g_strdup(w[0]),
                            GSIZE_TO_POINTER(g_ascii_strtoull(w[1], NULL, 10)));
    return true;
}
