/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Waiting until this VM's memory may be copied.  A guest that runs goes on
 * running meanwhile.  A queue that cannot be used keeps nobody waiting.
 */
#include "config.h"
#include <inttypes.h>
#include "queue-wait.h"
#include "engine/job-record.h"
#include "base/fail.h"
#include "engine/give-way.h"
#include "engine/engine-private.h"
#include "engine/state/queue.h"

#define LOOK_FIRST (50 * QM_MS)
#define LOOK_LAST  QM_S
#define NEED_MAX   (86400 * QM_S)

static int64_t
need_of(qm_engine *e, uint64_t bytes)
{
    uint64_t rate = qm__engine_rate(e);

    return rate > 0 ? MIN(qm__transfer_time(bytes, rate), NEED_MAX) : 0;
}

static bool
await(qm_engine *e, qm_wish *wish, GError **error)
{
    int64_t nap = LOOK_FIRST;
    qm_turn_verdict verdict;

    for (;;) {
        g_autoptr(GError) why = NULL;

        if (!qm__turn_look(e->job.turn, wish, &verdict, &why)) {
            if (!g_error_matches(why, QM_ERROR, QM_ERROR_BUSY)) {
                qm__engine_report(e, "turn", "%s", why->message);
                return true;
            }
            verdict = QM_TURN_WAIT;
        }
        if (verdict == QM_TURN_GO)
            return true;
        if (verdict == QM_TURN_LATE) {
            e->job.late = true;
            return qm__fail(
                error, QM_ERROR_BUSY,
                "VM %s: the other saves and restores on this node leave "
                "too little time",
                qm_vault_get_info(e->vault)->name);
        }
        if (qm__job_wait(e, nap, INT64_MAX, error) != QM_WAIT_DONE)
            return false;
        nap = MIN(2 * nap, LOOK_LAST);
    }
}

bool
qm__engine_take_turn(qm_engine *e, uint64_t bytes, int64_t deadline,
                     GError **error)
{
    int64_t began = qm__now();
    qm_wish wish = {.deadline = deadline,
                    .urgent_at = e->migration.is_source
                                     ? began + (deadline - began) / 4
                                     : 0};
    g_autoptr(GError) why = NULL;
    qm_turn_verdict verdict;

    if (e->job.turn != NULL)
        return true;
    if (!qm__turn_ask(qm__engine_uuid(e), &e->job.turn, &why) ||
        !qm__turn_look(e->job.turn, &wish, &verdict, &why)) {
        qm__engine_report(e, "turn", "%s", why->message);
        return true;
    }
    if (verdict == QM_TURN_GO) /* mostly: what it needs is not asked then */
        return true;
    wish.need = need_of(e, bytes);
    qm__engine_report(
        e, "turn", "waiting: the memory of %d other VMs is being copied here",
        QM_TURNS);
    if (!await(e, &wish, error)) {
        qm__engine_end_turn(e);
        return false;
    }
    qm__engine_report(e, "turn", "it came after %" PRIi64 " s",
                      (qm__now() - began) / QM_S);
    return true;
}

void
qm__engine_end_turn(qm_engine *e)
{
    g_clear_pointer(&e->job.turn, qm__turn_end);
}
