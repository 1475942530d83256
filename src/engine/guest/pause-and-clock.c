/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What a guest finds after a save that it had not asked for: it is paused if
 * somebody had paused it, and its clock is right.
 *
 * A save pauses guests, too, and one that was cut off leaves them so.  So does
 * a start whose domain waits until the record says that it runs.  The note
 * "resume" of this node tells all that apart.  It is there from before a save,
 * or such a start, until the guest runs again, or is gone:
 *   yes     the guest ran, or is to run, and has to be resumed
 *   paused  somebody had paused it
 *
 * Every resume leaves the note "clock".  Monitors set the clock while it
 * exists.
 */
#include "config.h"
#include <string.h>
#include "base/json-walk.h"
#include "engine/engine-private.h"
#include "engine/job-record.h"
#include "health.h"
#include "virt/agent-reply.h"

#define NOTE        "resume"
#define CLOCK_TIME  (3 * QM_S) /* for the guest's agent to answer */
#define CLOCK_AGAIN (100 * QM_MS)
#define CLOCK_RIGHT (500 * QM_MS) /* a deviation that a monitor accepts */

/* --- pauses -------------------------------------------------------------- */

/* A note that /run has not taken still counts for this process, whose stop may
 * start over. */
static struct {
    uint8_t uuid[QM_UUID_LEN];
    const char *text; /* NULL: the file is right */
} unwritten;

static char *
read_note(const uint8_t *uuid)
{
    return unwritten.text != NULL &&
                   memcmp(unwritten.uuid, uuid, QM_UUID_LEN) == 0
               ? g_strdup(unwritten.text)
               : qm__note_read(uuid, NOTE);
}

static void
write_note(qm_engine *e, const char *before, const char *now)
{
    g_autoptr(GError) why = NULL;

    if (unwritten.text == NULL && g_strcmp0(before, now) == 0)
        return;
    memcpy(unwritten.uuid, qm__engine_uuid(e), QM_UUID_LEN);
    unwritten.text =
        qm__note_write(qm__engine_uuid(e), NOTE, now, &why) ? NULL : now;
    if (why != NULL)
        qm__engine_report(e, "pause", "%s", why->message);
}

bool
qm__engine_pause_begins(qm_engine *e)
{
    g_autofree char *note = read_note(qm__engine_uuid(e));

    write_note(e, note, e->record.suspended ? "paused" : "yes");
    return note != NULL && strcmp(note, "no") != 0;
}

void
qm__engine_pause_ours(qm_engine *e)
{
    g_autofree char *note = read_note(qm__engine_uuid(e));

    write_note(e, note, "yes");
}

void
qm__engine_pause_ended(qm_engine *e)
{
    g_autofree char *note = read_note(qm__engine_uuid(e));

    if (note != NULL)
        write_note(e, note, "no");
}

bool
qm__engine_unpause(qm_engine *e, GError **error)
{
    if (!qm__vm_resume(e->vm, qm__engine_call(e, e->t.end), error))
        return false;
    qm__engine_pause_ended(e);
    return true;
}

bool
qm__pause_is_ours(const uint8_t *uuid)
{
    g_autofree char *note = read_note(uuid);

    return note != NULL && strcmp(note, "no") != 0;
}

bool
qm__engine_resume_ours(qm_engine *e, GError **error)
{
    g_autofree char *note = read_note(qm__engine_uuid(e));
    qm_vm_state state;

    if (g_strcmp0(note, "yes") != 0)
        return true;
    if (!qm__engine_state(e, &state, error) ||
        (state == QM_VM_PAUSED &&
         !qm__vm_resume(e->vm, qm__engine_call(e, e->t.end), error)))
        return false;
    if (e->paused_at != 0)
        e->pause_us = qm__now() - e->paused_at;
    qm__engine_pause_ended(e);
    return true;
}

bool
qm__engine_is_suspended(qm_engine *e, qm_vm_state state)
{
    g_autofree char *note = read_note(qm__engine_uuid(e));

    return state == QM_VM_PAUSED && g_strcmp0(note, "yes") != 0;
}

bool
qm__engine_see_pause(qm_engine *e, bool *ret_suspended, GError **error)
{
    qm_vm_state state;

    if (e->record.state != QM_STATE_RUNNING) { /* that was seen before */
        *ret_suspended = e->record.suspended;
        return true;
    }
    if (!qm__engine_state(e, &state, error))
        return false;
    *ret_suspended = qm__engine_is_suspended(e, state);
    return true;
}

bool
qm__engine_pause_again(qm_engine *e, GError **error)
{
    if (!e->record.suspended)
        return true;
    qm__engine_report(e, "pause",
                      "the guest was already paused: it stays paused");
    return qm__vm_suspend(e->vm, qm__engine_call(e, e->t.end), error);
}

