/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Kills a guest with RBD disks whose VM another node has taken over.  Ceph
 * rejects its writes, but it would keep answering on the network.
 */
#include "config.h"
#include "base/log.h"
#include "engine/fencing/rbd/rbd-note.h"
#include "node/node.h"

#define EVERY (5 * QM_S)

bool
qm__task_end_rbd(const char *uuid, GError **error)
{
    g_auto(qm_local) vm = {0};
    g_autoptr(GError) why = NULL;
    g_autofree char *owner = NULL;

    if (qm__task_vm(uuid, &vm) &&
        !qm__rbd_end_stale(&vm, qm__deadline_in(EVERY), &owner, &why))
        qm__debug("%s: %s", vm.resource, why->message);
    if (owner != NULL)
        qm__warning("%s: %s has taken the VM over: QEMU killed", vm.resource,
                    owner);
    return true;
}

void
qm__stale_guest_check(const qm_local *vm, const char *uuid)
{
    static GHashTable *due; /* resource to int64_t */
    int64_t *next;

    if (vm->resource == NULL || vm->generation == 0 ||
        !qm__rbd_is_unwatched(vm))
        return;
    if (due == NULL)
        due = g_hash_table_new(g_str_hash, g_str_equal);
    next = g_hash_table_lookup(due, vm->resource);
    if (next == NULL) {
        next = g_new0(int64_t, 1);
        g_hash_table_insert(due, g_strdup(vm->resource), next);
    }
    if (!qm__passed(*next))
        return;
    *next = qm__deadline_in(EVERY);
    (void) qm__task_start(QM_TASK_END_RBD, uuid, NULL); /* again soon */
}
