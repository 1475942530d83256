/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * After a failed migration the guest keeps running on the source.  If Pacemaker
 * cannot be notified of that, it saves and restores the guest.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/log.h"
#include "pacemaker/settle.h"
#include "engine/engine-private.h"
#include "engine/migrate/refusal.h"
#include "engine/outage/share-outage.h"

#define SETTLE_TIME (10 * QM_S) /* a failed move holds up the whole cluster */

/* As before the move? */
static bool
is_as_before(const qm_engine *e, qm_vm_state state)
{
    return state == QM_VM_RUNNING || state == QM_VM_IO_ERROR ||
           (state == QM_VM_PAUSED && e->record.suspended);
}

/* Is this node the VM's owner, as it was before the move, and does the guest
 * run?  Where the vault cannot be asked, libvirt and the gates can. */
static bool
runs_on(qm_engine *e, uint8_t *ret_uuid)
{
    g_autoptr(GError) why = NULL;
    qm_vm_state state;
    g_auto(qm_local) note = {0};

    if (e->vault != NULL && e->vm != NULL &&
        qm_vault_read_record(e->vault, &e->record, &why)) {
        memcpy(ret_uuid, qm__engine_uuid(e), QM_UUID_LEN);
        return e->record.state == QM_STATE_RUNNING &&
               qm_lifecycle_owner(&e->record, qm__cluster_self(e->cluster),
                                  false) == QM_OWNER_SELF &&
               qm__vm_get_state(e->vm, qm__deadline_in(e->t.call), &state,
                                NULL) &&
               is_as_before(e, state);
    }
    if (!qm__engine_is_live(e, NULL) ||
        !qm__local_read(e->params.vault, &note, NULL))
        return false;
    memcpy(ret_uuid, note.uuid, QM_UUID_LEN);
    return true;
}

bool
qm__engine_settle_move(qm_engine *e)
{
    int64_t deadline =
        MIN(qm__deadline_in(SETTLE_TIME), e->began + e->t.action);
    g_autoptr(GError) why = NULL;
    g_autofree char *text = NULL;
    uint8_t uuid[QM_UUID_LEN];
    bool stays;

    if (e->cluster == NULL || !runs_on(e, uuid))
        return false;
    stays = qm__settle_move(e->cluster, uuid, e->resource,
                            qm__hints_cancelled(e->migration.hints)
                                ? QM_MOVE_WAS_CANCELLED
                            : e->job.postponed ? QM_MOVE_GAVE_WAY
                                               : QM_MOVE_HAS_FAILED,
                            deadline, &text, &why);
    if (stays)
        qm__refusal_forget(uuid);
    if (stays)
        qm__notice("%s: %s (+%" PRIi64 " ms)", e->resource, text,
                   (qm__now() - e->began) / QM_MS);
    else
        qm__warning("%s: cannot notify Pacemaker that the VM stays here, so it "
                    "will stop and start it: %s",
                    e->resource, why->message);
    return stays;
}