void
qm__engine_changed(const qm_engine *e)
{
    qm__hints_changed(qm__engine_uuid(e), qm_vault_get_info(e->vault)->name,
                      e->resource);
}

/* --- the clock ----------------------------------------------------------- */

static bool
ask_agent(qm_engine *e, const uint8_t *uuid, const char *command,
          int64_t deadline, char **ret_reply, GError **error)
{
    g_autoptr(qm_vm) vm = NULL;

    return qm__vm_open(e->params.hypervisor, uuid, deadline, &vm, error) &&
           qm__vm_agent(vm, command, deadline, ret_reply, error);
}

static bool
read_clock(qm_engine *e, const uint8_t *uuid, int64_t deadline, bool *ret_right,
           GError **error)
{
    int64_t before = g_get_real_time(), time;
    g_autofree char *reply = NULL;
    g_autoptr(JsonNode) root = NULL;

    if (!ask_agent(e, uuid, "{\"execute\":\"guest-get-time\"}", deadline,
                   &reply, error))
        return false;
    root = json_from_string(reply, NULL);
    time = qm__json_number_of(root, "return") / 1000;
    *ret_right =
        time > before - CLOCK_RIGHT && time < g_get_real_time() + CLOCK_RIGHT;
    return true;
}

/* The agent has just answered, so the time is not old when it arrives.  Its
 * reply waits for hwclock, which may be slow or fail after the clock is set. */
static bool
set_clock(qm_engine *e, const uint8_t *uuid, int64_t deadline, GError **error)
{
    g_autofree char *command = qm__agent_set_time(g_get_real_time());
    g_autofree char *reply = NULL;

    if (!ask_agent(e, uuid, command, deadline, &reply, error) ||
        !qm__agent_read_done(reply, error))
        return false;
    qm__engine_report(e, "clock", "set through the guest's agent");
    return true;
}

/* @note: as it was before.  The guest may have been paused again since. */
static void
forget_clock(const uint8_t *uuid, const char *note)
{
    g_autofree char *now = qm__note_read(uuid, QM_NOTE_CLOCK);

    if (g_strcmp0(note, now) == 0)
        qm__note_remove(uuid, QM_NOTE_CLOCK);
}

/* libvirt notices a moment after the restore that the agent is there. */
void
qm__engine_correct_clock(qm_engine *e)
{
    int64_t deadline = MIN(e->t.end, qm__deadline_in(CLOCK_TIME));
    const uint8_t *uuid = qm__engine_uuid(e);
    g_autofree char *note = NULL, *reply = NULL;
    g_autoptr(GError) why = NULL;

    if (qm__engine_need_xml(e, NULL) && !e->dom->has_agent) {
        qm__note_remove(uuid, QM_NOTE_CLOCK);
        return;
    }
    qm__clock_falls_behind(uuid); /* libvirt may have resumed it */
    note = qm__note_read(uuid, QM_NOTE_CLOCK);
    while (!ask_agent(e, uuid, QM_AGENT_PING, deadline, &reply, &why) &&
           qm__remaining(deadline) > CLOCK_AGAIN) {
        g_clear_error(&why);
        g_usleep(CLOCK_AGAIN);
    }
    if (why == NULL && set_clock(e, uuid, deadline, &why))
        forget_clock(uuid, note);
    else
        qm__engine_report(e, "clock",
                          "the guest's clock is behind until its agent "
                          "answers: %s",
                          why->message);
}

void
qm__engine_set_clock(qm_engine *e)
{
    if (e->start.restored && !e->record.suspended)
        qm__engine_correct_clock(e);
    else if (!e->start.restored && !e->start.found) /* it was booted */
        qm__note_remove(qm__engine_uuid(e), QM_NOTE_CLOCK);
}

/* It reads the clock first: a set that seemed to fail may have worked, and
 * repeating it for ever would disturb NTP. */
void
qm__engine_catch_up_clock(qm_engine *e, const uint8_t *uuid)
{
    int64_t deadline = MIN(e->t.end, qm__deadline_in(CLOCK_TIME));
    g_autofree char *note = qm__note_read(uuid, QM_NOTE_CLOCK);
    g_autofree char *lock = qm__slot_path(uuid, QM_SLOT_GUEST);
    g_autoptr(GError) why = NULL;
    bool done;

    if (note == NULL)
        return;
    g_clear_pointer(&e->lock, qm__lock_release); /* the agent may hang */
    if (qm__lock_is_held(lock))
        return;
    if (!read_clock(e, uuid, deadline, &done, &why))
        done = why->code == QM_ERROR_UNSUPPORTED; /* it has no channel */
    else if (!done)
        done = set_clock(e, uuid, MIN(e->t.end, qm__deadline_in(CLOCK_TIME)),
                         NULL);
    if (done)
        forget_clock(uuid, note);
}
