/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Protect and unprotect without a save.  Invariant: from before the resource is
 * managed until the record is OFF again, the vault and the fencing methods know
 * as much about the guest as if quickmig had started it.
 */
#include "config.h"
#include "base/fail.h"
#include "base/refuse.h"
#include "adopt.h"
#include "base/crash.h"
#include "engine/definition/disk-sources.h"
#include "engine/definition/working-copy.h"
#include "engine/engine-private.h"
#include "engine/firmware/firmware.h"
#include "engine/definition/hotplug/disk-move.h"
#include "engine/boot/watermark.h"
#include "in-place.h"
#include "pacemaker/cib.h"
#include "virt/vm-copy.h"
#include "virt/vm-states.h"

#define CIB_TIME  (10 * QM_S)
#define CIB_AGAIN (500 * QM_MS)

/* The command has checked this, but without the locks. */
static bool
begin(qm_engine *e, const qm_state_row **ret_row, GError **error)
{
    if (!qm__engine_lock(e, QM_BY_START_OR_STOP, e->t.work, error) ||
        !qm__engine_mark(e, error) ||
        !qm__engine_acquire(e, qm__right_own, qm__engine_storage(e), error) ||
        !qm__engine_need_xml(e, error) ||
        !qm__vm_get_row(e->vm, qm__engine_call(e, e->t.end), ret_row, error))
        return false;
    if ((*ret_row)->kind != QM_VM_NONE && (e->record.state == QM_STATE_OFF ||
                                           e->record.state == QM_STATE_RUNNING))
        return true;
    return qm__fail(error, QM_ERROR_REFUSED,
                    "the guest is %s on this node, and its vault says %s",
                    (*ret_row)->name, qm_state_name(e->record.state));
}

/* Also resumes a guest that an interrupted run has left paused. */
static bool
hand_disks_over(qm_engine *e, GError **error)
{
    return qm__disks_hand_over(e, error) && qm__engine_resume_ours(e, error);
}

/* --- in ------------------------------------------------------------------ */

/* Pacemaker's probe would fail. */
static bool
check_sound(const qm_state_row *row, GError **error)
{
    if (row->monitor == QM_MONITOR_RUNNING)
        return true;
    return qm__refuse(error, "the guest is %s", row->name);
}

static bool
take_ownership(qm_engine *e, GError **error)
{
    static const qm_figures figures = {.cause = "taken over from libvirt"};

    if (qm__engine_owner(e) == QM_OWNER_SELF)
        return true;
    qm__engine_need_fencing(e);
    return qm__engine_transition(e, QM_EVENT_START, &figures, e->t.end, NULL,
                                 error);
}

bool
qm__engine_adopt_in_place(qm_engine *e, GError **error)
{
    const qm_state_row *row;

    if (!begin(e, &row, error) || !check_sound(row, error) ||
        !qm__disks_need_notes(e, error) ||
        !qm__disks_check_identity(e, qm__engine_call(e, e->t.end), error) ||
        !qm__watermark_check(e, error) || !take_ownership(e, error))
        return false;
    qm__room_keep(qm__engine_uuid(e));
    qm__disks_note_identity(e);
    qm__engine_note_pause(e, row->kind);
    qm__firmware_boots(e);
    if (!hand_disks_over(e, error) || !qm__sources_look(e, error) ||
        !qm__engine_note(e, e->record.generation, error))
        return false;
    qm__watermark_raise(e);
    qm__engine_done(e);
    return true;
}

/* --- out ----------------------------------------------------------------- */

bool
qm__engine_leave_in_place(qm_engine *e, GError **error)
{
    const qm_state_row *row;

    if (!begin(e, &row, error) || !qm__disk_move_recover(e, error) ||
        !qm__handed_back_set(e->resource, error))
        return false;
    QM_CRASH_POINT("guest-spared");
    if (e->record.state != QM_STATE_OFF &&
        !qm__engine_disown(e, "handed back to libvirt, with its memory", error))
        return false;
    qm__local_remove(qm_vault_get_url(e->vault));
    qm__copy_state_remove(qm__engine_uuid(e));
    e->leaving = true;
    if (!hand_disks_over(e, error) ||
        !qm__vm_mark_running(e->vm, NULL, qm__engine_call(e, e->t.end), error))
        return false;
    qm__engine_done(e);
    return true;
}

/* While the resource exists, a start elsewhere may follow its stop. */
bool
qm__stop_spares_guest(const char *resource, int64_t timeout_ms)
{
    g_autoptr(qm_cib) cib = NULL;
    qm_timeouts t;

    if (!qm__handed_back_is_set(resource))
        return false;
    qm__timeouts_for(timeout_ms / 2, qm__now(),
                     &t); /* the rest is for a save */
    while (!qm__cib_load(MIN(t.work, qm__deadline_in(CIB_TIME)), &cib, NULL))
        if (!qm__poll_again(CIB_AGAIN, t.work))
            return false;
    return qm__cib_primitive(cib, resource) == NULL;
}
