/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig jobs and cancel.
 */
#include "config.h"
#include <unistd.h>
#include "base/timeouts.h"
#include "cli.h"
#include "moves.h"
#include "ops/cancel.h"
#include "ops/registry.h"
#include "send/commands.h"
#include "watch.h"

#define REFRESH (500 * QM_MS) /* between two lines */
/* A move that is not told of any more: its side is asked, then forgotten. */
#define SILENT (3 * QM_S)
#define GONE   (10 * QM_S)

static bool
is_wanted(const cli_options *o, const qm_migration *m)
{
    const qm_job *job = qm__migration_lead(m);

    return !m->over &&
           (o->args[0] == NULL ||
            g_strv_contains((const char *const *) o->args, job->name) ||
            g_strv_contains((const char *const *) o->args, job->resource));
}

/* This node's operations on the named VMs and nodes, or all. */
static GArray *
wanted_operations(const cli_options *o)
{
    GArray *ops = qm__ops_running();

    for (guint i = ops->len; o->args[0] != NULL && i-- > 0;) {
        const char *subject = g_array_index(ops, qm_running_op, i).subject;

        if (subject == NULL ||
            !g_strv_contains((const char *const *) o->args, subject))
            g_array_remove_index(ops, i);
    }
    return ops;
}

static void
operations_json(JsonBuilder *b, const cli_options *o)
{
    g_autoptr(GArray) ops = wanted_operations(o);

    json_builder_set_member_name(b, "operations");
    json_builder_begin_array(b);
    for (guint i = 0; i < ops->len; i++) {
        const qm_running_op *op = &g_array_index(ops, qm_running_op, i);

        json_builder_begin_object(b);
        cli_json_string(b, "operation", op->operation);
        cli_json_string(b, "subject", op->subject);
        cli_json_number(b, "pid", (uint64_t) op->pid);
        cli_json_time(b, "since", op->since_us);
        json_builder_end_object(b);
    }
    json_builder_end_array(b);
}

static void
print_operations(const cli_options *o, GString *out)
{
    g_autoptr(GArray) ops = wanted_operations(o);
    g_autoptr(cli_table) t = cli_table_new("OPERATION|SUBJECT|>PID|SINCE");

    if (ops->len == 0)
        return;
    for (guint i = 0; i < ops->len; i++) {
        const qm_running_op *op = &g_array_index(ops, qm_running_op, i);
        g_autofree char *pid = g_strdup_printf("%d", op->pid);
        g_autofree char *since = qm__local_time(op->since_us);

        cli_table_row(t, op->operation, op->subject != NULL ? op->subject : "-",
                      pid, since, NULL);
    }
    g_string_append_c(out, '\n');
    cli_table_print(t, out);
}

static void
build_json(JsonBuilder *b, const cli_options *o, const GArray *moves)
{
    json_builder_begin_object(b);
    json_builder_set_member_name(b, "jobs");
    json_builder_begin_array(b);
    for (guint i = 0; i < moves->len; i++)
        if (is_wanted(o, &g_array_index(moves, qm_migration, i)))
            cli_move_json(b, &g_array_index(moves, qm_migration, i));
    json_builder_end_array(b);
    operations_json(b, o);
    json_builder_end_object(b);
}

static void
print_json(const cli_options *o, const GArray *moves, GString *out)
{
    g_autoptr(JsonBuilder) b = json_builder_new();

    build_json(b, o, moves);
    cli_json_print(b, out);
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
    g_autofree char *elapsed =
        qm__duration((uint64_t) job->elapsed_ms * (uint64_t) QM_MS);

    cli_table_row(t, job->name, job->source_name, job->target_name,
                  job->live ? "live" : "quick", qm__phase_name(job->phase), bar,
                  bytes, total, rate, dirty, pause, elapsed, NULL);
}

static void
print_table(const cli_options *o, const GArray *moves, GString *out)
{
    g_autoptr(cli_table) t =
        cli_table_new("VM|FROM|TO|MODE|PHASE|PROGRESS|>DONE|>OF|>SPEED|"
                      ">WRITTEN|>PAUSE|>SINCE");
    guint n = 0;

    for (guint i = 0; i < moves->len; i++)
        if (is_wanted(o, &g_array_index(moves, qm_migration, i))) {
            print_row(t, &g_array_index(moves, qm_migration, i));
            n++;
        }
    if (n > 0)
        cli_table_print(t, out);
    else
        g_string_append(out, "no migration is in progress\n");
    print_operations(o, out);
}

/* --- watching ------------------------------------------------------------ */

typedef struct {
    const cli_options *o;
    qm_peer *peer;
    GArray *moves;
    char *said;
    int64_t say_at, ask_at;
    int operations; /* qm__ops_watch() */
} watch;

