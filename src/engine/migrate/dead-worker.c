/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: a paused domain is destroyed only while the VM runs on another
 * node.  In a direct migration it can be the only copy of the memory.
 */
#include "config.h"
#include <uuid/uuid.h>
#include "base/each.h"
#include "base/fail.h"
#include "dead-worker.h"
#include "engine/engine-private.h"
#include "engine/job-record.h"

static bool
was_arriving(const uint8_t *uuid, qm_local *ret_note)
{
    return qm__job_is_recorded(uuid) && qm__local_find_vm(uuid, ret_note) &&
           ret_note->generation == 0 && ret_note->resource != NULL;
}

bool
qm__worker_is_receiving(const uint8_t *uuid)
{
    g_auto(qm_local) note = {0};

    return was_arriving(uuid, &note);
}

/* A worker holds the VM's lock for as long as it lives. */
static bool
is_unlocked(const uint8_t *uuid)
{
    g_autofree char *path = qm__slot_path(uuid, QM_SLOT_GUEST);
    pid_t holder;

    return qm__lock_holder(path, &holder, NULL) && holder == 0;
}

GStrv
qm__dead_workers(void)
{
    g_autofree char *dir = g_build_filename(qm__run_dir(), "vm", NULL);
    g_autoptr(GStrvBuilder) resources = g_strv_builder_new();

    QM_EACH_FILE (name, dir) {
        g_auto(qm_local) note = {0};
        uuid_t uuid;

        if (uuid_parse(name, uuid) == 0 && was_arriving(uuid, &note) &&
            is_unlocked(uuid))
            g_strv_builder_add(resources, note.resource);
    }
    return g_strv_builder_end(resources);
}

bool
qm__dead_worker_clean_up(qm_engine *e, GError **error)
{
    qm_vm_state state;

    if (!qm__engine_try_lock(e) || !qm__worker_is_receiving(qm__engine_uuid(e)))
        return true;
    if (!qm__engine_read_record(e, error) ||
        !qm__engine_state(e, &state, error))
        return false;
    if (qm__engine_owner(e) == QM_OWNER_SELF ||
        (state != QM_VM_NONE &&
         (state != QM_VM_PAUSED || e->record.state != QM_STATE_RUNNING)))
        return qm__fail(error, QM_ERROR_BUSY,
                        "its migration to this node was interrupted; the next "
                        "stop or start recovers it");
    if (!qm__engine_clear(e, e->t.end, error))
        return false;
    qm__engine_done(e);
    qm__local_remove(qm_vault_get_url(e->vault));
    qm__job_unregister(qm__engine_uuid(e), QM_SLOT_GUEST);
    return true;
}
