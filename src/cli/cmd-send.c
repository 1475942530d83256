/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig send, and cancelling it.  Progress is a line on standard error, or a
 * stream of JSON objects on standard output.
 */
#include "config.h"
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>
#include "base/plain.h"
#include "base/timeouts.h"
#include "cli.h"
#include "send/operations.h"

/* --- progress ------------------------------------------------------------ */

typedef struct {
    bool line_open;        /* on the terminal */
    qm_send_progress last; /* without its text */
} display;

/* Bytes per second in this phase. */
static uint64_t
rate_of(const qm_send_progress *p)
{
    int64_t us = qm__now() - p->began;

    return us > 0 ? (uint64_t) ((double) p->done * QM_S / (double) us) : 0;
}

static unsigned
percent_of(const qm_send_progress *p)
{
    return p->total > 0
               ? (unsigned) MIN((double) p->done * 100 / (double) p->total, 100)
               : 0;
}

/* 0: unknown. */
static uint64_t
seconds_left(const qm_send_progress *p)
{
    uint64_t rate = rate_of(p);

    return rate > 0 && p->total > p->done ? (p->total - p->done) / rate + 1 : 0;
}

static void
update_line(const qm_send_progress *p)
{
    g_autofree char *done = qm__bytes(p->done);
    g_autofree char *total = qm__bytes(p->total);
    g_autofree char *rate =
        qm__speed(p->done, (uint64_t) (qm__now() - p->began));

    g_printerr("\r%s: %s", p->vm, p->text);
    if (p->total > 0)
        g_printerr(", %u %% (%s of %s, %s, %" PRIu64 " s left)", percent_of(p),
                   done, total, rate, seconds_left(p));
    g_printerr("\033[K");
}

static void
report_text(void *opaque, qm_send_event event, const qm_send_progress *p)
{
    display *d = opaque;
    bool terminal = isatty(STDERR_FILENO);

    if (event != QM_SEND_BYTES && d->line_open) {
        g_printerr("\n");
        d->line_open = false;
    }
    if (event == QM_SEND_MESSAGE || (event == QM_SEND_PHASE && !terminal)) {
        g_printerr("%s: %s\n", p->vm, p->text);
    } else if (event != QM_SEND_END && terminal) {
        update_line(p);
        d->line_open = true;
    }
}

static void
progress_json(const qm_send_progress *p, const char *text, GString *out)
{
    g_autoptr(JsonBuilder) b = cli_json_new();

    cli_json_string(b, "vm", p->vm);
    cli_json_string(b, "phase", p->phase);
    cli_json_string(b, "text", text);
    cli_json_number(b, "bytes", p->done);
    cli_json_number(b, "total", p->total);
    cli_json_number(b, "percent", percent_of(p));
    cli_json_number(b, "rate", rate_of(p));
    cli_json_number(b, "left_s", seconds_left(p));
    cli_json_finish_line(b, out);
}

static void
report_json(void *opaque, qm_send_event event, const qm_send_progress *p)
{
    display *d = opaque;
    g_autoptr(GString) line = g_string_new(NULL);

    if (event == QM_SEND_END)
        return;
    d->last = *p;
    d->last.text = NULL;
    progress_json(p, p->text, line);
    (void) fputs(line->str, stdout); /* cli_finish() reports write errors */
    (void) fflush(stdout);
}

/* --- send ---------------------------------------------------------------- */

static void
print_text(const qm_send_result *r, GString *out)
{
    g_autofree char *pause = qm__duration((uint64_t) r->pause_us);
    g_autofree char *total = qm__duration((uint64_t) r->total_us);
    g_autofree char *sent = qm__bytes(r->sent);

    if (r->sent == 0)
        g_string_append_printf(out, "%s is on %s: its move is finished\n",
                               r->vm, r->host);
    else if (r->off)
        g_string_append_printf(out, "%s is on %s: %s sent in %s\n", r->vm,
                               r->host, sent, total);
    else
        g_string_append_printf(out,
                               "%s runs on %s: %s sent in %s, paused for %s\n",
                               r->vm, r->host, sent, total, pause);
    if (r->protect_output != NULL)
        g_string_append(out, qm__plain_lines(r->protect_output));
}

static void
print_json(const qm_send_result *r, GString *out)
{
    g_autoptr(JsonBuilder) b = cli_json_new();

    cli_json_string(b, "vm", r->vm);
    cli_json_string(b, "phase", "done");
    cli_json_string(b, "host", r->host);
    cli_json_number(b, "sent", r->sent);
    cli_json_number(b, "pause_ms", (uint64_t) (r->pause_us / QM_MS));
    cli_json_number(b, "took_ms", (uint64_t) (r->total_us / QM_MS));
    cli_json_finish_line(b, out);
}

static void
print_result(const cli_options *o, const display *d, const qm_send_result *r,
             GString *out)
{
    if (r->script != NULL) {
        g_string_append(out, r->script);
    } else if (r->plan != NULL && o->json) {
        progress_json(&d->last, r->plan, out);
    } else if (r->plan != NULL) {
        g_string_append(out, r->plan);
    } else if (r->host != NULL && o->json) {
        print_json(r, out);
    } else if (r->host != NULL) {
        print_text(r, out);
    }
}

bool
cli_send(const cli_options *o, cli_output *out, GError **error)
{
    display d = {0};
    const qm_send_request request = {
        .vm = o->args[0],
        .destinations = o->args + 1,
        .from = o->from,
        .pool = o->pool,
        .networks = o->networks,
        .mode = o->mode,
        .live = o->live,
        .offline = o->offline,
        .verify = o->verify,
        .undefine = o->undefine,
        .delete_disks = o->delete_disks,
        .protect = o->to_cluster,
        .vault = o->vault,
        .force = o->force,
        .dry_run = o->dry_run,
        .script = o->script,
        .confirm = !o->yes && cli_can_ask(),
        .listener = {o->json ? report_json : report_text, &d},
    };
    g_auto(qm_send_result) result = {0};
    bool ok = qm__op_send(&o->op, &request, &result, error);

    qm__send_end_children();
    print_result(o, &d, &result, out->text);
    return ok;
}

/* --- cancel -------------------------------------------------------------- */

bool
cli_cancel_send(const cli_options *o, bool *ret_found, cli_output *out,
                GError **error)
{
    display d = {0};
    const qm_cancel_send_request request = {.vm = o->args[0],
                                            .destination_lost = o->target_lost,
                                            .listener = {report_text, &d}};
    g_auto(qm_cancel_send_result) result = {0};
    bool ok = qm__op_cancel_send(&o->op, &request, &result, error);

    *ret_found = result.vm != NULL;
    if (*ret_found)
        qm__send_end_children();
    if (!ok || !*ret_found)
        return ok;
    g_string_append_printf(out->text, "%s stays on %s\n", result.vm,
                           result.from != NULL ? result.from : "this host");
    cli_json_string(out->json, "vm", result.vm);
    cli_json_bool(out->json, "cancelled", true);
    cli_json_string(out->json, "node", g_get_host_name());
    return true;
}
