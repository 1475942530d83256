/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What a monitor does about a paused guest.
 */
#include "config.h"
#include <string.h>
#include "engine/engine-private.h"
#include "virt/agent-reply.h"
#include "engine/data/data-job.h"

static bool
write_pause(qm_engine *e, bool suspended, GError **error)
{
    const qm_node *self = qm__cluster_self(e->cluster);
    qm_history entry = {.time_us = g_get_real_time(),
                        .from = QM_STATE_RUNNING,
                        .to = QM_STATE_RUNNING,
                        .node_id = self->id};

    if (!qm__engine_acquire(e, qm__right_own, e->t.work, error))
        return false;
    if (e->record.state != QM_STATE_RUNNING)
        return true;
    e->record.suspended = suspended;
    if (!qm_vault_write_record(e->vault, &e->record, error))
        return false;
    entry.sequence = e->record.sequence;
    entry.generation = e->record.generation;
    g_strlcpy(entry.node, self->name, sizeof entry.node);
    g_strlcpy(entry.cause,
              suspended ? "guest paused outside quickmig"
                        : "guest resumed outside quickmig",
              sizeof entry.cause);
    qm__engine_changed(e);
    return qm_vault_append_history(e->vault, &entry, error);
}

void
qm__engine_note_pause(qm_engine *e, qm_vm_state state)
{
    g_autoptr(GError) why = NULL;

    if (e->record.state == QM_STATE_RUNNING &&
        (state == QM_VM_RUNNING || state == QM_VM_PAUSED) &&
        qm__engine_is_suspended(e, state) != e->record.suspended &&
        !qm__data_job_is_locked(qm__engine_uuid(e)) && /* it may pause it */
        !write_pause(e, !e->record.suspended, &why))
        qm__engine_report(e, "pause", "not recorded: %s", why->message);
}

/* The action's last write may still be pending, so only the record after the
 * barrier counts.  A note that is left over for a guest that runs would make an
 * administrator's next pause look like ours. */
bool
qm__engine_end_own_pause(qm_engine *e, qm_vm_state state, GError **error)
{
    uint64_t sequence = e->record.sequence;

    if (state == QM_VM_RUNNING)
        qm__engine_pause_ended(e);
    if (e->record.state != QM_STATE_RUNNING || state != QM_VM_PAUSED ||
        qm__engine_is_suspended(e, state))
        return true;
    if (!qm__engine_acquire(e, qm__right_own, e->t.work, error))
        return false;
    if (e->record.sequence != sequence)
        return true; /* the next monitor decides */
    if (!qm__engine_need_xml(e, error) ||
        !qm__engine_note(e, e->record.generation, error) ||
        !qm__disks_mend(e, qm__engine_storage(e), error) ||
        !qm__engine_unpause(e, error))
        return false;
    qm__engine_report(e, "resume",
                      "an interrupted action had left the guest paused");
    return true;
}
