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
#include "cmd-vm.h"
#include "effects.h"
#include "moves.h"

/* On standard error, also with --json.  On a terminal, the next line replaces
 * this one unless @keep is set. */
static void
print_line(const char *text, bool keep)
{
    bool terminal = isatty(STDERR_FILENO);
    g_autofree char *copy = g_strdup(text);

    (void) fprintf(stderr, "%s%s%s", terminal ? "\r\033[K" : "",
                   qm__plain_lines(copy), keep || !terminal ? "\n" : "");
    (void) fflush(stderr);
}

static void
on_notice(void *opaque, const char *text)
{
    print_line(text, true);
}

static bool
is_new_phase(const qm_migration *m)
{
    const qm_job *job = qm__migration_lead(m);
    static GData *shown; /* by the VM's name */
    gpointer phase = GINT_TO_POINTER(qm__migration_phase(m) + 1);
    bool is_new = g_datalist_get_data(&shown, job->name) != phase;

    g_datalist_set_data(&shown, job->name, phase);
    return is_new;
}

/* A progress bar on a terminal; else one line for each phase. */
static void
on_progress(void *opaque, const qm_migration *m)
{
    bool terminal = isatty(STDERR_FILENO);
    g_autofree char *bar = NULL, *line = NULL, *both = NULL;

    if (m == NULL && terminal)
        print_line("", false);
    if (m == NULL || (!terminal && !is_new_phase(m)))
        return;
    bar = cli_move_bar(m);
    line = cli_move_line(m);
    both = g_strconcat(bar, " ", line, NULL);
    print_line(terminal ? both : line, false);
}

static bool
on_confirm(void *opaque, const char *node, GError **error)
{
    return cli_plan_confirm(opaque, node, error);
}

static void
print_result(const qm_move_result *r, cli_output *out)
{
    if (r->outcome == QM_MOVE_UNNEEDED)
        cli_move_none(r->vm, r->node, out);
    else if (r->outcome >= QM_MOVE_ARRIVED)
        cli_move_result(&r->last, r->vm, r->node, r->outcome == QM_MOVE_ARRIVED,
                        r->total_us, out);
}

bool
cli_move_vm(const cli_options *o, cli_output *out, GError **error)
{
    qm_move_request request = {.vm = o->args[0],
                               .node = o->args[1],
                               .mode = o->mode,
                               .no_precopy = o->no_precopy,
                               .force = o->force,
                               .confirm =
                                   !o->yes && cli_can_ask() ? on_confirm : NULL,
                               .progress = on_progress,
                               .notice = on_notice,
                               .opaque = (void *) o};
    g_auto(qm_move_result) r = {0};
    bool ok = cli_bandwidth(o, &request.bandwidth, error) &&
              qm__op_move(&o->op, &request, &r, error);

    if (qm__move_is_refused(&r))
        cli_effects_refusal(*error, r.effects, r.outcome == QM_MOVE_HARMFUL,
                            out->json);
    print_result(&r, out);
    return ok;
}

/* Prints as quickmig move does.  With --json, standard output belongs to the
 * batch's result. */
static void
on_ended(void *opaque, const qm_move_result *result, const GError *error)
{
    const cli_options *o = opaque;
    g_auto(cli_output) out = cli_output_new();

    if (!o->json)
        print_result(result, &out);
    (void) cli_finish(out.text, error);
}

qm_batch_options
cli_batch_options(const cli_options *o)
{
    return (qm_batch_options){.parallel = (unsigned) MAX(o->parallel, 0),
                              .each = {.force = o->force,
                                       .progress = on_progress,
                                       .notice = on_notice,
                                       .ended = on_ended,
                                       .opaque = (void *) o}};
}
