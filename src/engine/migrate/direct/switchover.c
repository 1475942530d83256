/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Between the end of the source's QEMU and the takeover, the destination's
 * paused domain is the only copy of the guest's memory.  Each node keeps a
 * note, so that whichever action comes next finishes the switchover instead of
 * removing that domain as a leftover:
 *
 *   switchover       "ROLE IMAGE-ID GENERATION"
 *   switchover-sure  source: exists until the connection to the destination
 *                    breaks, which is what makes libvirt resume the source
 */
#include "config.h"
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>
#include "base/crash.h"
#include "base/fail.h"
#include "engine/definition/disk-sources.h"
#include "switchover.h"
#include "engine/firmware/firmware.h"
#include "virt/vm-busy.h"
#include "virt/vm-states.h"
#include "engine/access/file/file-owners.h"

#define NOTE "switchover"
#define SURE "switchover-sure"

#define WAIT_AT_MOST (60 * QM_S)
#define ASK_EVERY    (2 * QM_S)
#define POLL_EVERY   (50 * QM_MS)

/* --- notes --------------------------------------------------------------- */

typedef struct {
    int role;
    uint64_t image_id, generation;
} note;

static note
read_note(const uint8_t *uuid)
{
    g_autofree char *text = qm__note_read(uuid, NOTE);
    note n;

    if (text == NULL || sscanf(text, "%d %" SCNu64 " %" SCNu64, &n.role,
                               &n.image_id, &n.generation) != 3)
        return (note){.role = QM_ROLE_NONE};
    return n;
}

static void
remove_note(const uint8_t *uuid, const char *name)
{
    g_autofree char *path = qm__vm_path(uuid, name);

    (void) unlink(path); /* there may be none */
}

bool
qm__switchover_begin(qm_engine *e, qm_switchover_role role, uint64_t image_id,
                     GError **error)
{
    g_autofree char *text = g_strdup_printf("%d %" PRIu64 " %" PRIu64, role,
                                            image_id, e->record.generation);

    if (!qm__note_write(qm__engine_uuid(e), NOTE, text, error) ||
        (role == QM_ROLE_SOURCE &&
         !qm__note_write(qm__engine_uuid(e), SURE, "yes", error)))
        return false;
    QM_CRASH_POINT("switchover-noted");
    return true;
}

void
qm__switchover_doubt(const uint8_t *uuid)
{
    remove_note(uuid, SURE);
}

void
qm__switchover_end(const uint8_t *uuid)
{
    remove_note(uuid, SURE);
    remove_note(uuid, NOTE);
}

bool
qm__switchover_is_ours(const uint8_t *uuid, uint64_t generation)
{
    note n = read_note(uuid);

    return n.role == QM_ROLE_SOURCE && n.generation == generation;
}

/* --- the two steps ------------------------------------------------------- */

/* A gate that has died holds no writes. */
static bool
drain(qm_engine *e, GError **error)
{
    g_autoptr(GError) why = NULL;

    if (qm__disks_drain(e, qm__engine_storage(e), &why) ||
        g_error_matches(why, QM_ERROR, QM_ERROR_NOT_FOUND))
        return true;
    return qm__propagate(error, &why);
}

static bool
need_vault(qm_engine *e, GError **error)
{
    return qm__engine_need_vault(e, qm__engine_storage(e), error);
}

bool
qm__switchover_commit(qm_engine *e, qm_figures *figures, GError **error)
{
    figures->decide = qm__switchover_decide;
    figures->image_id = e->record.image_id;
    if (!drain(e, error) || !need_vault(e, error))
        return false;
    if (e->paused_at != 0)
        figures->pause_us = qm__now() - e->paused_at;
    if (!qm__engine_transition(e, QM_EVENT_COMMIT, figures,
                               qm__engine_storage(e), NULL, error))
        return false;
    qm__vault_yield(e->vault);
    QM_CRASH_POINT("committed");
    return true;
}

/* Nothing here waits for the gates to hold writes back: there is no image that
 * a write would make stale. */
static bool
resume(qm_engine *e, GError **error)
{
    if (!qm__disks_acquire(e, false, qm__engine_storage(e), error) ||
        !qm__sources_taken(e, error))
        return false;
    qm__firmware_renew(e);
    if (!qm__vm_resume(e->vm, qm__engine_call(e, e->t.end), error))
        return false;
    QM_CRASH_POINT("resumed");
    return true;
}

