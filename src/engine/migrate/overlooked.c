/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A guest runs on its destination before migrate_from.  If the transition is
 * aborted then, and the source's clock is behind, Pacemaker takes the VM for
 * stopped here, and would shut this node down under it.
 *
 * A node shuts down after quickmigd's stop.  A failure that is reported during
 * that stop aborts the transition, and the next one stops the VM first.  A
 * probe would not do: Pacemaker does not wait for one before a shutdown.
 */
#include "config.h"
#include "base/log.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "engine/local.h"
#include "engine/state/stop-request.h"
#include "overlooked.h"
#include "pacemaker/change.h"
#include "pacemaker/cib.h"
#include "pacemaker/migration-history.h"
#include "virt/vm.h"

/* A needless report costs the guest a pause, and a missing one its memory. */
static bool
report(const char *resource, const char *node, int64_t ask_until,
       int64_t deadline, GError **error)
{
    g_autoptr(qm_cib) cib = NULL;

    if (qm__passed(ask_until))
        qm__warning("%s has migrated to this node, and the CIB manager does "
                    "not say whether Pacemaker knows: reporting a failure, so "
                    "that it is saved",
                    resource);
    else if (!qm__cib_load(ask_until, &cib, error))
        return false;
    else if (!qm__arrival_is_overlooked(cib, resource, node))
        return true;
    else
        qm__warning("%s has migrated to this node, but Pacemaker takes it for "
                    "stopped here: reporting a failure, so that it is saved; "
                    "synchronize the nodes' clocks",
                    resource);
    return qm__resource_fail(node, resource, deadline, error);
}

/* The worker sets the marker before it takes over.  Until then its QEMU only
 * loads a guest that runs elsewhere or is in an image, if there is one. */
static bool
has_arrived(const uint8_t *uuid, qm_local *ret_vm)
{
    g_autofree char *arriving = qm__note_read(uuid, QM_NOTE_ARRIVING);
    g_autofree char *marker = qm__marker_get(uuid);

    return arriving != NULL && qm__local_find_vm(uuid, ret_vm) &&
           ret_vm->resource != NULL &&
           (marker != NULL || ret_vm->generation != 0 ||
            qm__same(arriving, QM_ARRIVING_WITHOUT_IMAGE));
}

bool
qm__overlooked_guests_report(const char *node, int64_t ask_until,
                             int64_t deadline, GError **error)
{
    g_autoptr(GArray) uuids = NULL; /* QM_UUID_LEN bytes each */

    if (!qm__vm_processes(&uuids, error))
        return false;
    for (guint i = 0; i < uuids->len; i++) {
        const uint8_t *uuid = (const uint8_t *) uuids->data + i * QM_UUID_LEN;
        g_auto(qm_local) vm = {0};

        if (has_arrived(uuid, &vm) &&
            !report(vm.resource, node, ask_until, deadline, error))
            return false;
    }
    return true;
}
