/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Migrations as text and JSON.
 */
#include "config.h"
#include <string.h>
#include "base/timeouts.h"
#include "moves.h"
#include "terminal/output.h"
#include "config/params.h"
#include "cli.h"

#define BAR 20 /* characters */

char *
cli_move_bar(const qm_migration *m)
{
    char bar[BAR + 1];
    unsigned done = qm__migration_percent(m) * BAR / 100;

    memset(bar, '.', BAR);
    memset(bar, '#', done);
    bar[BAR] = '\0';
    return g_strdup_printf("[%s] %3u %%", bar, qm__migration_percent(m));
}

const char *
cli_move_mode(const qm_job *job)
{
    const qm_transport_kind *t = qm__transport_kind(job->direct);

    return !t->uses_image ? t->name : job->live ? "live" : "quick";
}

char *
cli_move_line(const qm_migration *m)
{
    const qm_job *job = qm__migration_lead(m);
    g_autofree char *bytes = qm__bytes(
        qm__transport_kind(job->direct)->uses_image ? job->bytes
                                                    : m->source.bytes);
    g_autofree char *speed = qm__speed(job->rate, QM_S);
    GString *line = g_string_new(NULL);

    g_string_append_printf(line, "%s %s -> %s %s, %s: %s", job->name,
                           job->source_name, job->target_name,
                           cli_move_mode(job),
                           qm__phase_name(qm__migration_phase(m)), bytes);
    if (job->phase == QM_PHASE_COPY && job->rate > 0)
        g_string_append_printf(line, ", %s", speed);
    if (job->phase == QM_PHASE_COPY && job->dirty_rate > 0)
        g_string_append_printf(line, ", guest writes %.0f MB/s",
                               (double) job->dirty_rate / 1e6);
    if (job->phase == QM_PHASE_COPY && job->throttle > 0)
        g_string_append_printf(line, ", throttled by %u %%", job->throttle);
    if (job->phase == QM_PHASE_DONE && job->pause_ms > 0)
        g_string_append_printf(line, ", paused for %u ms", job->pause_ms);
    if (job->text[0] != '\0')
        g_string_append_printf(line, ": %s", job->text);
    return g_string_free(line, FALSE);
}

static void
side_json(JsonBuilder *b, const char *key, const qm_job *job)
{
    CLI_JSON_OBJECT (b, key, true) {
        cli_json_string(b, "phase", qm__phase_name(job->phase));
        cli_json_number(b, "bytes", job->bytes);
        cli_json_number(b, "total", job->total);
        cli_json_number(b, "rate", job->rate);
        cli_json_number(b, "dirty_rate", job->dirty_rate);
        cli_json_number(b, "throttle", job->throttle);
        cli_json_number(b, "expected_pause_ms", job->expected_pause_ms);
        cli_json_number(b, "pause_ms", job->pause_ms);
        cli_json_number(b, "elapsed_ms", job->elapsed_ms);
        cli_json_string(b, "text", job->text);
    }
}

void
cli_move_json(JsonBuilder *b, const qm_migration *m)
{
    const qm_job *job = qm__migration_lead(m);

    CLI_JSON_ELEMENT (b) {
        cli_json_vm(b, job->name, job->uuid);
        cli_json_string(b, "resource", job->resource);
        cli_json_string(b, "from", job->source_name);
        cli_json_string(b, "to", job->target_name);
        cli_json_string(b, "mode", job->live ? "live" : "quick");
        cli_json_string(b, "transport", qm__transport_kind(job->direct)->name);
        cli_json_string(b, "phase", qm__phase_name(qm__migration_phase(m)));
        cli_json_number(b, "percent", qm__migration_percent(m));
        cli_json_number(b, "image_id", job->image_id);
        if (m->has_source)
            side_json(b, "source", &m->source);
        if (m->has_target)
            side_json(b, "target", &m->target);
    }
}

void
cli_move_result(const qm_migration *m, const char *vm, const char *node,
                bool moved, int64_t took, cli_output *out)
{
    unsigned pause = m != NULL && m->has_target ? m->target.pause_ms : 0;
    uint64_t bytes = m != NULL && m->has_source ? m->source.bytes : 0;
    g_autofree char *size = qm__bytes(bytes);

    cli_json_string(out->json, "vm", vm);
    cli_json_string(out->json, "node", node);
    cli_json_bool(out->json, "moved", moved);
    cli_json_number(out->json, "pause_ms", pause);
    cli_json_number(out->json, "bytes", bytes);
    cli_json_number(out->json, "total_ms", (uint64_t) (took / QM_MS));
    if (!moved)
        return;
    g_string_append_printf(out->text, "%s runs on %s", vm, node);
    if (pause > 0)
        g_string_append_printf(out->text, "; it was paused for %u ms", pause);
    /* Where its vault is out of reach now, only the time is known. */
    g_string_append_printf(out->text, " (%s%s%.1f s in all)\n",
                           bytes > 0 ? size : "", bytes > 0 ? ", " : "",
                           (double) took / (double) QM_S);
}

void
cli_move_none(const char *vm, const char *node, cli_output *out)
{
    cli_move_result(NULL, vm, node, false, 0, out);
    g_string_append_printf(out->text, "%s runs on %s already\n", vm, node);
}
