/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig jobs and cancel.
 */
#include "config.h"
#include "base/strv.h"
#include "names.h"
#include <unistd.h>
#include "base/timeouts.h"
#include "cli.h"
#include "moves.h"
#include "ops/move/cancel.h"
#include "ops/status/jobs.h"
#include "print.h"
#include "cmd-vm.h"
#include "ops/overlap.h"

static void
operations_json(JsonBuilder *b, const GArray *ops)
{
    CLI_JSON_ARRAY (b, "operations")
        QM_EACH_ITEM (const qm_running_op, op, ops)
            CLI_JSON_ELEMENT (b) {
                cli_json_string(b, "operation", op->operation);
                cli_json_string(b, "subject", op->subject);
                cli_json_number_if(b, "pid", op->local, op->pid);
                cli_json_string(b, "id", op->id);
                cli_json_string(b, "node", op->node);
                cli_json_string(b, "progress", op->progress);
                cli_json_bool(b, "cancellable", qm__op_is_cancellable(op));
                cli_json_time(b, "since", op->since_us);
            }
}

static void
print_operations(const GArray *ops, GString *out)
{
    g_autoptr(cli_table) t =
        cli_table_new("OPERATION|SUBJECT|>PID|SINCE|NODE|ID|PROGRESS");

    if (ops->len == 0)
        return;
    QM_EACH_ITEM (const qm_running_op, op, ops) {
        g_autofree char *pid = g_strdup_printf("%d", op->pid);
        g_autofree char *since = qm__local_time(op->since_us);

        cli_table_row(t, op->operation, op->subject != NULL ? op->subject : "-",
                      op->local ? pid : "-", since, op->node, op->id,
                      op->progress != NULL ? op->progress : "-", NULL);
    }
    g_string_append_c(out, '\n');
    cli_table_print(t, out);
}

static void
build_json(JsonBuilder *b, const qm_jobs *jobs)
{
    CLI_JSON_ELEMENT (b) {
        CLI_JSON_ARRAY (b, "jobs")
            QM_EACH_ITEM (const qm_migration, m, jobs->migrations)
                cli_move_json(b, m);
        operations_json(b, jobs->operations);
    }
}

static void
print_row(cli_table *t, const qm_migration *m)
{
    const qm_job *job = qm__migration_lead(m);
    g_autofree char *bar = cli_move_bar(m);
    g_autofree char *bytes = qm__bytes(job->bytes);
    g_autofree char *total = qm__bytes(job->total);
    g_autofree char *rate = qm__speed(job->rate, QM_S);
    g_autofree char *dirty = qm__speed(job->dirty_rate, QM_S);
    g_autofree char *pause =
        job->phase == QM_PHASE_COPY && job->expected_pause_ms > 0
            ? g_strdup_printf("%u ms", job->expected_pause_ms)
            : g_strdup("-");
    g_autofree char *throttle = job->throttle > 0
                                    ? g_strdup_printf("%u %%", job->throttle)
                                    : g_strdup("-");
    g_autofree char *elapsed =
        qm__duration((uint64_t) job->elapsed_ms * (uint64_t) QM_MS);

    cli_table_row(t, job->name, job->source_name, job->target_name,
                  cli_move_mode(job), qm__phase_name(qm__migration_phase(m)),
                  bar, bytes, total, rate, dirty, pause, elapsed, throttle,
                  NULL);
}

static void
print_table(const qm_jobs *jobs, GString *out)
{
    g_autoptr(cli_table) t =
        cli_table_new("VM|FROM|TO|MODE|PHASE|PROGRESS|>DONE|>OF|>SPEED|"
                      ">WRITTEN|>PAUSE|>SINCE|>THROTTLE");

    QM_EACH_ITEM (const qm_migration, m, jobs->migrations)
        print_row(t, m);
    if (jobs->migrations->len > 0)
        cli_table_print(t, out);
    else
        g_string_append(out, "no migration is in progress\n");
    print_operations(jobs->operations, out);
}

typedef struct {
    bool json, watch;
    GString *out; /* of a watch: what it has printed last */
} printer;

