/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Asking a guest to shut down, and how long it has for that: a guest that
 * installs its updates first must not lose its power in the middle.
 */
#include "config.h"
#include "base/fail.h"
#include "shutdown.h"
#include "virt/agent-reply.h"
#include "virt/health.h"
#include "virt/vm-states.h"
#include "engine/give-way.h"
#include "engine/outage/share-outage.h"
#include "engine/state/stop-request.h"
#include "engine/engine-private.h"
#include "engine/definition/hotplug/disk-move.h"

#define HUNG_TIME  (60 * QM_S) /* for a guest that does not answer any more */
#define AGENT_TIME QM_S
#define AGAIN      QM_S      /* after libvirt has failed */
#define SLOW_RATE  100000000 /* bytes/s: what a save is thought to make */

/* µs; 0: all that there are. */
static int64_t
allowed(const qm_engine *e, const uint8_t *uuid)
{
    qm_health health;

    if (e->params.shutdown_timeout_s > 0)
        return e->params.shutdown_timeout_s * QM_S;
    qm__health_read(uuid, e->record.generation, &health);
    return health.failed ? HUNG_TIME : 0;
}

/* As well as the power button, which some guests do not hear.  An agent that
 * obeys does not answer; one that hangs is no reason to wait. */
static void
ask_agent(const qm_engine *e, const uint8_t *uuid, int64_t limit)
{
    int64_t deadline = MIN(limit, qm__deadline_in(AGENT_TIME));
    g_autofree char *reply = NULL;
    g_autoptr(qm_vm) vm = NULL;

    if (qm__vm_open(e->params.hypervisor, uuid, deadline, &vm, NULL))
        (void) qm__vm_agent(vm, QM_AGENT_SHUTDOWN, deadline, &reply, NULL);
}

typedef struct {
    qm_engine *e;
    const uint8_t *uuid;
    bool yield;
    bool agent_asked;
    unsigned rounds;
    int64_t next_query; /* the engine's, when is_fenced_next() last asked */
} waiting;

/* A paused or sleeping guest's agent hears nothing until the guest runs again.
 */
static void
ask_agent_once(waiting *w, int64_t limit)
{
    const qm_state_row *row;

    if (w->agent_asked ||
        (qm__vm_get_row(w->e->vm, qm__engine_call(w->e, limit), &row, NULL) &&
         row->stop != QM_ON_STOP_NORMAL))
        return;
    ask_agent(w->e, w->uuid, limit);
    w->agent_asked = true;
}

/* It loads the CIB, so only once for each query of qm__engine_no_failover(). */
static bool
is_fenced_next(waiting *w)
{
    bool due = w->next_query != w->e->job.next_query;

    w->next_query = w->e->job.next_query;
    return due && qm__engine_awaits_fencing(w->e);
}

static bool
keep_waiting(void *opaque, GError **error)
{
    waiting *w = opaque;
    qm_engine *e = w->e;
    g_autoptr(GError) why = NULL;

    ask_agent_once(w, e->t.fallback);
    if (++w->rounds % 3 == 0 && qm__stop_request_apply(e) &&
        e->params.stop_action == QM_STOP_POWEROFF)
        return qm__fail(error, QM_ERROR_CANCELLED, "poweroff was requested");
    if (!qm__job_may_continue(e, error))
        return false;
    if (qm__engine_no_failover(e, &why) || !(w->yield || is_fenced_next(w)))
        return true;
    return qm__propagate(error, &why);
}

bool
qm__engine_ask_off(qm_engine *e, const uint8_t *uuid, bool yield,
                   GError **error)
{
    return qm__engine_ask_off_until(e, uuid, yield, e->t.fallback, error);
}

bool
qm__engine_ask_off_until(qm_engine *e, const uint8_t *uuid, bool yield,
                         int64_t until, GError **error)
{
    waiting w = {.e = e, .uuid = uuid, .yield = yield};
    GError *why = NULL;
    int64_t time = allowed(e, uuid);
    int64_t limit = time > 0 ? MIN(until, qm__deadline_in(time)) : until;

    if (!qm__disk_move_may_resume(uuid, error))
        return false;
    ask_agent_once(&w, limit);
    while (!qm__vm_shutdown_while(e->vm, limit, keep_waiting, &w, &why)) {
        if (why->code == QM_ERROR_REFUSED || why->code == QM_ERROR_CANCELLED ||
            qm__remaining(limit) < 2 * AGAIN)
            return qm__propagate(error, &why);
        /* A libvirt that fails or hangs says nothing about the guest. */
        g_clear_error(&why);
        g_usleep(AGAIN);
        (void) qm__engine_reconnect(e, uuid,
                                    NULL); /* else the next try fails */
    }
    return true;
}

int64_t
qm__engine_save_time(uint64_t bytes, uint64_t rate)
{
    return qm__transfer_time(bytes, rate > 0 ? rate : SLOW_RATE);
}

int64_t
qm__engine_save_until(const qm_engine *e, uint64_t bytes, uint64_t rate)
{
    return qm__timeouts_save(&e->t, e->began,
                             e->params.shutdown_timeout_s * QM_S,
                             qm__engine_save_time(bytes, rate));
}
