/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Pacemaker waits for a migrate_to with all else that it has to do, and for a
 * stop before it lets a node go: neither may last as long as a backup.  A move
 * is refused then, and the guest runs on.  A stop ends the backup, which would
 * not survive it anyway, and keeps the guest's memory.
 */
#include "config.h"
#include <string.h>
#include "base/refuse.h"
#include "libvirt-jobs.h"
#include "virt/vm-busy.h"
#include "engine/engine-private.h"

#define MOVE_WAITS (10 * QM_S)
#define STOP_WAITS (3 * QM_S)
#define LOOK_EVERY (500 * QM_MS)
#define ASK_AGENT  (2 * QM_S) /* it may be silent */

#define STATUS "{\"execute\":\"guest-fsfreeze-status\"}"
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
