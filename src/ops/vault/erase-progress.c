/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Erasing takes as long as the LUN is large, so only its steps have a deadline.
 */
#include "config.h"
#include "base/timeouts.h"
#include "base/units.h"
#include "erase-progress.h"

#define EVERY (10 * QM_S)

int64_t
qm__erase_progress(void *progress, uint64_t left)
{
    qm_erase_progress *p = progress;

    if (qm__passed(p->next)) {
        g_autofree char *size = qm__bytes(left);

        qm__op_progress(p->ctx, "Erasing saved memory from the LUN: %s left",
                        size);
        p->next = qm__deadline_in(EVERY);
    }
    return qm__op_cancelled(p->ctx) ? 0 : qm__op_deadline(p->ctx);
}