bool
qm__switchover_take_over(qm_engine *e, GError **error)
{
    const qm_record committed = e->record;
    qm_figures figures = {.decide = qm__switchover_decide,
                          .image_id = committed.image_id};
    int64_t since = qm__engine_paused_since(e, &committed), pause;

    qm__engine_need_fencing(e);
    (void) qm__engine_pause_begins(e); /* for who finds it, if we die */
    if (!qm__engine_need_xml(e, error) || !need_vault(e, error) ||
        (qm__switchover_is_committed(&e->record) &&
         !qm__sources_keep(e, error)))
        return false;
    figures.pause_us = MAX(g_get_real_time() - since, 1);
    if (!qm__engine_transition(e, QM_EVENT_RESUMED, &figures,
                               qm__engine_storage(e), NULL, error) ||
        !resume(e, error))
        return false;
    pause = MAX(g_get_real_time() - since, 1);
    qm__switchover_end(qm__engine_uuid(e));
    qm__engine_pause_ended(e);
    qm__firmware_resumed(e);
    e->start.restored = true;
    if (e->migration.hints != NULL)
        qm__hints_job(e->migration.hints)->pause_ms =
            (uint32_t) (pause / QM_MS);
    if (!e->record.suspended)
        qm__engine_report(e, "resume", "guest runs, paused for %" PRIi64 " ms",
                          pause / QM_MS);
    return qm__engine_pause_again(e, error) &&
           qm__engine_note(e, e->record.generation, error);
}

/* --- recovery ------------------------------------------------------------ */

/* libvirt ends an incoming migration by changing the reason of the pause. */
bool
qm__switchover_see_guest(qm_engine *e, qm_switchover_guest *ret, GError **error)
{
    const qm_state_row *row;

    if (!qm__vm_get_row(e->vm, qm__engine_call(e, e->t.end), &row, error))
        return false;
    *ret = row->kind == QM_VM_NONE                 ? QM_GUEST_NONE
           : row->kind != QM_VM_PAUSED             ? QM_GUEST_RUNS
           : row->reason == VIR_DOMAIN_PAUSED_USER ? QM_GUEST_PAUSED
                                                   : QM_GUEST_MIGRATING;
    return true;
}

/* The source stays paused, for that reason, if libvirt has lost its client. The
 * job comes first: once that has ended, the domain's state is final. */
static bool
see_source(qm_engine *e, qm_switchover_guest *ret, GError **error)
{
    bool migrating;

    if (!qm__vm_migrating(e->vm, qm__engine_call(e, e->t.end), &migrating,
                          error) ||
        !qm__switchover_see_guest(e, ret, error))
        return false;
    if (*ret != QM_GUEST_NONE)
        *ret = migrating ? QM_GUEST_MIGRATING : QM_GUEST_PAUSED;
    return true;
}

static bool
find_step(qm_engine *e, const note *n, qm_switchover_step *ret, GError **error)
{
    bool source = n->role == QM_ROLE_SOURCE;
    g_autofree char *sure = NULL;
    qm_switchover_guest guest;

    if (!(source ? see_source : qm__switchover_see_guest)(e, &guest, error))
        return false;
    sure = qm__note_read(qm__engine_uuid(e), SURE);
    *ret = n->image_id != e->record.image_id ||
                   (source && sure == NULL && guest == QM_GUEST_NONE)
               ? QM_SWITCHOVER_OVER
               : qm__switchover_next(&e->record, qm__cluster_self(e->cluster),
                                     (qm_switchover_role) n->role, guest);
    return true;
}

static bool
source_is_member(qm_engine *e)
{
    bool member;

    return !qm__cluster_is_member(e->cluster, e->record.owner.id, &member,
                                  NULL) ||
           member;
}

/* Pacemaker may run the source's next action only after this one. */
static void
ask_source(qm_engine *e, int64_t *next)
{
    if (e->record.state != QM_STATE_SAVING || !qm__passed(*next))
        return;
    *next = qm__deadline_in(ASK_EVERY);
    qm__hints_ask_to_finish(e->record.owner.id, qm__engine_uuid(e),
                            qm_vault_get_info(e->vault)->name, e->resource);
}

bool
qm__switchover_recover(qm_engine *e, bool wait, GError **error)
{
    const note n = read_note(qm__engine_uuid(e));
    int64_t until = MIN(qm__deadline_in(WAIT_AT_MOST), qm__engine_half(e));
    int64_t next_request = 0;
    qm_switchover_step step;

    if (n.role == QM_ROLE_NONE)
        return true;
    for (;;) {
        if (!find_step(e, &n, &step, error))
            return false;
        if (step != QM_SWITCHOVER_WAIT)
            break;
        if (!wait && n.role == QM_ROLE_SOURCE)
            return qm__fail(error, QM_ERROR_BUSY,
                            "libvirt is still migrating VM %s",
                            qm_vault_get_info(e->vault)->name);
        if (!wait || qm__passed(until) || !source_is_member(e))
            return true;
        if (n.role == QM_ROLE_DESTINATION)
            ask_source(e, &next_request);
        g_usleep(POLL_EVERY);
        if (!qm_vault_read_record(e->vault, &e->record, error))
            return false;
    }
    if (step == QM_SWITCHOVER_OVER) {
        qm__switchover_end(qm__engine_uuid(e));
        return true;
    }
    qm__engine_report(e, "switchover",
                      "finishing an interrupted direct migration");
    if (step == QM_SWITCHOVER_COMMIT && qm__engine_need_xml(e, NULL))
        g_free(qm__files_claim(e, e->xml)); /* libvirt may have reset owners */
    return step == QM_SWITCHOVER_COMMIT
               ? qm__switchover_commit(e, &(qm_figures){0}, error)
               : qm__switchover_take_over(e, error);
}
