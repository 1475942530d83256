/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Tracks the phase of a send and its bytes, and limits the rate of reports.
 */
#include "config.h"
#include "base/fail.h"
#include "base/timeouts.h"
#include "tell.h"

#define SHOW_EVERY (500 * QM_MS)

static const struct {
    const char *name, *text;
} phases[] = {
    [SEND_PHASE_CHECK] = {"check", "checking both hosts"},
    [SEND_PHASE_DISKS] = {"disks", "copying disks: the VM runs"},
    [SEND_PHASE_CHANGES] = {"changes",
                            "copying what it has written: the VM runs"},
    [SEND_PHASE_MEMORY] = {"memory", "copying memory"},
    [SEND_PHASE_PAUSED] = {"paused", "the VM is paused"},
    [SEND_PHASE_MERGE] = {"merge", "the VM has arrived: finishing its disks"},
    [SEND_PHASE_OFF] = {"off", "copying disks: the VM is off"},
    [SEND_PHASE_CLEAR] = {"clear", "cleaning up"},
};

bool
send_go_on(const qm_op_context *ctx, GError **error)
{
    if (!qm__op_cancelled(ctx))
        return true;
    return qm__fail(error, QM_ERROR_CANCELLED, "cancelled");
}

static void
report(const send_tell *t, qm_send_event event, const char *text)
{
    const qm_send_progress progress = {.vm = t->vm,
                                       .phase = phases[t->phase].name,
                                       .text = text,
                                       .done = t->done,
                                       .total = t->total,
                                       .began = t->began};

    if (t->listener.report != NULL)
        t->listener.report(t->listener.opaque, event, &progress);
    else if (event == QM_SEND_PHASE || event == QM_SEND_MESSAGE)
        qm__op_progress(t->ctx, "%s: %s", t->vm, text);
}

void
send_tell_end(send_tell *t)
{
    report(t, QM_SEND_END, phases[t->phase].text);
}

void
send_tell_phase(send_tell *t, send_phase phase, uint64_t total)
{
    t->phase = phase;
    t->done = 0;
    t->total = total;
    t->began = t->shown = qm__now();
    report(t, QM_SEND_PHASE, phases[phase].text);
}

bool
send_tell_bytes(void *opaque, uint64_t bytes, GError **error)
{
    send_tell *t = opaque;

    t->done += bytes;
    t->sent += bytes;
    if (qm__now() - t->shown >= SHOW_EVERY) {
        t->shown = qm__now();
        report(t, QM_SEND_BYTES, phases[t->phase].text);
    }
    return send_go_on(t->ctx, error);
}

void
send_tell_text(send_tell *t, const char *format, ...)
{
    g_autofree char *text = NULL;
    va_list ap;

    va_start(ap, format);
    text = g_strdup_vprintf(format, ap);
    va_end(ap);
    report(t, QM_SEND_MESSAGE, text);
}
