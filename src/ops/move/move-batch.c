/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A child forked from a process with threads may inherit held locks, and
 * reading vaults starts threads.  So a launcher is forked first, and it forks
 * the moves. If the caller dies, the launcher exits and running moves complete.
 */
#include "config.h"
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>
#include "engine/migrate/queue.h"
#include "move-batch.h"

#define POLL_MS  100
#define CANCEL   (-1) /* as an index: all running moves */
#define TEXT_MAX 4096

/* To the launcher. */
typedef struct {
    int index;
    char resource[TEXT_MAX], target[TEXT_MAX]; /* "": no target */
} order;

/* From the launcher. */
typedef struct {
    int index;
    int fork_errno;
    bool moved;
} outcome;

/* --- the launcher -------------------------------------------------------- */

typedef struct {
    const qm_op_context *ctx;
    const qm_batch_options *options;
    bool draining;
    int socket;
    sigset_t mask;        /* the caller's */
    GHashTable *children; /* pid -> index */
} launcher;

static void
reply(const launcher *l, int index, int fork_errno, bool moved)
{
    outcome o;

    memset(&o, 0, sizeof o); /* the padding is sent, too */
    o.index = index;
    o.fork_errno = fork_errno;
    o.moved = moved;
    (void) send(l->socket, &o, sizeof o,
                MSG_NOSIGNAL); /* fails if the caller died */
}

static void
launch(const launcher *l, const order *o)
{
    const qm_move_request request = {.vm = o->resource,
                                     .node = o->target[0] != '\0' ? o->target
                                                                  : NULL,
                                     .force = l->options->force,
                                     .only_migrate = l->options->only_migrate,
                                     .draining = l->draining};
    pid_t pid = fork();

    if (pid == 0) {
        (void) close(l->socket);
        (void) sigprocmask(SIG_SETMASK, &l->mask, NULL);
        _exit(l->options->move(l->ctx, &request) ? EXIT_SUCCESS : EXIT_FAILURE);
    }
    if (pid < 0)
        reply(l, o->index, errno, false);
    else
        g_hash_table_insert(l->children, GINT_TO_POINTER(pid),
                            GINT_TO_POINTER(o->index));
}

/* A move that also got the terminal's Ctrl-C does not count this as a second
 * one. */
static void
cancel_child(gpointer pid, gpointer index, gpointer unused)
{
    (void) kill(GPOINTER_TO_INT(pid), SIGTERM); /* it may have just ended */
}

static void
reap(const launcher *l)
{
    gpointer index;
    int status;
    pid_t pid;

    while ((pid = waitpid(-1, &status, WNOHANG)) > 0)
        if (g_hash_table_steal_extended(l->children, GINT_TO_POINTER(pid), NULL,
                                        &index))
            reply(l, GPOINTER_TO_INT(index), 0,
                  WIFEXITED(status) && WEXITSTATUS(status) == 0);
}

G_GNUC_NORETURN static void
serve(launcher *l)
{
    l->children = g_hash_table_new(NULL, NULL);
    for (;;) {
        struct pollfd p = {.fd = l->socket, .events = POLLIN};
        order o;

        reap(l);
        if (poll(&p, 1, POLL_MS) <= 0)
            continue;
        if (recv(l->socket, &o, sizeof o, 0) != (ssize_t) sizeof o)
            _exit(EXIT_SUCCESS);
        if (o.index == CANCEL)
            g_hash_table_foreach(l->children, cancel_child, NULL);
        else
            launch(l, &o);
    }
}

/* The launcher blocks the signals that cancel, so that it can still report how
 * the moves ended.  False: see errno. */
static bool
fork_launcher(qm_batch *batch, launcher *l)
{
    sigset_t cancelling;
    int fds[2], fork_errno;
    pid_t pid;

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds) < 0)
        return false;
    (void) sigemptyset(&cancelling);
    (void) sigaddset(&cancelling, SIGINT);
    (void) sigaddset(&cancelling, SIGTERM);
    (void) sigaddset(&cancelling, SIGHUP);
    (void) sigprocmask(SIG_BLOCK, &cancelling, &l->mask);
    pid = fork();
    fork_errno = errno;
    if (pid == 0) {
        (void) close(fds[0]);
        l->socket = fds[1];
        serve(l);
    }
    (void) sigprocmask(SIG_SETMASK, &l->mask, NULL);
    (void) close(fds[1]);
    if (pid < 0) {
        (void) close(fds[0]);
        errno = fork_errno;
        return false;
    }
    batch->launcher = pid;
    batch->socket = fds[0];
    return true;
}

/* --- the caller ---------------------------------------------------------- */

