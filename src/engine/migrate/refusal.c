/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A note in the VM's directory on this node.  It holds for one generation, and
 * only until Pacemaker's next action would have begun.
 */
#include "config.h"
#include <string.h>
#include "base/fail.h"
#include "base/key-file.h"
#include "engine/engine-private.h"
#include "refusal.h"

#define NOTE  "refusal"
#define VALID (120 * QM_S)

typedef struct {
    uint64_t generation;
    int64_t time; /* monotonic µs */
    bool precopy; /* Pacemaker knows nothing of it */
    bool cancelled;
    char target[256], cause[1024];
} refusal;

static const qm_key keys[] = {
    QM_KEY("generation", refusal, generation),
    QM_KEY("time", refusal, time),
    QM_KEY("precopy", refusal, precopy),
    QM_KEY("cancelled", refusal, cancelled),
    QM_KEY("target", refusal, target),
    QM_KEY("cause", refusal, cause),
    {0},
};

void
qm__refusal_record(qm_engine *e, const char *target, const GError *why)
{
    g_autofree char *path = qm__vm_path(qm__engine_uuid(e), NOTE);
    refusal r = {.generation = e->record.generation,
                 .time = qm__now(),
                 .precopy = e->migration.precopy,
                 .cancelled = e->migration.precopy &&
                              qm__hints_cancelled(e->migration.hints)};

    g_strlcpy(r.target, target, sizeof r.target);
    g_strlcpy(r.cause, why->message, sizeof r.cause);
    if (r.cancelled || qm__state_is_refused(why->message))
        (void) qm__keys_save(path, NOTE, keys, &r, NULL); /* else it is tried */
    else
        qm__refusal_forget(qm__engine_uuid(e));
}

static bool
load(const qm_engine *e, int64_t since, refusal *ret)
{
    g_autofree char *path = qm__vm_path(qm__engine_uuid(e), NOTE);

    *ret = (refusal){0};
    return qm__keys_load(path, NOTE, keys, ret) &&
           ret->generation == e->record.generation && ret->time >= since;
}

bool
qm__refusal_check(qm_engine *e, const char *target, GError **error)
{
    refusal r;

    return !load(e, e->began, &r) || strcmp(r.target, target) != 0 ||
           qm__fail(error, r.cancelled ? QM_ERROR_CANCELLED : QM_ERROR_REFUSED,
                    "%s", r.cause);
}

void
qm__refusal_forget(const uint8_t *uuid)
{
    qm__note_remove(uuid, NOTE);
}

bool
qm__refusal_precedes_stop(qm_engine *e)
{
    refusal r;

    if (!load(e, e->began - VALID, &r) || r.precopy)
        return false;
    qm__engine_report(e, "stop",
                      "%s cannot restore the guest's state, so it is shut down "
                      "instead of saved: %s",
                      r.target, r.cause);
    return true;
}
