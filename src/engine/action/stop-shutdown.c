/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Asking a guest to shut down, and how long it has for that: a guest that
 * installs its updates first must not lose its power in the middle.
 */
#include "config.h"
#include "base/cause.h"
#include "base/fail.h"
#include "stop-steps.h"
#include "virt/agent-reply.h"
#include "virt/virt-ending.h"
#include "virt/vm-states.h"
#include "engine/give-way.h"
#include "engine/outage/share-outage.h"
#include "engine/record/guest-events.h"
#include "engine/state/stop-request.h"
#include "engine/definition/hotplug/disk-move.h"

#define HUNG_TIME   (60 * QM_S) /* for a guest that does not answer any more */
#define AGENT_TIME  QM_S
#define LISTEN_TIME QM_S
#define AGAIN       QM_S /* after libvirt has failed */

typedef struct {
    const qm_stopping *stop;
    bool yield, agent_asked;
    unsigned rounds;
    int64_t next_query; /* the engine's, when it was last read */
} waiting;

/* As well as the power button, which some guests do not hear.  A paused or
 * sleeping guest's agent hears nothing until the guest runs again.  An agent
 * that obeys does not answer; one that hangs is no reason to wait. */
static void
ask_agent_once(waiting *w, int64_t limit)
{
    qm_engine *e = w->stop->e;
    const qm_state_row *row;
    g_autofree char *reply = NULL;
    g_autoptr(qm_vm) vm = NULL;

    if (w->agent_asked ||
        (qm__vm_get_row(e->vm, qm__engine_call(e, limit), &row, NULL) &&
         row->stop != QM_ON_STOP_NORMAL))
        return;
    limit = MIN(limit, qm__deadline_in(AGENT_TIME));
    if (qm__vm_open(e->params.hypervisor, w->stop->vm.uuid, limit, &vm, NULL))
        (void) qm__vm_agent(vm, QM_AGENT_SHUTDOWN, limit, &reply, NULL);
    w->agent_asked = true;
}

/* Whether this node is fenced next is in the CIB, so that is asked only once
 * for each query of qm__engine_no_failover(). */
static bool
keep_waiting(void *opaque, GError **error)
{
    waiting *w = opaque;
    qm_engine *e = w->stop->e;
    g_autoptr(GError) why = NULL;
    bool due;

    ask_agent_once(w, e->t.fallback);
    if (++w->rounds % 3 == 0 && qm__stop_request_apply(e) &&
        e->params.stop_action == QM_STOP_POWEROFF)
        return qm__fail(error, QM_ERROR_CANCELLED, "poweroff was requested");
    if (!qm__job_may_continue(e, error))
        return false;
    if (qm__engine_no_failover(e, &why))
        return true;
    due = w->next_query != e->job.next_query;
    w->next_query = e->job.next_query;
    return !(w->yield || (due && qm__engine_awaits_fencing(e))) ||
           qm__propagate(error, &why);
}

/* REFUSED: it cannot run.  CANCELLED: see keep_waiting().  A libvirt that fails
 * says nothing about the guest, but its process does.  Without the record, a
 * paused domain may be the source of a committed save. */
static bool
ask(waiting *w, bool held, int64_t limit, GError **error)
{
    qm_engine *e = w->stop->e;
    qm_vm_state state = QM_VM_NONE;

    if (!qm__disk_move_may_resume(w->stop->vm.uuid, error))
        return false;
    for (bool connected = held;; connected = false) {
        g_autoptr(GError) why = NULL;

        if ((connected || qm__engine_reconnect(e, w->stop->vm.uuid, &why)) &&
            (held || qm__engine_state(e, &state, &why))) {
            if (state != QM_VM_NONE &&
                !qm__guest_is_live(w->stop->vm.uuid, state))
                return qm__fail(error, QM_ERROR_REFUSED, "it cannot run");
            ask_agent_once(w, limit);
            if (qm__vm_shutdown_while(e->vm, limit, keep_waiting, w, &why))
                return true;
        }
        if (!e->job.postponed && !qm__stop_has_qemu(w->stop) &&
            !qm__may_start_late(&w->stop->vm))
            return true;
        if (why->code == QM_ERROR_REFUSED || why->code == QM_ERROR_CANCELLED ||
            why->code == QM_ERROR_MISMATCH || qm__remaining(limit) < 2 * AGAIN)
            return qm__propagate(error, &why);
        g_usleep(AGAIN);
    }
}

