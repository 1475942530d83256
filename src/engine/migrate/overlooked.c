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
 * If Pacemaker takes no report, the VM's stop is run without it.
 */
#include "config.h"
#include "base/daemon.h"
#include "base/log.h"
#include "base/runtime.h"
#include "base/spawn.h"
#include "base/timeouts.h"
#include "engine/local.h"
#include "engine/state/stop-request.h"
#include "overlooked.h"
#include "pacemaker/change.h"
#include "pacemaker/cib.h"
#include "pacemaker/migration-history.h"
#include "virt/vm.h"

#define SAVE_MS "3600000" /* nobody kills this stop */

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

/* The resources whose guests await their migrate_from here. */
static bool
find_arrivals(GStrv *ret_resources, GError **error)
{
    g_autoptr(GStrvBuilder) found = g_strv_builder_new();
    g_autoptr(GArray) uuids = NULL; /* QM_UUID_LEN bytes each */

    if (!qm__vm_processes(&uuids, error))
        return false;
    for (guint i = 0; i < uuids->len; i++) {
        g_auto(qm_local) vm = {0};

        if (has_arrived((const uint8_t *) uuids->data + i * QM_UUID_LEN, &vm))
            g_strv_builder_add(found, vm.resource);
    }
    *ret_resources = g_strv_builder_end(found);
    return true;
}

bool
qm__overlooked_guests_report(const char *node, int64_t ask_until,
                             int64_t deadline, GError **error)
{
    g_auto(GStrv) resources = NULL;

    if (!find_arrivals(&resources, error))
        return false;
    for (char **r = resources; *r != NULL; r++)
        if (!report(*r, node, ask_until, deadline, error))
            return false;
    return true;
}

/* The agent finds the vault and the secret in this node's note of the VM.  By
 * default it saves a guest that is not disabled. */
static void
begin_save(const char *agent, const char *resource)
{
    g_autofree char *program = g_strdup(agent);
    char stop[] = "stop", *argv[] = {program, stop, NULL};
    g_auto(GStrv) env = qm__reporter_environment();
    g_autoptr(GError) why = NULL;

    qm__warning("%s has migrated to this node, and Pacemaker takes no report "
                "of that: saving the guest",
                resource);
    env = g_environ_setenv(env, "OCF_RESOURCE_INSTANCE", resource, TRUE);
    env = g_environ_setenv(env, "OCF_RESKEY_CRM_meta_timeout", SAVE_MS, TRUE);
    if (!g_spawn_async("/", argv, env,
                       G_SPAWN_STDOUT_TO_DEV_NULL | G_SPAWN_STDERR_TO_DEV_NULL,
                       qm__leave_group, NULL, NULL, &why))
        qm__error("%s cannot be saved: %s", resource, why->message);
}

void
qm__overlooked_guests_save(const char *agent)
{
    g_auto(GStrv) resources = NULL;

    if (find_arrivals(&resources, NULL))
        for (char **r = resources; *r != NULL; r++)
            begin_save(agent, *r);
}
