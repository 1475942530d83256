/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The side that runs the operation.  If the caller goes away, the operation is
 * cancelled as by Ctrl-C.
 */
#include "config.h"
#include <string.h>
#include <unistd.h>
#include "base/log.h"
#include "base/timeouts.h"
#include "remote.h"

#define WAIT_MS      15
#define CALLER_GIVES (30 * QM_S) /* to send its request, and to hang up */

typedef struct {
    qm_channel *channel;
    qm_op_context ctx;
    GByteArray *input; /* for the console */
    int answer;        /* qm_answer; -1: none yet */
} session;

static void
receive(session *s, int timeout_ms)
{
    g_autoptr(GVariant) message = qm__channel_receive(s->channel, timeout_ms);
    g_autoptr(GVariant) v = NULL;

    if ((v = qm__remote_value(message, "answer", "u")) != NULL)
        s->answer = (int) MIN(g_variant_get_uint32(v), QM_ANSWER_YES);
    else if ((v = qm__remote_value(message, "cancel", "b")) != NULL)
        g_cancellable_cancel(g_variant_get_boolean(v) ? s->ctx.abandon
                                                      : s->ctx.cancellable);
    else if ((v = qm__remote_value(message, "input", "ay")) != NULL)
        g_byte_array_append(s->input, g_variant_get_data(v),
                            (guint) g_variant_get_size(v));
    if (qm__channel_lost(s->channel))
        g_cancellable_cancel(s->ctx.cancellable);
}

static void
on_report(void *opaque, qm_op_event event, const char *text)
{
    qm__remote_send(((session *) opaque)->channel,
                    event == QM_OP_WARNING ? "warning" : "progress",
                    g_variant_new_bytestring(text));
}

static qm_answer
on_confirm(void *opaque, const char *question)
{
    session *s = opaque;

    s->answer = -1;
    qm__remote_send(s->channel, "confirm", g_variant_new_bytestring(question));
    while (s->answer < 0 && !qm__channel_lost(s->channel))
        receive(s, 1000);
    return s->answer < 0 ? QM_ANSWER_NO : (qm_answer) s->answer;
}

static void
on_begin_changes(void *opaque)
{
    qm__remote_send(((session *) opaque)->channel, "changes",
                    g_variant_new("()"));
}

static void
on_poll_cancel(void *opaque)
{
    receive(opaque, 0);
}

static size_t
on_read_console(void *opaque, char *data, size_t size, int timeout_ms)
{
    session *s = opaque;

    if (s->input->len == 0)
        receive(s, MIN(timeout_ms, WAIT_MS));
    size = MIN(size, s->input->len);
    if (size > 0) {
        memcpy(data, s->input->data, size);
        g_byte_array_remove_range(s->input, 0, (guint) size);
    }
    return size;
}

static void
on_write_console(void *opaque, const char *data, size_t length)
{
    qm__remote_send(
        ((session *) opaque)->channel, "output",
        g_variant_new_fixed_array(G_VARIANT_TYPE_BYTE, data, length, 1));
}

static void
reply(session *s, GVariant *result, const GError *error)
{
    bool ours = error != NULL && error->domain == QM_ERROR;

    qm__remote_send(
        s->channel, "done",
        g_variant_new("(@a{sv}bi^ay)", result,
                      error != NULL && error->domain == QM_USAGE_ERROR,
                      ours ? error->code : QM_ERROR_IO,
                      error != NULL ? error->message : ""));
}

static void
run(session *s, const qm_remote_op *op, GVariant *context, GVariant *packed)
{
    g_autofree void *request = g_malloc0(op->request_size);
    g_autofree void *result = g_malloc0(op->result_size);
    g_autoptr(GError) error = NULL;

    qm__info("running %s for another node", op->name);
    (void) alarm(op->timeout_s);
    if (qm__fields_unpack(qm__context_fields, context, &s->ctx, &error) &&
        qm__fields_unpack(op->request, packed, request, &error))
        (void) op->run(&s->ctx, request, result, &error);
    reply(s, qm__fields_pack(op->result, result), error);
    qm__fields_clear(op->request, request);
    qm__fields_clear(op->result, result);
}

static void
serve(session *s, const qm_remote_op *const *ops, GVariant *call)
{
    g_autoptr(GVariant) context = NULL, request = NULL;
    g_autoptr(GError) error = NULL;
    const char *name;

    g_variant_get(call, "(&s@a{sv}@a{sv})", &name, &context, &request);
    for (; *ops != NULL; ops++)
        if (strcmp((*ops)->name, name) == 0) {
            run(s, *ops, context, request);
            return;
        }
    g_set_error(&error, QM_ERROR, QM_ERROR_UNSUPPORTED,
                "the VM's node has an older quickmig, which does not know %s",
                name);
    reply(s, g_variant_new("a{sv}", NULL), error);
}

void
qm__remote_serve(qm_channel *channel, const qm_remote_op *const *ops)
{
    static const qm_op_callbacks callbacks = {
        .report = on_report,
        .confirm = on_confirm,
        .begin_changes = on_begin_changes,
        .poll_cancel = on_poll_cancel,
        .read_console = on_read_console,
        .write_console = on_write_console,
    };
    g_autoptr(GCancellable) cancel = g_cancellable_new();
    g_autoptr(GCancellable) abandon = g_cancellable_new();
    g_autoptr(GByteArray) input = g_byte_array_new();
    g_autoptr(GVariant) message = NULL, call = NULL;
    session s = {.channel = channel, .input = input};
    int64_t deadline = qm__deadline_in(CALLER_GIVES);

    s.ctx = (qm_op_context){.callbacks = &callbacks,
                            .opaque = &s,
                            .cancellable = cancel,
                            .abandon = abandon};
    while (message == NULL && !qm__channel_lost(channel) &&
           !qm__passed(deadline))
        message = qm__channel_receive(channel, 1000);
    call = qm__remote_value(message, "run", "(sa{sv}a{sv})");
    if (call == NULL)
        return;
    serve(&s, ops, call);
    qm__fields_clear(qm__context_fields, &s.ctx);
    /* corosync may drop the last message of a process that leaves. */
    deadline = qm__deadline_in(CALLER_GIVES);
    while (!qm__channel_lost(channel) && !qm__passed(deadline))
        receive(&s, 1000);
}
