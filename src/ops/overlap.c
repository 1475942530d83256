/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The rule gives an early refusal that names the other operation.  It does not
 * replace the locks of VM and vault, which also decide between two commands
 * that begin at the same moment.
 */
#include "config.h"
#include <string.h>
#include "base/timeouts.h"
#include "events/event-log.h"
#include "overlap.h"
#include "pacemaker/read-cache.h"

#define POLL (100 * QM_MS)
/* Until another node's operation is known to have ended. */
#define NEWS_TIME   QM_S
#define CANCEL_TIME (60 * QM_S)

typedef enum {
    FREE,      /* never refused, and refuses nothing: stop, start, set */
    YIELDS,    /* waits for others by itself, and gives way to a migration */
    MIGRATES,  /* its VM */
    EXCLUSIVE, /* needs its VM for itself */
    EVACUATES, /* changes what runs on its node; without a subject, on all */
    CLAIMS
} claim;

/* By the newcomer's claim, then by that of the one in progress. */
static const bool conflicts[CLAIMS][CLAIMS] = {
    [MIGRATES] = {[MIGRATES] = true, [EXCLUSIVE] = true},
    [EXCLUSIVE] = {[YIELDS] = true, [MIGRATES] = true, [EXCLUSIVE] = true},
    [EVACUATES] = {[EVACUATES] = true},
};

typedef struct {
    const char *name; /* NULL: any other */
    claim claim;
    bool cancellable;
} operation;

static const operation operations[] = {
    {"attach", EXCLUSIVE, false},
    {"backup", YIELDS, true},
    {"balance", EVACUATES, true},
    {"clone", EXCLUSIVE, true},
    {"detach", EXCLUSIVE, false},
    {"discard", EXCLUSIVE, false},
    {"drain", EVACUATES, true},
    {"import", FREE, true},
    {"move", MIGRATES, false}, /* its source decides; see move/cancel.h */
    {"move-disk", EXCLUSIVE, true},
    {"protect", EXCLUSIVE, false},
    {"release", EXCLUSIVE, false},
    {"remove", EXCLUSIVE, false},
    {"resize", EXCLUSIVE, false},
    {"restore", EXCLUSIVE, true},
    {"restore --rehearse", FREE, true},
    {"snapshot create", EXCLUSIVE, false},
    {"snapshot delete", EXCLUSIVE, true},
    {"snapshot revert", EXCLUSIVE, false},
    {"undrain", EVACUATES, true},
    {"unprotect", EXCLUSIVE, false},
    {"vault move", EXCLUSIVE, false},
    {"verify", FREE, true},
    {NULL, FREE, false},
};

static const operation *
find(const char *name)
{
    const operation *row = operations;

    while (row->name != NULL && strcmp(row->name, name) != 0)
        row++;
    return row;
}

bool
qm__op_may_overlap(const char *name, const char *subject,
                   const qm_running_op *other)
{
    claim own = find(name)->claim;

    if (!conflicts[own][find(other->operation)->claim])
        return true;
    /* quickmigd may be balancing, which must not prevent a drain. */
    return subject == NULL ? own != EVACUATES
                           : g_strcmp0(subject, other->subject) != 0;
}

char *
qm__op_describe(const qm_running_op *op)
{
    return g_strconcat(op->operation, op->subject != NULL ? " of " : "",
                       op->subject != NULL ? op->subject : "", " on ", op->node,
                       NULL);
}

static const qm_running_op *
find_conflict(const GArray *ops, const char *name, const char *subject)
{
    QM_EACH_ITEM (const qm_running_op, other, ops)
        if (!qm__op_may_overlap(name, subject, other))
            return other;
    return NULL;
}

bool
qm__op_admit(const char *name, const char *subject, GError **error)
{
    int64_t until = qm__deadline_in(NEWS_TIME);

    for (;;) {
        g_autoptr(GArray) ops = qm__ops_of_cluster();
        const qm_running_op *other = find_conflict(ops, name, subject);
        g_autofree char *text = other != NULL ? qm__op_describe(other) : NULL;

        if (other == NULL)
            return true;
        if (other->local || !qm__poll_again(POLL, until))
            return qm__fail(error, QM_ERROR_BUSY,
                            "%s is in progress: see quickmig jobs, and repeat "
                            "%s afterwards",
                            text, name);
        qm__read_cache_flush();
    }
}

/* --- cancelling ---------------------------------------------------------- */

bool
qm__op_is_cancellable(const qm_running_op *op)
{
    return find(op->operation)->cancellable;
}

const qm_running_op *
qm__op_find_cancellable(const GArray *ops, const char *what)
{
    QM_EACH_ITEM (const qm_running_op, op, ops)
        if (qm__op_is_cancellable(op) &&
            (g_str_equal(op->id, what) ||
             g_str_equal(op->subject != NULL ? op->subject : op->operation,
                         what)))
            return op;
    return NULL;
}

static bool
is_running(const char *id)
{
    g_autoptr(GArray) ops = qm__ops_of_cluster();

    return qm__op_find_cancellable(ops, id) != NULL;
}

static bool
has_accepted(const char *id)
{
    g_autoptr(GPtrArray) log = qm__ev_log_load();

    QM_EACH_IN (const qm_ev, ev, log)
        if (ev->type == QM_EV_CANCEL && g_str_equal(ev->subject, id) &&
            g_str_equal(ev->detail, QM_CANCEL_ACCEPTED))
            return true;
    return false;
}

bool
qm__op_cancel_running(const qm_op_context *ctx, const qm_running_op *op,
                      GError **error)
{
    int64_t deadline = MAX(qm__op_deadline(ctx), qm__deadline_in(CANCEL_TIME));
    g_autofree char *text = qm__op_describe(op);
    bool logged = qm__ev_post(QM_EV_CANCEL, op->id, op->node, NULL);

    qm__op_request_cancel(op->id);
    while (is_running(op->id))
        if (!qm__poll_again(POLL, deadline))
            return qm__fail(error, QM_ERROR_TIMEOUT,
                            "%s has not ended yet: see quickmig jobs", text);
    deadline = qm__deadline_in(NEWS_TIME);
    while (logged && !has_accepted(op->id))
        if (!qm__poll_again(POLL, deadline))
            return qm__refuse(error, "too late: %s has ended by itself", text);
    return true;
}
