/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The VM's domain on this node, as every action needs it: its XML, the note
 * that it is here, and its end.
 */
#include "config.h"
#include <string.h>
#include "base/fail.h"
#include "base/crash.h"
#include "domain/edit/netmap.h"
#include "engine/definition/copy-edits.h"
#include "engine/definition/disk-sources.h"
#include "engine/engine-private.h"
#include "engine/fencing/file/fencing-file.h"
#include "engine/outage/share-outage.h"
#include "engine/access/file/file-owners.h"
#include "engine/access/file/file-shield.h"

#define PATIENCE  (2 * QM_S) /* with libvirt's destroying */
#define EXIT_POLL (50 * QM_MS)
#define AGAIN     QM_S

bool
qm__engine_map_xml(qm_engine *e, const char *xml, char **ret_xml,
                   GError **error)
{
    g_autoptr(qm_netmap) map = NULL;

    return qm__netmap_parse(e->params.network_map, &map, error) &&
           qm__netmap_apply(map, qm__cluster_self(e->cluster)->name, xml,
                            ret_xml, error);
}

bool
qm__engine_boot_xml(qm_engine *e, char **ret_xml, GError **error)
{
    g_autofree char *mapped = NULL, *fitted = NULL, *gates = NULL;

    if (!qm__engine_map_xml(e, e->xml, &mapped, error) ||
        !qm__engine_fit_xml(e, mapped, &fitted, error) ||
        !qm__domxml_for_gates(fitted != NULL ? fitted : mapped, &gates, error))
        return false;
    if (e->sources->disks->len == 0)
        *ret_xml = g_steal_pointer(&gates);
    else if (!qm__sources_apply(gates, e->sources->disks, ret_xml, error))
        return false;
    qm__files_pause_on_error(e, *ret_xml, ret_xml);
    return true;
}

/* The kernel takes its time to free hundreds of GiB, for longer than libvirt
 * waits. */
static bool
destroy_killed(qm_engine *e, const uint8_t *uuid, qm_kill_reason reason,
               int64_t deadline, GError **error)
{
    GError *why = NULL;

    while (!qm__engine_reconnect(e, uuid, &why) ||
           !qm__vm_destroy(e->vm, reason, qm__engine_call(e, deadline), &why)) {
        if (qm__remaining(deadline) < AGAIN || qm__engine_outage_lasts(e))
            return qm__propagate(error, &why);
        g_clear_error(&why);
        g_usleep(AGAIN);
    }
    return true;
}

/* libvirt waits 10 s for a QEMU that does not end by itself (it hangs, or its
 * disks do), and a call that hangs blocks its connection: so not for longer
 * than PATIENCE, then the process is killed and libvirt asked anew. */
static bool
destroy(qm_engine *e, const uint8_t *uuid, qm_kill_reason reason,
        int64_t deadline, GError **error)
{
    g_autoptr(GError) why = NULL;

    if (reason != QM_KILL_LEFTOVER && qm__vm_started(uuid) != 0)
        qm__engine_report(e, "destroy", "powering the guest off: %s",
                          qm__kill_reason_text(reason));
    if (qm__vm_destroy(e->vm, reason, MIN(deadline, qm__deadline_in(PATIENCE)),
                       &why))
        return true;
    if (!g_error_matches(why, QM_ERROR, QM_ERROR_TIMEOUT) ||
        qm__passed(deadline))
        return qm__propagate(error, &why);
    if (qm__vm_kill(uuid, reason) > 0)
        qm__engine_report(e, "destroy", "%s: QEMU killed", why->message);
    return destroy_killed(e, uuid, reason, deadline, error);
}

bool
qm__engine_destroy(qm_engine *e, const uint8_t *uuid, qm_kill_reason reason,
                   int64_t deadline, GError **error)
{
    if (!destroy(e, uuid, reason, deadline, error))
        return false;
    qm__copy_remove(e, uuid, deadline);
    return true;
}

static void
release_disks(qm_engine *e, int64_t deadline)
{
    QM_CRASH_POINT("destroyed");
    qm__engine_pause_ended(e);
    qm__disks_stop(e, qm__engine_call(e, deadline));
    QM_CRASH_POINT("gates-ended");
}

bool
qm__engine_clear(qm_engine *e, int64_t deadline, GError **error)
{
    GArray *files = qm__files_hold(e);
    bool elsewhere = e->record.state == QM_STATE_RUNNING &&
                     !qm__right_own(&e->record, e, NULL);
    bool ok = destroy(e, qm__engine_uuid(e),
                      elsewhere ? QM_KILL_NOT_OWNER : QM_KILL_LEFTOVER,
                      deadline, error);

    if (ok)
        qm__shield_lower(qm__engine_uuid(e));
    qm__files_let_go(e, files);
    if (!ok)
        return false;
    release_disks(e, deadline);
    qm__copy_remove(e, qm__engine_uuid(e), deadline);
    return true;
}

bool
qm__engine_kill(qm_engine *e, const uint8_t *uuid, qm_kill_reason reason,
                int64_t deadline, GError **error)
{
    int64_t until = MIN(deadline, qm__deadline_in(e->t.call + e->t.teardown));
    bool runs = true, shielded;

    if (!qm__uri_is_local(e->params.hypervisor))
        return qm__fail(error, QM_ERROR_IO, "libvirt does not answer");
    shielded = qm__files_shield_from_cleanup(e, uuid);
    if (qm__vm_kill(uuid, reason) > 0)
        qm__engine_report(e, "destroy", "QEMU killed without libvirt: %s",
                          qm__kill_reason_text(reason));
    while (qm__vm_has_process(uuid, &runs, NULL) && runs &&
           qm__poll_again(EXIT_POLL, until))
        ;
    if (runs)
        return qm__fail(error, QM_ERROR_TIMEOUT, "its QEMU does not exit");
    return shielded ||
           qm__fail(
               error, QM_ERROR_IO,
               "libvirt would give its disk files to root when it returns");
}

bool
qm__engine_clear_without_libvirt(qm_engine *e, int64_t deadline)
{
    g_autoptr(GError) why = NULL;
    bool runs = !qm__engine_kill(e, qm__engine_uuid(e), QM_KILL_LEFTOVER,
                                 deadline, &why) &&
                (!qm__uri_is_local(e->params.hypervisor) ||
                 why->code == QM_ERROR_TIMEOUT);

    if (!runs)
        release_disks(e, deadline);
    return !runs;
}
