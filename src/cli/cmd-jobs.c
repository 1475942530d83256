/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig jobs and quickmig cancel.  Whoever runs a side of a move answers at
 * once, on every node: nothing is kept anywhere.
 */
#include "config.h"
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include "cli.h"
#include "moves.h"
#include "ops/vault-access.h"
#include "send/commands.h"
#include "watch.h"
#include "base/timeouts.h"

/* Both sides answer within a few milliseconds, unless their machine is busy
 * with the very move. */
#define ANSWERS (600 * QM_MS)
#define TRIES   3             /* before nobody moves it */
#define REFRESH (500 * QM_MS) /* between two lines */
/* A move that is not told of any more: its side is asked, then forgotten. */
#define SILENT (3 * QM_S)
#define GONE   (10 * QM_S)

static bool
ask(qm_peer *peer, GArray *moves, int64_t deadline, GError **error)
{
    static const qm_message query = {.kind = QM_MESSAGE_QUERY};

    qm__peer_send(peer, &query);
    return cli_moves_hear(moves, peer, deadline, NULL, NULL, error);
}

static bool
is_wanted(const cli_options *o, const cli_move *m)
{
    const qm_job *job = cli_move_lead(m);

    return !m->over &&
           (o->args[0] == NULL ||
            g_strv_contains((const char *const *) o->args, job->name) ||
            g_strv_contains((const char *const *) o->args, job->resource));
}