/* One that is saved otherwise has until the last chance for that, unless it
 * could not be saved in time anyway. */
static int64_t
time_limit(qm_engine *e, bool failed, bool or_save)
{
    int64_t need = or_save ? qm__stop_save_time(e) : INT64_MAX;
    int64_t have = qm__remaining(e->t.work), limit = e->t.fallback;

    if (need <= have)
        limit = e->t.work - CLAMP(2 * need, have / 3, MAX(need, have * 3 / 4));
    if (e->params.shutdown_timeout_s > 0)
        return MIN(limit, qm__deadline_in(e->params.shutdown_timeout_s * QM_S));
    return failed ? MIN(limit, qm__deadline_in(HUNG_TIME)) : limit;
}

/* A guest whose start was interrupted cannot write before its gates open. */
static bool
open_gates(qm_engine *e, GError **error)
{
    g_autoptr(GError) why = NULL;
    qm_vm_state state;

    if (qm__disks_mend(e, qm__engine_call(e, e->t.end), &why))
        return true;
    qm__engine_report(e, "stop", "%s", why->message);
    return !qm__engine_state(e, &state, NULL) || state == QM_VM_RUNNING ||
           state == QM_VM_NONE || qm__propagate(error, &why);
}

/* Pacemaker starts no failover before this stop has ended, so a shutdown that
 * is the first choice yields to one.  A guest that cannot run, or does not
 * react, still has unwritten data in its memory. */
bool
qm__stop_shut_down(qm_stopping *s, GError **error)
{
    qm_engine *e = s->e;
    bool held = s->facts & QM_IS_HELD, failed = s->reason == QM_KILL_FAILED;
    bool first = held && (s->facts & QM_IS_SHUTDOWN);
    bool by_default = first && !failed &&
                      e->params.stop_action == QM_STOP_SAVE &&
                      qm__stop_prefers_shutdown(e);
    waiting w = {.stop = s, .yield = first};
    int64_t end = e->t.end;

    qm__engine_report(e, "stop", "%s",
                      first ? "asking the guest to shut down"
                            : "shutting the guest down instead");
    if (first) /* a stop that hangs is postponed from outside */
        qm__engine_expect_shutdown(e);
    e->t.end = e->t.fallback; /* no call may take the time of a power-off */
    qm__ending_listen(e->params.hypervisor, s->vm.uuid,
                      MIN(e->t.end, qm__deadline_in(LISTEN_TIME)));
    if ((held ? open_gates(e, error) : qm__stop_lock(s, error)) &&
        ask(&w, held, time_limit(e, failed, by_default), error))
        s->ended = qm__ending_was_crash() ? qm__cause_text(QM_CAUSE_CRASHED)
                   : failed ? "the guest shut down: it failed its health checks"
                            : "the guest shut down";
    e->t.end = end;
    /* A fallback is reported as such, unless it ends after this action. */
    if (held && !first && s->ended == NULL && e->job.postponed)
        qm__engine_expect_shutdown(e);
    if (s->ended != NULL || e->job.postponed)
        return s->ended != NULL;
    if (first && !failed &&
        (by_default || (*error)->code == QM_ERROR_CANCELLED ||
         ((*error)->code == QM_ERROR_REFUSED && !s->requested))) {
        s->facts = (s->facts | QM_IS_SAVABLE) & ~QM_IS_SHUTDOWN;
        s->declined = true;
    } else {
        s->facts |= failed ? QM_IS_DOOMED : QM_IS_ASKED;
    }
    return qm__fail_prefixed(error, "the guest did not shut down: ");
}
