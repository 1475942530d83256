/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Calls the caller's callbacks, where it has any.
 */
#include "config.h"
#include "base/timeouts.h"
#include "op.h"
#include "registry.h"
#include "pacemaker/cib.h"

GQuark
qm__usage_quark(void)
{
    return g_quark_from_static_string("quickmig-usage-quark");
}

static const qm_op_callbacks *
callbacks(const qm_op_context *ctx)
{
    static const qm_op_callbacks none;

    return ctx->callbacks != NULL ? ctx->callbacks : &none;
}

int64_t
qm__op_deadline(const qm_op_context *ctx)
{
    return qm__deadline_in(ctx->timeout * QM_S);
}

int64_t
qm__op_move_deadline(const qm_op_context *ctx)
{
    return qm__deadline_in(ctx->move_timeout * QM_S);
}

bool
qm__op_cib(const qm_op_context *ctx, qm_cib **ret, GError **error)
{
    return qm__cib_snapshot(qm__op_deadline(ctx), ret, error);
}

static void report(const qm_op_context *ctx, qm_op_event event,
                   const char *format, va_list ap) G_GNUC_PRINTF(3, 0);

static void
report(const qm_op_context *ctx, qm_op_event event, const char *format,
       va_list ap)
{
    g_autofree char *text = g_strdup_vprintf(format, ap);

    if (event == QM_OP_PROGRESS)
        qm__op_show_progress(text);
    if (callbacks(ctx)->report != NULL)
        callbacks(ctx)->report(ctx->opaque, event, text);
}

void
qm__op_progress(const qm_op_context *ctx, const char *format, ...)
{
    va_list ap;

    va_start(ap, format);
    report(ctx, QM_OP_PROGRESS, format, ap);
    va_end(ap);
}

void
qm__op_warn(const qm_op_context *ctx, const char *format, ...)
{
    va_list ap;

    va_start(ap, format);
    report(ctx, QM_OP_WARNING, format, ap);
    va_end(ap);
}

qm_answer
qm__op_confirm(const qm_op_context *ctx, const char *question)
{
    if (callbacks(ctx)->confirm == NULL)
        return QM_ANSWER_NOBODY;
    qm__read_cache_flush();
    return callbacks(ctx)->confirm(ctx->opaque, question);
}

bool
qm__op_may_discard(const qm_op_context *ctx, GError **error, const char *format,
                   ...)
{
    g_autofree char *question = NULL;
    va_list args;

    va_start(args, format);
    question = g_strdup_vprintf(format, args);
    va_end(args);
    return qm__op_confirm(ctx, question) != QM_ANSWER_NO ||
           qm__refuse(error, "not confirmed; nothing was changed");
}

void
qm__op_begin_changes(const qm_op_context *ctx)
{
    if (callbacks(ctx)->begin_changes != NULL)
        callbacks(ctx)->begin_changes(ctx->opaque);
}

static bool
is_set(const qm_op_context *ctx, GCancellable *cancellable)
{
    if (callbacks(ctx)->poll_cancel != NULL)
        callbacks(ctx)->poll_cancel(ctx->opaque);
    return g_cancellable_is_cancelled(cancellable);
}

bool
qm__op_cancelled(const qm_op_context *ctx)
{
    return is_set(ctx, ctx->cancellable) || qm__op_cancel_requested();
}

bool
qm__op_abandoned(const qm_op_context *ctx)
{
    return is_set(ctx, ctx->abandon);
}