static bool
print_jobs(void *opaque, const qm_jobs *jobs)
{
    const printer *p = opaque;
    g_autoptr(JsonBuilder) b = json_builder_new();
    g_autoptr(GString) text = g_string_new(NULL);
    g_autofree char *line = NULL;

    build_json(b, jobs);
    if (!p->json)
        print_table(jobs, text);
    else if (p->watch)
        g_string_assign(text, line = cli_json_line(b));
    else
        cli_json_print(b, text);
    if (g_string_equal(text, p->out))
        return false;
    g_string_assign(p->out, text->str);
    if (p->watch)
        cli_watch_show(text->str, p->json);
    return true;
}

/* Also as typed: the subject of protect or send is not a resource. */
static GStrv
spellings(const cli_options *o)
{
    GStrv names = g_strdupv(o->args);

    QM_EACH_STRING (name, o->args) {
        g_autofree char *canonical = cli_canonical_name(&o->op, name);

        qm__strv_append(&names, canonical);
    }
    return names;
}

bool
cli_jobs(const cli_options *o, cli_output *out, GError **error)
{
    g_autoptr(GString) last = g_string_new(NULL);
    bool watch = o->watch || o->until_done;
    printer p = {o->json, watch, watch ? last : out->text};
    g_auto(GStrv) names = spellings(o);
    const qm_jobs_request request = {.names = names,
                                     .mode = o->until_done ? QM_JOBS_UNTIL_DONE
                                             : watch       ? QM_JOBS_WATCH
                                                           : QM_JOBS_ONCE,
                                     .hangup_fd = STDOUT_FILENO,
                                     .update = print_jobs,
                                     .opaque = &p};

    return qm__op_jobs(&o->op, &request, error);
}

/* --- cancel -------------------------------------------------------------- */

static void
say_cancelled(const cli_options *o, const qm_job *job, cli_output *out)
{
    g_string_append_printf(out->text, "%s stays on %s: %s\n", o->args[0],
                           job->source_name, job->text);
    cli_json_string(out->json, "vm", job->name);
    cli_json_bool(out->json, "cancelled", true);
    cli_json_string(out->json, "node", job->source_name);
    cli_json_string(out->json, "text", job->text);
}

static bool
cancel_operation(const cli_options *o, const qm_running_op *op, cli_output *out,
                 GError **error)
{
    g_autofree char *text = qm__op_describe(op);

    if (!qm__op_cancel_running(&o->op, op, error))
        return false;
    g_string_append_printf(out->text, "%s is cancelled\n", text);
    cli_json_string(out->json, "vm", op->subject);
    cli_json_bool(out->json, "cancelled", true);
    cli_json_string(out->json, "node", op->node);
    cli_json_string(out->json, "text", text);
    return true;
}

static const qm_running_op *
find_operation(const cli_options *o, const GArray *ops)
{
    const qm_running_op *op = qm__op_find_cancellable(ops, o->args[0]);
    g_autofree char *name = NULL;

    if (op != NULL || ops->len == 0)
        return op;
    name = cli_canonical_name(&o->op, o->args[0]);
    return qm__op_find_cancellable(ops, name);
}

bool
cli_cancel(const cli_options *o, cli_output *out, GError **error)
{
    g_autoptr(GArray) ops = qm__ops_of_cluster();
    const qm_running_op *op;
    g_autoptr(GError) why = NULL, disk = NULL;
    qm_job job;
    bool found;

    if (!cli_cancel_send(o, &found, out, error))
        return false;
    if (found)
        return true;
    if (qm__op_cancel(&o->op, o->args[0], &job, &why)) {
        say_cancelled(o, &job, out);
        return true;
    }
    if (g_error_matches(why, QM_ERROR, QM_ERROR_NOT_FOUND) && geteuid() == 0 &&
        cli_cancel_disk_move(o, out, &disk))
        return true;
    if (disk == NULL && g_error_matches(why, QM_ERROR, QM_ERROR_NOT_FOUND) &&
        (op = find_operation(o, ops)) != NULL)
        return cancel_operation(o, op, out, error);
    g_propagate_error(error, g_error_copy(disk != NULL ? disk : why));
    return false;
}
