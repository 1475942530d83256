/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A daemon that hangs must be an error within the action's time, never a
 * hang.  Where a client library offers no deadline, the call runs on a
 * detached thread.  Invariant: whatever that thread touches is counted, so
 * that its caller may leave, and the process exit, at any time.
 */
#include "config.h"
#include <signal.h>
#include <pthread.h>
#include "bounded.h"
#include "patience.h"
#include "timeouts.h"

typedef struct {
    qm_bounded_fn fn;
    void *box;
    GDestroyNotify clear;
    GMutex mutex; /* for what follows */
    GCond ended;
    bool done, ok;
    GError *error;
} call;

static void
call_clear(void *data)
{
    call *c = data;

    g_clear_error(&c->error);
    g_mutex_clear(&c->mutex);
    g_cond_clear(&c->ended);
}

static void *
run(void *data)
{
    call *c = data;
    GError *error = NULL;
    bool ok = c->fn(c->box, &error);

    /* First, or the box could be cleared here while the caller exits. */
    g_atomic_rc_box_release_full(c->box, c->clear);
    g_mutex_lock(&c->mutex);
    c->done = true;
    c->ok = ok;
    c->error = error;
    g_cond_signal(&c->ended);
    g_mutex_unlock(&c->mutex);
    g_atomic_rc_box_release_full(c, call_clear);
    return NULL;
}

GThread *
qm__thread_new(const char *name, GThreadFunc fn, void *data, GError **error)
{
    sigset_t all, old;
    GThread *thread;

    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &old);
    thread = g_thread_try_new(name, fn, data, error);
    pthread_sigmask(SIG_SETMASK, &old, NULL);
    return thread;
}

static bool
start(call *c)
{
    GThread *thread =
        qm__thread_new("qm-bounded", run, g_atomic_rc_box_acquire(c), NULL);

    if (thread == NULL) {
        g_atomic_rc_box_release_full(c->box, c->clear);
        g_atomic_rc_box_release_full(c, call_clear);
        return false;
    }
    g_thread_unref(thread); /* detached */
    return true;
}

/* With the mutex held.  The clock of @deadline may be a test's. */
static void
await(call *c, int64_t deadline)
{
    int64_t now = g_get_monotonic_time();
    int64_t limit = now + MIN(qm__remaining(deadline), G_MAXINT64 - now);

    while (!c->done && g_cond_wait_until(&c->ended, &c->mutex, limit))
        ;
}

static void
await_storage(call *c, int64_t deadline)
{
    int64_t since = qm__now(), slice;

    do {
        slice = qm__patience_slice(deadline);
        await(c, slice);
    } while (!c->done && slice < deadline &&
             !qm__patience_ends(qm__now() - since));
}

static bool
bounded(const char *what, qm_bounded_fn fn, void *box, GDestroyNotify clear,
        void (*wait)(call *, int64_t), int64_t deadline, GError **error)
{
    int64_t began = g_get_monotonic_time();
    call *c = g_atomic_rc_box_new0(call);
    bool ok = false;

    c->fn = fn;
    c->box = g_atomic_rc_box_acquire(box);
    c->clear = clear;
    g_mutex_init(&c->mutex);
    g_cond_init(&c->ended);
    if (!start(c)) {
        g_set_error(error, QM_ERROR, QM_ERROR_IO, "%s: cannot start a thread",
                    what);
        goto out;
    }
    g_mutex_lock(&c->mutex);
    wait(c, deadline);
    ok = c->done && c->ok;
    if (!c->done)
        g_set_error(error, QM_ERROR, QM_ERROR_TIMEOUT,
                    "%s: no answer within %.1f s: the daemon hangs", what,
                    (double) (g_get_monotonic_time() - began) / QM_S);
    else if (!ok)
        g_propagate_error(error, g_steal_pointer(&c->error));
    g_mutex_unlock(&c->mutex);
out:
    g_atomic_rc_box_release_full(c, call_clear);
    return ok;
}

bool
qm__bounded(const char *what, qm_bounded_fn fn, void *box, GDestroyNotify clear,
            int64_t deadline, GError **error)
{
    return bounded(what, fn, box, clear, await, deadline, error);
}

bool
qm__bounded_storage(const char *what, qm_bounded_fn fn, void *box,
                    GDestroyNotify clear, int64_t deadline, GError **error)
{
    return bounded(what, fn, box, clear, await_storage, deadline, error);
}
