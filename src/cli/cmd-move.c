/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig move, also as a part of drain, undrain and balance.
 */
#include "config.h"
#include <stdio.h>
#include <unistd.h>
#include "base/plain.h"
#include "cli.h"
#include "effects.h"
#include "moves.h"

typedef struct {
    const cli_options *o;
    bool terminal;
    qm_phase shown; /* without a terminal: the last phase printed */
} display;

/* On standard error, also with --json.  On a terminal, the next line replaces
 * this one unless @keep is set. */
static void
print_line(const display *d, const char *text, bool keep)
{
    g_autofree char *copy = g_strdup(text);

    (void) fprintf(stderr, "%s%s%s", d->terminal ? "\r\033[K" : "",
                   qm__plain_lines(copy), keep || !d->terminal ? "\n" : "");
    (void) fflush(stderr);
}

static void
on_notice(void *opaque, const char *text)
{
    print_line(opaque, text, true);
}

/* A progress bar on a terminal; else one line for each phase. */
static void
on_progress(void *opaque, const qm_migration *m)
{
    display *d = opaque;
    g_autofree char *bar = NULL, *line = NULL, *both = NULL;

    if (m == NULL && d->terminal)
        print_line(d, "", false);
    if (m == NULL || (!d->terminal && qm__migration_lead(m)->phase == d->shown))
        return;
    d->shown = qm__migration_lead(m)->phase;
    bar = cli_move_bar(m);
    line = cli_move_line(m);
    both = g_strconcat(bar, " ", line, NULL);
    print_line(d, d->terminal ? both : line, false);
}

static bool
on_confirm(void *opaque, const char *node, GError **error)
{
    return cli_plan_confirm(((const display *) opaque)->o, node, error);
}

static bool
run(const cli_options *o, qm_move_request request, cli_output *out,
    GError **error)
{
    display d = {
        .o = o, .terminal = isatty(STDERR_FILENO), .shown = QM_PHASE_COUNT};
    g_auto(qm_move_result) r = {0};
    bool ok;

    request.confirm = !o->yes && cli_can_ask() ? on_confirm : NULL;
    request.progress = on_progress;
    request.notice = on_notice;
    request.opaque = &d;
    ok = qm__op_move(&o->op, &request, &r, error);
    if (r.outcome == QM_MOVE_HARMFUL || r.outcome == QM_MOVE_IMPOSSIBLE) {
        cli_effects_refusal(*error, r.effects, r.outcome == QM_MOVE_HARMFUL,
                            out->json);
    } else if (r.outcome == QM_MOVE_UNNEEDED) {
        cli_move_none(r.vm, r.node, out);
    } else if (r.outcome != QM_MOVE_UNKNOWN) {
        cli_move_result(&r.last, r.vm, r.node, r.outcome == QM_MOVE_ARRIVED,
                        r.total_us, out);
    }
    return ok;
}

bool
cli_move_vm(const cli_options *o, cli_output *out, GError **error)
{
    const qm_move_request request = {.vm = o->args[0],
                                     .node = o->args[1],
                                     .mode = o->mode,
                                     .no_precopy = o->no_precopy,
                                     .force = o->force};

    return run(o, request, out, error);
}

/* Prints as quickmig move --yes does.  With --json, standard output belongs to
 * the parent's result. */
static bool
move_in_child(const qm_op_context *ctx, const qm_move_request *request)
{
    const cli_options *parent = ctx->opaque;
    cli_options o = {.op = *ctx, .yes = true};
    g_auto(cli_output) out = cli_output_new();
    g_autoptr(GError) error = NULL;

    o.op.timeout = CLI_DEFAULT_TIMEOUT;
    cli_connect_terminal(&o);
    if (run(&o, *request, &out, &error) && parent->json)
        g_string_truncate(out.text, 0);
    return cli_finish(out.text, error) == CLI_EXIT_OK;
}

qm_batch_options
cli_batch_options(const cli_options *o)
{
    return (qm_batch_options){.parallel = (unsigned) MAX(o->parallel, 0),
                              .force = o->force,
                              .move = move_in_child};
}
