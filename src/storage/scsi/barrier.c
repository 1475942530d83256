/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The barrier: a LUN RESET, answered only when nothing that was sent before,
 * by anybody, can still reach the medium.
 *
 * Which answer says so?  A reset waits for the commands that it finds.  LIO
 * takes them off its list as it does, so that the next reset finds nothing and
 * is answered at once: there the first answer counts.  tgt never answers a
 * reset when another one, of anybody, comes while both wait for the same
 * command: there the last one counts, and has to be sent.  So every reset that
 * was sent has to be answered, and a second one is sent to tgt only.
 */
#include "config.h"
#include "base/fail.h"
#include "base/crash.h"
#include "lun-internal.h"
#include "reservation.h"

#define LOOK_AGAIN QM_S /* no answer: are we still the holder? */

/* Commands of our own would be aborted by the reset, some without answer. */
bool
qm__lun_drain(qm_lun *lun, int64_t deadline, GError **error)
{
    while (!lun->lost && lun->commands.length > 0)
        qm__lun_turn(lun, deadline);
    return !lun->lost || qm__lun_lost_error(lun, "using", deadline, error);
}

typedef struct {
    qm_lun *lun;
    unsigned number;
} reset_call;

static void
on_reset(void *opaque, bool ok, int response)
{
    reset_call *call = opaque;
    qm_lun *lun = call->lun;

    if (lun->link == NULL) {
        /* being torn down */
    } else if (!ok) {
        qm__lun_link_lost(lun);
    } else {
        lun->resets_answered++;
        lun->reset_newest = MAX(lun->reset_newest, call->number);
        lun->reset_response = response;
    }
    g_free(call);
}

static void
send_reset(qm_lun *lun)
{
    reset_call *call = g_new(reset_call, 1);

    *call = (reset_call){.lun = lun, .number = ++lun->resets};
    if (lun->link->ops->reset_lun(lun->link, on_reset, call))
        return;
    g_free(call);
    qm__lun_link_lost(lun);
    qm__lun_fail(lun);
}

static bool
is_answered(const qm_lun *lun)
{
    return lun->forgets_resets ? lun->reset_newest == lun->resets
                               : lun->resets_answered == lun->resets;
}

/* Not sent again when another node was the reason: a reset by somebody who is
 * no holder would hit the one who is. */
static bool
wait_reset(qm_lun *lun, uint64_t key, int64_t deadline, GError **error)
{
    send_reset(lun);
    for (;;) {
        int64_t until = MIN(qm__deadline_in(LOOK_AGAIN), deadline);

        while (!is_answered(lun) && !lun->lost && !qm__passed(until))
            qm__lun_wait(lun, until);
        if (is_answered(lun) || lun->lost || qm__passed(deadline))
            return is_answered(lun) && !lun->lost;
        if (key != 0 && !qm__pr_verify(lun, key, deadline, error))
            return false;
        if (lun->forgets_resets && !is_answered(lun))
            send_reset(lun);
    }
}

static bool
check_response(const qm_lun *lun, GError **error)
{
    if (lun->reset_response == ISCSI_TMR_FUNC_COMPLETE)
        return true;
    return qm__fail(
        error,
        lun->reset_response == ISCSI_TMR_TMF_NOT_SUPPORTED
            ? QM_ERROR_UNSUPPORTED
            : QM_ERROR_IO,
        "LUN RESET of %s: the target answers %d; without it a previous "
        "owner's write could still arrive",
        lun->name, lun->reset_response);
}

bool
qm__lun_barrier(qm_lun *lun, uint64_t key, int64_t deadline, GError **error)
{
    GError *why = NULL;

    if (!qm__lun_drain(lun, deadline, error))
        return false;
    if (!wait_reset(lun, key, deadline, &why)) {
        /* Whether it will be done nobody knows: only a new session can ask. */
        qm__lun_lose(lun, "LUN RESET without an answer");
        qm__lun_fail(lun);
        if (why == NULL)
            return qm__lun_lost_error(lun, "LUN RESET of", deadline, error);
        return qm__propagate(error, &why);
    }
    QM_CRASH_POINT("lun-reset");
    return check_response(lun, error) && qm__lun_absorb(lun, deadline, error);
}

/* Among the unit attentions may be one that says we are fenced. */
bool
qm__lun_reset(qm_lun *lun, int64_t deadline, GError **error)
{
    return qm__lun_barrier(lun, lun->key, deadline, error) &&
           (lun->key == 0 || qm__pr_verify(lun, lun->key, deadline, error));
}
