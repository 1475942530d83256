/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Pacemaker waits for a migrate_to with all else that it has to do, and for a
 * stop before it lets a node go: neither may last as long as a backup.  A move
 * is refused then, and the guest runs on.  A stop ends the backup, which would
 * not survive it anyway, and keeps the guest's memory.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/refuse.h"
#include "libvirt-jobs.h"
#include "virt/vm-busy.h"
#include "engine/engine-private.h"
#include "engine/integrity/disk-fingerprints.h"

#define MOVE_WAITS (10 * QM_S)
#define STOP_WAITS (3 * QM_S)
#define LOOK_EVERY (500 * QM_MS)
#define ASK_AGENT  (2 * QM_S) /* it may be silent */
#define FLUSH_TIME (30 * QM_S)

#define STATUS "{\"execute\":\"guest-fsfreeze-status\"}"
#define FREEZE "{\"execute\":\"guest-fsfreeze-freeze\"}"
#define THAW   "{\"execute\":\"guest-fsfreeze-thaw\"}"

bool
qm__busy_frozen(qm_vm *vm, int64_t deadline)
{
    g_autofree char *reply = NULL;

    return qm__vm_agent(vm, STATUS, deadline, &reply, NULL) &&
           strstr(reply, "\"frozen\"") != NULL;
}

static bool
is_frozen(qm_engine *e)
{
    return qm__engine_need_xml(e, NULL) && e->dom->has_agent &&
           qm__busy_frozen(e->vm, MIN(qm__deadline_in(ASK_AGENT), e->t.end));
}

/* @ret_what: NULL: nothing. */
static bool
find(qm_engine *e, char **ret_what, GError **error)
{
    if (!qm__vm_busy(e->vm, qm__engine_call(e, e->t.end), ret_what, error))
        return false;
    if (*ret_what == NULL && is_frozen(e))
        *ret_what = g_strdup("frozen file systems");
    return true;
}

/* @ret_what: what still goes on at @until; NULL: nothing. */
static bool
wait_until(qm_engine *e, int64_t until, char **ret_what, GError **error)
{
    bool told = false;

    for (;;) {
        if (!find(e, ret_what, error))
            return false;
        if (*ret_what == NULL || qm__passed(until))
            return true;
        if (!told)
            qm__engine_report(e, "busy", "waiting for %s to end", *ret_what);
        told = true;
        g_clear_pointer(ret_what, g_free);
        g_usleep(LOOK_EVERY);
    }
}

bool
qm__busy_wait(qm_engine *e, GError **error)
{
    int64_t until = MIN(qm__deadline_in(MOVE_WAITS), e->t.work);
    g_autofree char *what = NULL;

    if (!wait_until(e, until, &what, error))
        return false;
    if (what == NULL)
        return true;
    return qm__refuse(error,
                      "%s of VM %s is in progress: move it when that has ended",
                      what, qm_vault_get_info(e->vault)->name);
}

void
qm__busy_end(qm_engine *e)
{
    int64_t until = MIN(qm__deadline_in(STOP_WAITS), e->t.work);
    g_autofree char *what = NULL, *reply = NULL;
    g_autoptr(GError) why = NULL;
    bool ok = wait_until(e, until, &what, &why);

    if (ok && what == NULL)
        return;
    if (ok) {
        qm__engine_report(e, "busy", "ending %s", what);
        ok = qm__vm_cancel_jobs(e->vm, qm__engine_call(e, e->t.end), &why);
    }
    if (ok && is_frozen(e))
        ok = qm__vm_agent(e->vm, THAW, qm__engine_call(e, e->t.end), &reply,
                          &why);
    if (!ok)
        qm__engine_report(e, "busy", "%s", why->message);
}

/* --- flushing ------------------------------------------------------------ */

/* On a connection of its own: a call that hangs makes it useless. */
static bool
tell_agent(const qm_engine *e, const uint8_t *uuid, const char *command,
           int64_t time, GError **error)
{
    int64_t deadline = MIN(qm__deadline_in(time), e->t.end);
    g_autofree char *reply = NULL;
    g_autoptr(qm_vm) vm = NULL;

    return qm__vm_open(e->params.hypervisor, uuid, deadline, &vm, error) &&
           qm__vm_agent(vm, command, deadline, &reply, error);
}

static bool
thaw(const qm_engine *e, const uint8_t *uuid, int64_t time, GError **error)
{
    if (!tell_agent(e, uuid, THAW, time, error))
        return false;
    qm__note_remove(uuid, QM_NOTE_FROZEN);
    return true;
}

/* The guest is not saved frozen: it would hang on a node whose libvirt cannot
 * reach its agent. */
void
qm__flush_guest(qm_engine *e, int64_t until)
{
    int64_t began = qm__now(), time = MIN(FLUSH_TIME, qm__remaining(until) / 6);
    const uint8_t *uuid = qm__engine_uuid(e);
    g_autoptr(GError) why = NULL;
    bool flushed = false;

    if (!qm__engine_need_xml(e, NULL) || !e->dom->has_agent)
        return;
    if (tell_agent(e, uuid, STATUS, MIN(2 * ASK_AGENT, time), &why) &&
        qm__note_write(uuid, QM_NOTE_FROZEN, "", &why)) {
        flushed = tell_agent(e, uuid, FREEZE, time, &why);
        e->save.frozen = !thaw(e, uuid, time, NULL);
    }
    if (flushed)
        qm__engine_report(e, "flush",
                          "the guest's file systems in %" PRIi64 " ms",
                          (qm__now() - began) / QM_MS);
    else
        qm__engine_report(e, "flush",
                          "the guest's file systems are not flushed: %s",
                          why->message);
}

void
qm__flush_finish(qm_engine *e, const uint8_t *uuid)
{
    g_autofree char *note = qm__note_read(uuid, QM_NOTE_FROZEN);
    g_autoptr(GError) why = NULL;

    if (note != NULL && !thaw(e, uuid, ASK_AGENT, &why))
        qm__engine_report(e, "flush",
                          "the guest's file systems may be frozen: %s",
                          why->message);
}