static char *
describe(const watch *w)
{
    g_autoptr(JsonBuilder) b = NULL;
    GString *text;

    if (w->o->json) {
        b = json_builder_new();
        build_json(b, w->o, w->moves);
        return cli_json_line(b);
    }
    text = g_string_new(NULL);
    print_table(w->o, w->moves, text);
    return g_string_free(text, FALSE);
}

/* If it is another text than before.  What has ended is told once. */
static void
show(watch *w)
{
    char events[4096], *text;

    while (read(w->operations, events, sizeof events) > 0)
        continue; /* describe() reads the list again */
    text = describe(w);
    if (g_strcmp0(text, w->said) != 0) {
        cli_watch_show(text, w->o->json);
        w->say_at = qm__deadline_in(REFRESH);
    }
    g_free(w->said);
    w->said = text;
    for (guint i = 0; i < w->moves->len; i++) {
        qm_migration *m = &g_array_index(w->moves, qm_migration, i);

        m->over = m->over || qm__migration_ended(m);
    }
}

/* Returns how many are going on; @ret_silent: one is not told of. */
static guint
count(watch *w, bool *ret_silent)
{
    guint n = 0;

    *ret_silent = false;
    for (guint i = w->moves->len; i-- > 0;) {
        const qm_migration *m = &g_array_index(w->moves, qm_migration, i);
        int64_t age = qm__now() - m->updated;

        if (age > GONE) {
            g_array_remove_index(w->moves, i);
            continue;
        }
        n += !m->over;
        *ret_silent |= !m->over && age > SILENT;
    }
    return n;
}

/* Whoever moves a VM tells so by itself: while nothing goes on, nobody is
 * asked.  Ends when nobody reads it, or nothing is left to be shown. */
static bool
follow(watch *w, GError **error)
{
    static const qm_message query = {.kind = QM_MESSAGE_QUERY};
    int64_t next;
    int fds[2];

    do {
        bool silent, due;

        if (!qm__migrations_receive(w->moves, w->peer, 0, NULL, NULL, error))
            return false;
        if (qm__passed(w->say_at))
            show(w);
        if (count(w, &silent) == 0 && w->o->until_done)
            return true;
        if (silent && qm__passed(w->ask_at)) {
            qm__peer_send(w->peer, &query);
            w->ask_at = qm__deadline_in(QM_S);
        }
        due = qm__passed(w->say_at); /* until then, news waits */
        fds[0] = due ? qm__peer_fd(w->peer) : -1;
        fds[1] = due ? w->operations : -1;
        next = fds[0] < 0          ? w->say_at
               : w->moves->len > 0 ? qm__deadline_in(QM_S)
                                   : INT64_MAX;
    } while (cli_watch_wait(fds, G_N_ELEMENTS(fds), next));
    return true;
}

bool
cli_jobs(const cli_options *o, GString *out, GError **error)
{
    g_autoptr(GArray) moves = qm__migrations_new();
    g_autoptr(qm_peer) peer = NULL;
    watch w = {.o = o, .moves = moves};
    bool ok;

    if (!qm__peer_open(false, cli_deadline(o), &peer, error) ||
        !qm__migrations_query(moves, peer, error))
        return false;
    w.peer = peer;
    if (o->watch || o->until_done) {
        w.operations = qm__ops_watch();
        ok = follow(&w, error);
        if (w.operations >= 0)
            (void) close(w.operations); /* it was only read */
        g_free(w.said);
        return ok;
    }
    if (o->json)
        print_json(o, moves, out);
    else
        print_table(o, moves, out);
    return true;
}

/* --- cancel -------------------------------------------------------------- */

static void
say_cancelled(const cli_options *o, const qm_job *job, GString *out)
{
    g_autoptr(JsonBuilder) b = NULL;

    if (!o->json) {
        g_string_append_printf(out, "%s stays on %s: %s\n", o->args[0],
                               job->source_name, job->text);
        return;
    }
    b = json_builder_new();
    json_builder_begin_object(b);
    cli_json_string(b, "vm", job->name);
    cli_json_bool(b, "cancelled", true);
    cli_json_string(b, "node", job->source_name);
    cli_json_string(b, "text", job->text);
    json_builder_end_object(b);
    cli_json_print(b, out);
}

bool
cli_cancel(const cli_options *o, GString *out, GError **error)
{
    qm_job job;
    bool found;

    if (!send_cancel(o, &found, out, error))
        return false;
    if (found)
        return true;
    if (!qm__op_cancel(&o->op, o->args[0], &job, error))
        return false;
    say_cancelled(o, &job, out);
    return true;
}