static void
clear_move(gpointer p)
{
    qm_batch_move *m = p;

    g_free(m->resource);
    g_free(m->target);
}

bool
qm__batch_init(qm_batch *batch, const qm_op_context *ctx,
               const qm_batch_options *options, bool draining, GError **error)
{
    launcher l = {.ctx = ctx, .options = options, .draining = draining};

    batch->ctx = ctx;
    /* As many as a node copies at a time: while Pacemaker migrates one VM, the
     * others are pre-copied. */
    batch->parallel = options->parallel > 0 ? options->parallel : QM_TURNS;
    batch->moves = g_array_new(FALSE, TRUE, sizeof(qm_batch_move));
    g_array_set_clear_func(batch->moves, clear_move);
    if (fork_launcher(batch, &l))
        return true;
    return qm__fail(error, QM_ERROR_IO,
                    "cannot start a process for the migrations: %s",
                    g_strerror(errno));
}

void
qm__batch_clear(qm_batch *batch)
{
    g_clear_pointer(&batch->moves, g_array_unref);
    if (batch->launcher == 0)
        return;
    /* A later batch's launcher has a copy of the descriptor. */
    (void) shutdown(batch->socket, SHUT_RDWR);
    (void) close(batch->socket);
    (void) waitpid(batch->launcher, NULL, 0); /* it exits at once */
    batch->launcher = 0;
}

void
qm__batch_add(qm_batch *batch, const char *resource, const char *target)
{
    qm_batch_move m = {.resource = g_strdup(resource),
                       .target = g_strdup(target)};

    g_array_append_val(batch->moves, m);
}

static qm_batch_move *
move_at(const qm_batch *batch, guint i)
{
    return &g_array_index(batch->moves, qm_batch_move, i);
}

static void
end_move(qm_batch *batch, qm_batch_move *m, int error_number, bool moved)
{
    if (error_number != 0)
        qm__op_warn(batch->ctx, "%s: %s", m->resource,
                    g_strerror(error_number));
    m->running = false;
    m->moved = moved;
    batch->running--;
    batch->failed += !moved;
}

static void
begin_move(qm_batch *batch, guint i)
{
    qm_batch_move *m = move_at(batch, i);
    order o = {.index = (int) i};

    m->running = true;
    batch->running++;
    if (g_strlcpy(o.resource, m->resource, TEXT_MAX) >= TEXT_MAX ||
        g_strlcpy(o.target, m->target != NULL ? m->target : "", TEXT_MAX) >=
            TEXT_MAX)
        end_move(batch, m, ENAMETOOLONG, false);
    else if (send(batch->socket, &o, sizeof o, MSG_NOSIGNAL) < 0)
        end_move(batch, m, errno, false);
}

static void
begin_more(qm_batch *batch)
{
    for (guint i = 0; i < batch->moves->len && batch->running < batch->parallel;
         i++) {
        qm_batch_move *m = move_at(batch, i);

        if (m->begun || qm__op_cancelled(batch->ctx))
            continue;
        m->begun = true;
        if (batch->choose != NULL)
            m->target = batch->choose(batch, m);
        if (qm__op_cancelled(batch->ctx))
            return; /* choosing takes a while */
        begin_move(batch, i);
    }
}

static void
receive_outcome(qm_batch *batch)
{
    outcome o;

    if (recv(batch->socket, &o, sizeof o, 0) == (ssize_t) sizeof o) {
        end_move(batch, move_at(batch, (guint) o.index), o.fork_errno, o.moved);
        return;
    }
    /* The launcher was killed: the outcomes are unknown. */
    for (guint i = 0; i < batch->moves->len; i++)
        if (move_at(batch, i)->running)
            end_move(batch, move_at(batch, i), ECHILD, false);
}

bool
qm__batch_run(qm_batch *batch)
{
    const order cancel = {.index = CANCEL};
    bool passed_on = false;

    qm__op_begin_changes(batch->ctx);
    begin_more(batch);
    while (batch->running > 0) {
        struct pollfd p = {.fd = batch->socket, .events = POLLIN};

        if (!passed_on && qm__op_cancelled(batch->ctx))
            passed_on =
                send(batch->socket, &cancel, sizeof cancel, MSG_NOSIGNAL) > 0;
        if (poll(&p, 1, POLL_MS) <= 0)
            continue;
        receive_outcome(batch);
        begin_more(batch);
    }
    return !qm__op_cancelled(batch->ctx);
}

unsigned
qm__batch_moved(const qm_batch *batch)
{
    unsigned moved = 0;

    for (guint i = 0; i < batch->moves->len; i++)
        moved += move_at(batch, i)->moved;
    return moved;
}
