/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Workers under way on this node.
 */
#include "config.h"
#include <signal.h>
#include <string.h>
#include <glib.h>
#include "base/crash.h"
#include "base/each.h"
#include "base/log.h"
#include "engine/local.h"
#include "node.h"

#define WORKERS_MAX  16
#define ERRAND_EVERY (100 * QM_MS) /* at most */

typedef struct {
    qm_moves *moves; /* NULL: the daemon has let go of it */
    qm_role role;
    pid_t pid;
    qm_job job; /* image_id 0: a pre-copy */
} child;

struct qm_moves {
    uint32_t self;
    GPtrArray *children; /* child * */
    int64_t next_errand; /* not before */
};

static unsigned workers;

bool
qm__moves_are_running(void)
{
    return workers > 0;
}

qm_moves *
qm__moves_new(uint32_t self)
{
    qm_moves *moves = g_new0(qm_moves, 1);

    moves->self = self;
    moves->children = g_ptr_array_new();
    return moves;
}

void
qm__moves_free(qm_moves *moves)
{
    if (moves == NULL)
        return;
    QM_EACH_IN (child, c, moves->children)
        c->moves = NULL;
    g_ptr_array_unref(moves->children);
    g_free(moves);
}

/* A worker that was killed has not said that its VM does not move any more.
 * This node knows which resource that is: it runs the VM. */
static void
show_no_move(const uint8_t *uuid)
{
    g_auto(qm_local) local = {0};

    if (qm__local_find_vm(uuid, &local))
        qm__node_show_moving(local.resource, NULL);
}

static void
child_ended(int code, void *data)
{
    child *c = data;

    if (c->moves != NULL)
        g_ptr_array_remove_fast(c->moves->children, c);
    if (c->job.image_id == 0 && code < 0)
        show_no_move(c->job.uuid);
    g_free(c);
    workers--;
}

static child *
find(qm_moves *moves, const uint8_t *uuid)
{
    QM_EACH_IN (child, c, moves->children)
        if (memcmp(c->job.uuid, uuid, QM_UUID_LEN) == 0)
            return c;
    return NULL;
}

/* @c NULL: an errand.  Returns 0 on failure. */
static pid_t
spawn(qm_role role, const qm_message *m, child *c)
{
    g_autofree char *text = qm__message_to_json(m);
    const qm_role_order order = {
        .input = text, .ended = c != NULL ? child_ended : NULL, .opaque = c};
    pid_t pid;

    QM_CRASH_POINT("offer-heard");
    pid = qm__role_spawn(role, &order);
    QM_CRASH_POINT("worker-spawned");
    return pid;
}

static void
start(qm_moves *moves, const qm_message *m, bool send)
{
    child *c;

    if (moves->children->len >= WORKERS_MAX) {
        qm__warning("%s: %d migrations are in progress: quickmigd does not "
                    "assist this one",
                    m->job.name, WORKERS_MAX);
        return;
    }
    c = g_new0(child, 1);
    c->role = send ? QM_ROLE_SEND : QM_ROLE_RECEIVE;
    c->pid = spawn(c->role, m, c);
    if (c->pid == 0) {
        g_free(c);
        return;
    }
    c->moves = moves;
    c->job = m->job;
    c->job.image_id = send ? 0 : m->job.image_id;
    g_ptr_array_add(moves->children, c);
    workers++;
    if (send)
        qm__info("%s: worker %d starts a live migration to %s", m->job.name,
                 (int) c->pid, m->job.target_name);
    else
        qm__info("%s: worker %d restores saved state %" G_GUINT64_FORMAT,
                 m->job.name, (int) c->pid, m->job.image_id);
}

/* A short job on the source, which is no migration of its own. */
static void
run_errand(qm_moves *moves, const qm_message *m)
{
    if (!qm__passed(moves->next_errand))
        return;
    moves->next_errand = qm__deadline_in(ERRAND_EVERY);
    (void) spawn(QM_ROLE_SEND, m, NULL);
}

void
qm__moves_handle(qm_moves *moves, const qm_message *m)
{
    bool offer = m->kind == QM_MESSAGE_OFFER && m->job.target == moves->self;
    bool precopy =
        m->kind == QM_MESSAGE_PRECOPY && m->job.source == moves->self;
    child *old;

    if ((m->kind == QM_MESSAGE_MEASURE || m->kind == QM_MESSAGE_FINISH) &&
        m->job.source == moves->self)
        run_errand(moves, m);
    if (!offer && !precopy)
        return;
    old = find(moves, m->job.uuid);
    if (old != NULL && (precopy || qm__job_compare(&m->job, &old->job) <= 0)) {
        qm__info("%s: worker %d does that already", m->job.name,
                 (int) old->pid);
        return;
    }
    if (old != NULL) {
        qm__role_signal(old->role, old->pid, SIGKILL);
        g_ptr_array_remove_fast(moves->children, old);
        old->moves = NULL;
    }
    start(moves, m, precopy);
}
