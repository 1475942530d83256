/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The end of a disk's move.  settle() asks libvirt which disk the guest has,
 * and can be repeated after a failure at any step.
 */
#include "config.h"
#include <errno.h>
#include <string.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/refuse.h"
#include "base/share.h"
#include "engine/state/disk-journal.h"
#include "disk-move.h"
#include "domain/edit/disk-edit.h"
#include "domain/iscsi/gates.h"
#include "attach.h"
#include "engine/definition/hotplug/iscsi/ungated-luns.h"
#include "engine/definition/disk-sources.h"
#include "virt/vm-block.h"
#include "virt/vm-busy.h"
#include "virt/vm-resize.h"
#include "virt/vm-devices.h"
#include "engine/access/iscsi/disk-leftovers.h"
#include "engine/access/iscsi/gate-client.h"

#define LOCK       "disk-move.lock"
#define LOOK_AGAIN (10 * QM_MS)
#define END_WITHIN (3 * QM_S) /* else the new LUN's gate holds up the job */

bool
qm__disk_move_lock(const uint8_t *uuid, qm_lock **ret, GError **error)
{
    g_autofree char *path = qm__vm_path(uuid, LOCK);

    return qm__runtime_prepare(uuid, error) &&
           qm__lock_take(path, "the move of a disk", 0, ret, error);
}

/* --- the guest has the new disk ------------------------------------------ */

/* QEMU connects again when it has to read. */
static bool
await_qemu(qm_engine *e, const qm_disk_journal *j, GError **error)
{
    g_autofree char *socket = qm__gate_socket(qm__engine_uuid(e), j->alias);
    int64_t deadline = qm__engine_call(e, e->t.end);
    qm_gate_status s;

    while (qm__vm_touch_disk(e->vm, socket, deadline, error) &&
           qm__gate_get_status(qm__engine_uuid(e), j->target, deadline, &s,
                               error)) {
        if (s.client_pid != 0)
            return true;
        g_usleep(LOOK_AGAIN);
    }
    return false;
}

/* QEMU keeps the socket's name, which becomes a link to the disk's own gate. */
static bool
swap_gates(qm_engine *e, const qm_disk_journal *j, GError **error)
{
    const uint8_t *uuid = qm__engine_uuid(e);
    int64_t deadline = qm__engine_call(e, e->t.end);
    g_autofree char *own = qm__gate_socket(uuid, j->target);
    g_autofree char *link = qm__gate_socket(uuid, j->alias);
    g_autoptr(GError) why = NULL;

    if (qm__gate_is_link(uuid, j->alias))
        return qm__disk_change_open(e, error);
    if (!qm__gate_drain(uuid, j->alias, deadline, &why) &&
        why->code != QM_ERROR_NOT_FOUND)
        return qm__propagate(error, &why);
    if (!qm__gate_kill(uuid, j->alias, deadline, error) ||
        !qm__gate_stop(uuid, j->target, deadline, error))
        return false;
    if (!qm__disk_change_open(e, error))
        return false;
    (void) unlink(link);
    if (symlink(own, link) == 0)
        return true;
    return qm__fail(error, QM_ERROR_IO, "%s: %s", link, g_strerror(errno));
}

static bool
adopt_copy(qm_engine *e, const qm_disk_journal *j, GError **error)
{
    g_autofree char *xml = NULL;

    if (!qm__sources_reload(e, error))
        return false;
    xml = qm__disk_with_storage(e->xml, j->after, j->target);
    if (!qm__disk_change_use(e, xml, error) ||
        !qm__disk_change_store(e, "moved to other storage", j->target, error) ||
        !qm__sources_reload(e, error))
        return false;
    if (j->alias != NULL)
        return swap_gates(e, j, error) && await_qemu(e, j, error);
    if (!qm__engine_note(e, e->record.generation, error) ||
        !qm__gate_stop(qm__engine_uuid(e), j->target,
                       qm__engine_call(e, e->t.end), error))
        return false;
    qm__disks_changed(e);
    return true;
}

/* --- either -------------------------------------------------------------- */

/* Cancels the job, unless it is pivoting. */
static bool
end_job(qm_engine *e, const qm_disk_journal *j, bool *ret_moved, GError **error)
{
    int64_t patience = qm__deadline_in(END_WITHIN);

    for (;;) {
        g_autoptr(qm_disk) now = NULL;

        if (!qm__vm_disk(e->vm, j->target, qm__engine_call(e, e->t.work), &now,
                         error))
            return false;
        if (now == NULL || now->mirror == QM_MIRROR_NONE) {
            *ret_moved = now != NULL && g_strcmp0(now->source, j->source) == 0;
            return true;
        }
        if (now->mirror != QM_MIRROR_PIVOTING) {
            (void) qm__vm_end_copy(e->vm, j->target, false,
                                   qm__engine_call(e, e->t.work), NULL);
            if (j->alias != NULL && qm__passed(patience))
                (void) qm__gate_kill(qm__engine_uuid(e), j->alias, e->t.work,
                                     NULL);
        }
        g_usleep(LOOK_AGAIN);
    }
}

