/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Standard output carries only the result; everything else goes to standard
 * error.
 */
#include "config.h"
#include <stdio.h>
#include <unistd.h>
#include "base/plain.h"
#include "interrupt.h"
#include "terminal.h"

void
cli_warn(const char *format, ...)
{
    g_autofree char *text = NULL;
    va_list ap;

    va_start(ap, format);
    text = g_strdup_vprintf(format, ap);
    va_end(ap);
    g_printerr("quickmig: warning: %s\n", qm__one_line(text));
}

bool
cli_can_ask(void)
{
    return isatty(STDIN_FILENO) && isatty(STDERR_FILENO);
}

bool
cli_ask(const char *question)
{
    char answer[16];

    g_printerr("%s [y/N] ", question);
    if (fgets(answer, sizeof answer, stdin) == NULL)
        return false;
    return answer[0] == 'y' || answer[0] == 'Y';
}

static void
on_report(void *opaque, qm_op_event event, const char *text)
{
    const cli_options *o = opaque;

    if (event == QM_OP_WARNING)
        cli_warn("%s", text);
    else if (!o->json)
        g_printerr("%s\n", text);
}

static qm_answer
on_confirm(void *opaque, const char *question)
{
    const cli_options *o = opaque;

    if (o->yes)
        return QM_ANSWER_YES;
    if (!cli_can_ask())
        return QM_ANSWER_NOBODY;
    return cli_ask(question) ? QM_ANSWER_YES : QM_ANSWER_NO;
}

static void
on_begin_changes(void *opaque)
{
    cli_interrupt_mind();
}

/* g_cancellable_cancel() must not be called from a signal handler. */
static void
on_poll_cancel(void *opaque)
{
    const cli_options *o = opaque;

    if (cli_interrupted() > 0)
        g_cancellable_cancel(o->op.cancellable);
    if (cli_interrupted() > 1)
        g_cancellable_cancel(o->op.abandon);
}

static bool
on_read_input(void *opaque, size_t max, char **ret, gsize *ret_length,
              GError **error)
{
    g_autoptr(GString) text = g_string_new(NULL);
    char buf[4096];
    size_t n;

    while ((n = fread(buf, 1, sizeof buf, stdin)) > 0) {
        g_string_append_len(text, buf, (gssize) n);
        if (text->len > max)
            break;
    }
    if (ferror(stdin))
        return qm__fail(error, QM_ERROR_IO,
                        "cannot read the domain XML from standard input");
    *ret_length = text->len;
    *ret = g_string_free(g_steal_pointer(&text), FALSE);
    return true;
}

void
cli_connect_terminal(cli_options *o)
{
    static const qm_op_callbacks callbacks = {
        .report = on_report,
        .confirm = on_confirm,
        .begin_changes = on_begin_changes,
        .poll_cancel = on_poll_cancel,
        .read_input = on_read_input,
    };
    /* One pair for the process, like its signals. */
    static GCancellable *cancellable, *abandon;

    if (cancellable == NULL) {
        cancellable = g_cancellable_new();
        abandon = g_cancellable_new();
    }
    o->op.callbacks = &callbacks;
    o->op.opaque = o;
    o->op.cancellable = cancellable;
    o->op.abandon = abandon;
}
