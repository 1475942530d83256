/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A source that waits for its file server reports nothing, so the command has
 * to look for the cause itself.
 */
#include "config.h"
#include "engine/outage/share-outage.h"
#include "ops/diagnose/share-status.h"
#include "stall-watch.h"

#define STALLED_AFTER (5 * QM_S)
#define COPYING_FOR   (2 * QM_S) /* after a report of progress */

char *
qm__stall_watch_check(qm_stall_watch *w, const qm_op_context *ctx,
                      const qm_vm_ref *vm, const qm_migration *m)
{
    uint64_t bytes = m->source.bytes + m->target.bytes;
    g_autoptr(qm_mount) hung = NULL;
    char *cause;

    if (w->check_at == 0 || bytes != w->bytes)
        *w = (qm_stall_watch){.bytes = bytes,
                              .advanced_at = qm__now(),
                              .check_at = qm__deadline_in(STALLED_AFTER)};
    if (w->reported || !qm__passed(w->check_at) || qm__migration_ended(m))
        return NULL;
    hung = qm__outage_of_vm(qm__migration_lead(m)->uuid, vm->vault);
    cause = hung != NULL ? qm__mount_outage_text(hung)
                         : qm__query_stall(ctx, vm->resource);
    w->reported = cause != NULL;
    w->check_at = qm__deadline_in(STALLED_AFTER);
    return cause;
}

bool
qm__stall_watch_is_copying(const qm_stall_watch *w, const qm_migration *m)
{
    return m != NULL && m->has_source && m->source.phase < QM_PHASE_COMMITTED &&
           !qm__passed(w->advanced_at + COPYING_FOR);
}
