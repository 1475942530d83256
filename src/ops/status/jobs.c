/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Both sides of a migration report by themselves, so nothing is polled while
 * none is in progress.
 */
#include "config.h"
#include <unistd.h>
#include "base/fd.h"
#include "base/timeouts.h"
#include "jobs.h"
#include "base/each.h"
#include "watch.h"

#define REFRESH (500 * QM_MS) /* between two updates */
/* A migration without reports is queried, then dropped. */
#define SILENT (3 * QM_S)
#define GONE   (10 * QM_S)

typedef struct {
    const qm_op_context *ctx;
    const qm_jobs_request *request;
    qm_peer *peer;
    GArray *moves;
    int64_t update_at, query_at;
    int operations; /* qm__ops_watch() */
} watch;

static bool
is_wanted(const watch *w, const char *name)
{
    const char *const *names = (const char *const *) w->request->names;

    return names[0] == NULL || (name != NULL && g_strv_contains(names, name));
}

static void
publish(watch *w)
{
    g_autoptr(GArray) migrations = qm__migrations_new();
    g_autoptr(GArray) operations = qm__ops_of_cluster();

    for (guint i = operations->len; i-- > 0;)
        if (!is_wanted(w, g_array_index(operations, qm_running_op, i).subject))
            g_array_remove_index(operations, i);
    QM_EACH_ITEM (qm_migration, m, w->moves) {
        const qm_job *job = qm__migration_lead(m);

        if (!m->over &&
            (is_wanted(w, job->name) || is_wanted(w, job->resource)))
            g_array_append_val(migrations, *m);
        m->over = m->over || qm__migration_ended(m);
    }
    if (w->request->update(w->request->opaque,
                           &(qm_jobs){migrations, operations}))
        w->update_at = qm__deadline_in(REFRESH);
}

/* Returns how many are in progress.  @ret_silent: one has stopped reporting. */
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
        if (qm__passed(w->update_at)) {
            (void) qm__inotify_drain(w->operations); /* listed anyway */
            publish(w);
        }
        if (count(w, &silent) == 0 && w->request->mode == QM_JOBS_UNTIL_DONE)
            return true;
        if (silent && qm__passed(w->query_at)) {
            qm__peer_send(w->peer, &query);
            w->query_at = qm__deadline_in(QM_S);
        }
        due = qm__passed(w->update_at); /* until then, news waits */
        fds[0] = due ? qm__peer_fd(w->peer) : -1;
        fds[1] = due ? w->operations : -1;
        next = fds[0] < 0          ? w->update_at
               : w->moves->len > 0 ? qm__deadline_in(QM_S)
                                   : INT64_MAX;
    } while (qm__watch_wait(w->ctx, w->request->hangup_fd, fds,
                            G_N_ELEMENTS(fds), next));
    return true;
}

bool
qm__op_jobs(const qm_op_context *ctx, const qm_jobs_request *request,
            GError **error)
{
    g_autoptr(GArray) moves = qm__migrations_new();
    g_autoptr(qm_peer) peer = NULL;
    watch w = {.ctx = ctx, .request = request, .moves = moves};
    bool ok;

    if (!qm__peer_open(false, qm__op_deadline(ctx), &peer, error) ||
        !qm__migrations_query(moves, peer, error))
        return false;
    w.peer = peer;
    if (request->mode == QM_JOBS_ONCE) {
        publish(&w);
        return true;
    }
    w.operations = qm__ops_watch();
    ok = follow(&w, error);
    if (w.operations >= 0)
        (void) close(w.operations); /* it was only read */
    return ok;
}