static void
build_json(JsonBuilder *b, const cli_options *o, const GArray *moves)
{
    json_builder_begin_object(b);
    json_builder_set_member_name(b, "jobs");
    json_builder_begin_array(b);
    for (guint i = 0; i < moves->len; i++)
        if (is_wanted(o, &g_array_index(moves, cli_move, i)))
            cli_move_json(b, &g_array_index(moves, cli_move, i));
    json_builder_end_array(b);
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
print_row(cli_table *t, const cli_move *m)
{
    const qm_job *job = cli_move_lead(m);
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
        if (is_wanted(o, &g_array_index(moves, cli_move, i))) {
            print_row(t, &g_array_index(moves, cli_move, i));
            n++;
        }
    if (n > 0)
        cli_table_print(t, out);
    else
        g_string_append(out, "no move is going on\n");
}

/* --- watching ------------------------------------------------------------ */

typedef struct {
    const cli_options *o;
    qm_peer *peer;
    GArray *moves;
    char *said;
    int64_t say_at, ask_at;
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
    char *text = describe(w);

    if (g_strcmp0(text, w->said) != 0) {
        cli_watch_show(text, w->o->json);
        w->say_at = qm__deadline_in(REFRESH);
    }
    g_free(w->said);
    w->said = text;
    for (guint i = 0; i < w->moves->len; i++) {
        cli_move *m = &g_array_index(w->moves, cli_move, i);

        m->over = m->over || cli_move_ended(m);
    }
}

/* Returns how many are going on; @ret_silent: one is not told of. */
static guint
count(watch *w, bool *ret_silent)
{
    guint n = 0;

    *ret_silent = false;
    for (guint i = w->moves->len; i-- > 0;) {
        const cli_move *m = &g_array_index(w->moves, cli_move, i);
        int64_t age = qm__now() - m->heard;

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
    int fd;

    do {
        bool silent;

        if (!cli_moves_hear(w->moves, w->peer, 0, NULL, NULL, error))
            return false;
        if (qm__passed(w->say_at))
            show(w);
        if (count(w, &silent) == 0 && w->o->until_done)
            return true;
        if (silent && qm__passed(w->ask_at)) {
            qm__peer_send(w->peer, &query);
            w->ask_at = qm__deadline_in(QM_S);
        }
        fd = qm__passed(w->say_at) ? qm__peer_fd(w->peer) : -1; /* it waits */
        next = fd < 0              ? w->say_at
               : w->moves->len > 0 ? qm__deadline_in(QM_S)
                                   : INT64_MAX;
    } while (cli_watch_wait(&fd, 1, next));
    return true;
}

bool
cli_jobs(const cli_options *o, GString *out, GError **error)
{
    g_autoptr(GArray) moves = cli_moves_new();
    g_autoptr(qm_peer) peer = NULL;
    watch w = {.o = o, .moves = moves};
    bool ok;

    if (!qm__peer_open(false, cli_deadline(o), &peer, error) ||
        !ask(peer, moves, qm__deadline_in(ANSWERS), error))
        return false;
    w.peer = peer;
    if (o->watch || o->until_done) {
        ok = follow(&w, error);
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

typedef struct {
    const char *name;
    uint64_t image_id;
} wanted;

/* Where the source stands; COUNT: unknown.  A source that has ended does not
 * answer any more, but a target takes over after the commit only. */
static qm_phase
source_phase(const cli_move *m)
{
    if (m == NULL)
        return QM_PHASE_COUNT;
    if (m->has_source)
        return m->source.phase;
    return m->target.phase == QM_PHASE_TAKEOVER ||
                   m->target.phase == QM_PHASE_DONE
               ? QM_PHASE_COMMITTED
               : QM_PHASE_COUNT;
}

/* It has been decided, one way or the other. */
static bool
is_decided(const GArray *moves, void *opaque)
{
    const wanted *w = opaque;
    qm_phase phase = source_phase(cli_moves_find(moves, w->name));

    return phase == QM_PHASE_COMMITTED || qm__phase_ended(phase);
}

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

static bool
say_how_it_ended(const cli_options *o, const cli_move *m, GString *out,
                 GError **error)
{
    const qm_job *job = m->has_source ? &m->source : &m->target;
    const char *name = o->args[0];

    switch (source_phase(m)) {
    case QM_PHASE_CANCELLED:
    case QM_PHASE_FAILED:
        say_cancelled(o, job, out);
        return true;
    case QM_PHASE_COMMITTED:
    case QM_PHASE_DONE:
        g_set_error(
            error, QM_ERROR, QM_ERROR_REFUSED,
            "too late: the state of %s is saved, and its move to %s completes",
            name, job->target_name);
        return false;
    default:
        g_set_error(error, QM_ERROR, QM_ERROR_TIMEOUT,
                    "%s does not answer: see quickmig status %s, and the log "
                    "on %s",
                    job->source_name, name, job->source_name);
        return false;
    }
}

bool
cli_cancel(const cli_options *o, GString *out, GError **error)
{
    g_autoptr(GArray) moves = cli_moves_new();
    g_autoptr(qm_peer) peer = NULL;
    wanted w = {.name = o->args[0]};
    qm_message cancel = {.kind = QM_MESSAGE_CANCEL};
    const cli_move *m;

    if (!qm__peer_open(false, cli_deadline(o), &peer, error))
        return false;
    for (unsigned i = 0; i < TRIES && cli_moves_find(moves, w.name) == NULL;
         i++)
        if (!ask(peer, moves, qm__deadline_in(ANSWERS), error))
            return false;
    m = cli_moves_find(moves, w.name);
    if (m == NULL || cli_move_ended(m)) {
        g_set_error(error, QM_ERROR, QM_ERROR_NOT_FOUND,
                    "no move of %s is going on", w.name);
        return false;
    }
    cancel.job = *cli_move_lead(m);
    g_snprintf(cancel.job.text, sizeof cancel.job.text, "quickmig cancel on %s",
               g_get_host_name());
    qm__peer_send(peer, &cancel);
    if (!cli_moves_hear(moves, peer, cli_deadline(o), is_decided, &w, error))
        return false;
    return say_how_it_ended(o, cli_moves_find(moves, w.name), out, error);
}

bool
cli_cancel_any(const cli_options *o, GString *out, GError **error)
{
    bool found;

    return send_cancel(o, &found, out, error) &&
           (found || cli_cancel(o, out, error));
}
