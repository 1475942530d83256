/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig console and uri.
 */
#include "config.h"
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>
#include "cmd-vm.h"
#include "ops/vm/console.h"

#define ESCAPE '\x1d' /* Ctrl-] */

static size_t
on_read(void *opaque, char *data, size_t size, int timeout_ms)
{
    const cli_options *o = opaque;
    struct pollfd in = {.fd = STDIN_FILENO, .events = POLLIN};
    const char *escape;
    ssize_t n;

    if (g_cancellable_is_cancelled(o->op.cancellable) ||
        poll(&in, 1, timeout_ms) <= 0)
        return 0;
    n = read(STDIN_FILENO, data, size);
    escape = n > 0 ? memchr(data, ESCAPE, (size_t) n) : data;
    if (escape == NULL)
        return (size_t) n;
    g_cancellable_cancel(o->op.cancellable);
    return (size_t) (escape - data);
}

static void
on_write(void *opaque, const char *data, size_t length)
{
    const cli_options *o = opaque;

    if (fwrite(data, 1, length, stdout) != length || fflush(stdout) != 0)
        g_cancellable_cancel(o->op.cancellable);
}

bool
cli_console(const cli_options *o, cli_output *out, GError **error)
{
    const qm_console_request request = {.vm = o->args[0], .force = o->force};
    qm_op_callbacks callbacks = *o->op.callbacks;
    qm_op_context ctx = o->op;
    struct termios before, raw;
    bool terminal = tcgetattr(STDIN_FILENO, &before) == 0, ok;

    callbacks.read_console = on_read;
    callbacks.write_console = on_write;
    ctx.callbacks = &callbacks;
    qm__op_begin_changes(&ctx); /* a signal must not leave the terminal raw */
    if (terminal) {
        raw = before;
        cfmakeraw(&raw);
        raw.c_oflag = before.c_oflag;
        (void) tcsetattr(STDIN_FILENO, TCSANOW, &raw);
    }
    ok = qm__op_console(&ctx, &request, error);
    if (terminal) {
        (void) tcsetattr(STDIN_FILENO, TCSANOW, &before);
        g_string_append(out->text, ok ? "\n" : "");
    }
    return ok;
}

bool
cli_uri(const cli_options *o, cli_output *out, GError **error)
{
    g_autofree char *uri = NULL, *node = NULL;

    if (!qm__op_uri(&o->op, o->args[0], o->transport, &uri, &node, error))
        return false;
    g_string_append_printf(out->text, "%s\n", uri);
    cli_json_string(out->json, "uri", uri);
    cli_json_string(out->json, "node", node);
    return true;
}