static bool
settle(qm_engine *e, const qm_disk_journal *j, bool *ret_moved, GError **error)
{
    if (!end_job(e, j, ret_moved, error))
        return false;
    if (*ret_moved && !adopt_copy(e, j, error))
        return false;
    if (j->resume && !qm__engine_unpause(e, error))
        return false;
    if (!*ret_moved)
        qm__disk_move_discard(e, j);
    qm__disk_journal_remove(qm__engine_uuid(e));
    if (*ret_moved)
        qm__disk_move_release(e, j->before, j->target);
    return true;
}

static bool
pivot(qm_engine *e, qm_disk_journal *j, GError **error)
{
    qm_vm_state state;

    if (!qm__engine_state(e, &state, error))
        return false;
    j->switching = true;
    j->resume = state == QM_VM_RUNNING;
    if (!qm__disk_journal_write(qm__engine_uuid(e), j, error))
        return false;
    if (j->resume) {
        qm__engine_pause_ours(e);
        if (!qm__vm_suspend(e->vm, qm__engine_call(e, e->t.end), error))
            return false;
    }
    return qm__vm_end_copy(e->vm, j->target, true, qm__engine_call(e, e->t.end),
                           error);
}

static bool
take_vault(qm_engine *e, GError **error)
{
    qm__vault_set_deadline(e->vault, qm__engine_storage(e));
    return qm__engine_need_vault(e, qm__engine_storage(e), error);
}

bool
qm__disk_move_end(qm_engine *e, bool complete, bool *ret_moved, GError **error)
{
    g_autoptr(qm_disk_journal) j = NULL;
    g_autoptr(GError) why = NULL;

    *ret_moved = false;
    if (!qm__engine_lock(e, QM_BY_OTHER, e->t.work, error))
        return false;
    j = qm__disk_journal_read(qm__engine_uuid(e));
    if (j == NULL)
        return qm__fail(error, QM_ERROR_NOT_FOUND, "no disk is being moved");
    if (!take_vault(e, error))
        return false;
    if (complete)
        (void) pivot(e, j, &why); /* libvirt tells what has come of it */
    if (!settle(e, j, ret_moved, error))
        return qm__fail_prefixed(
            error, "%sthe next monitor completes or undoes the move: ",
            j->resume ? "the guest is paused, and " : "");
    qm__sources_watch(e);
    if (*ret_moved || why == NULL)
        return true;
    return qm__propagate(error, &why);
}

/* --- for the rest of the engine ------------------------------------------ */

bool
qm__disk_move_recover(qm_engine *e, GError **error)
{
    g_autoptr(qm_disk_journal) j = qm__disk_journal_read(qm__engine_uuid(e));
    g_autoptr(qm_lock) lock = NULL;
    qm_vm_state state;
    bool moved;

    if (j == NULL || e->record.state != QM_STATE_RUNNING ||
        !qm__right_own(&e->record, e, NULL) ||
        !qm__disk_move_lock(qm__engine_uuid(e), &lock, NULL))
        return true;
    if (!qm__engine_state(e, &state, error))
        return false;
    if (state == QM_VM_NONE)
        return true;
    if (!take_vault(e, error) || !settle(e, j, &moved, error))
        return qm__fail_prefixed(error,
                                 "interrupted move of disk %s: ", j->target);
    qm__engine_report(e, "move-disk", "the interrupted move of disk %s was %s",
                      j->target, moved ? "completed" : "undone");
    return true;
}

bool
qm__disk_move_none(qm_engine *e, GError **error)
{
    g_autoptr(qm_disk_journal) j = qm__disk_journal_read(qm__engine_uuid(e));

    if (j != NULL)
        g_set_error(error, QM_ERROR, QM_ERROR_REFUSED,
                    "disk %s is being moved: wait, or run quickmig cancel",
                    j->target);
    return j == NULL;
}

bool
qm__disk_move_may_resume(const uint8_t *uuid, GError **error)
{
    g_autoptr(qm_disk_journal) j = qm__disk_journal_read(uuid);

    if (j == NULL || !j->switching)
        return true;
    return qm__refuse(error, "the move of disk %s is incomplete", j->target);
}

bool
qm__disk_move_has_links(qm_engine *e)
{
    return qm__disk_move_find_links(e, false);
}
