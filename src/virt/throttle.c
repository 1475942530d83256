/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The vCPU threads alternate between running for a slice and being stopped by
 * ptrace.  Each stop is made by a thread of its own, and ends when that thread
 * exits: the kernel then detaches it, exactly as after kill -9.
 *
 * A stop lasts in proportion to the CPU time used in the slice before.  So a
 * guest that QEMU has paused is hardly stopped, and its downtime does not grow.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <sys/ptrace.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/timeouts.h"
#include "throttle.h"

#define PERIOD    (10 * QM_MS)
#define SLICE_MIN 500 /* µs */
#define STOP_MIN  100 /* µs, until the kernel has accounted the slice */
#define STOP_MAX  (100 * QM_MS)

typedef struct {
    pid_t id;
    int schedstat;    /* cannot be read once the thread has exited */
    int64_t stopped;  /* its CPU time at the last stop, µs */
    int64_t measured; /* the same, at the last qm__throttle_usage() */
} vcpu;

struct qm_throttle {
    vcpu *vcpus;
    size_t count;
    int64_t measured_at;
    GThread *thread; /* NULL: no limit was set */
    int64_t resumed_at;
    GMutex mutex; /* for what follows */
    GCond changed;
    unsigned share;
    bool lifted;
};

/* µs; -1: the thread has exited. */
static int64_t
cpu_time(const vcpu *v)
{
    char text[32];
    ssize_t n = pread(v->schedstat, text, sizeof text - 1, 0);

    if (n <= 0)
        return -1;
    text[n] = '\0';
    return g_ascii_strtoll(text, NULL, 10) / 1000;
}

/* A late wake-up would stop the guest for too long.  It may be forbidden. */
static void
use_real_time(void)
{
    const struct sched_param lowest = {.sched_priority = 1};

    (void) sched_setscheduler(0, SCHED_FIFO | SCHED_RESET_ON_FORK, &lowest);
}

/* Returns the share afterwards; 0: the limit is lifted. */
static unsigned
sleep_for(qm_throttle *t, int64_t time)
{
    gint64 until = g_get_monotonic_time() + time;
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&t->mutex);

    while (!t->lifted && time > 0 &&
           g_cond_wait_until(&t->changed, &t->mutex, until))
        ;
    return t->lifted ? 0 : t->share;
}

/* Sets errno. */
static bool
stop_vcpu(const vcpu *v)
{
    return cpu_time(v) >= 0 && ptrace(PTRACE_SEIZE, v->id, NULL, NULL) == 0 &&
           ptrace(PTRACE_INTERRUPT, v->id, NULL, NULL) == 0;
}

/* A vCPU that cannot be stopped, such as one that the previous thread has not
 * yet released, runs for another slice. */
static void *
stop_once(void *data)
{
    qm_throttle *t = data;
    int64_t used = 0, period;
    unsigned share;

    use_real_time();
    for (size_t i = 0; i < t->count; i++)
        (void) stop_vcpu(&t->vcpus[i]);
    share = sleep_for(t, STOP_MIN);
    for (size_t i = 0; i < t->count; i++) {
        int64_t now = cpu_time(&t->vcpus[i]);

        used = MAX(used, now - t->vcpus[i].stopped);
        t->vcpus[i].stopped = now;
    }
    period = share > 0 ? used * QM_SHARE_ALL / share : 0;
    (void) sleep_for(
        t, MIN(t->resumed_at + period - g_get_monotonic_time(), STOP_MAX));
    t->resumed_at = g_get_monotonic_time();
    return NULL;
}

static void *
alternate(void *data)
{
    qm_throttle *t = data;
    unsigned share = sleep_for(t, 0);

    use_real_time();
    t->resumed_at = g_get_monotonic_time();
    for (size_t i = 0; i < t->count; i++)
        t->vcpus[i].stopped = cpu_time(&t->vcpus[i]);
    while ((share = sleep_for(
                t, MAX(PERIOD * share / QM_SHARE_ALL, SLICE_MIN))) > 0) {
        GThread *stop = g_thread_try_new("throttle", stop_once, t, NULL);

        if (stop != NULL)
            (void) g_thread_join(stop);
    }
    return NULL;
}

static void *
try_stop(void *data)
{
    return GINT_TO_POINTER(stop_vcpu(data) ? 0 : errno);
}

static bool
begin(qm_throttle *t, GError **error)
{
    GThread *trial = g_thread_try_new("throttle", try_stop, t->vcpus, error);
    int code;

    if (trial == NULL)
        return false;
    code = GPOINTER_TO_INT(g_thread_join(trial));
    if (code != 0)
        return qm__fail(error, QM_ERROR_AUTH,
                        "cannot trace QEMU's thread %d: %s; check "
                        "kernel.yama.ptrace_scope",
                        (int) t->vcpus[0].id, g_strerror(code));
    t->thread = g_thread_try_new("throttle", alternate, t, error);
    return t->thread != NULL;
}

bool
qm__throttle_set(qm_throttle *t, unsigned share, GError **error)
{
    g_mutex_lock(&t->mutex);
    t->share = CLAMP(share, 1, QM_SHARE_ALL);
    g_mutex_unlock(&t->mutex);
    return t->thread != NULL || begin(t, error);
}

void
qm__throttle_lift(qm_throttle *t)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&t->mutex);

    t->lifted = true;
    g_cond_broadcast(&t->changed);
}

unsigned
qm__throttle_usage(qm_throttle *t)
{
    int64_t now = g_get_monotonic_time(), elapsed = now - t->measured_at;
    int64_t used = 0;

    for (size_t i = 0; i < t->count; i++) {
        int64_t time = cpu_time(&t->vcpus[i]);

        used = MAX(used, time - t->vcpus[i].measured);
        t->vcpus[i].measured = time;
    }
    t->measured_at = now;
    return elapsed >= PERIOD
               ? (unsigned) MIN(used * QM_SHARE_ALL / elapsed, QM_SHARE_ALL)
               : 0;
}

/* The path proves that the thread is @pid's: its ID comes from QEMU. */
static bool
add_vcpu(qm_throttle *t, pid_t pid, pid_t id, GError **error)
{
    g_autofree char *path =
        g_strdup_printf("/proc/%d/task/%d/schedstat", (int) pid, (int) id);
    int fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return qm__fail(error, QM_ERROR_NOT_FOUND, "%s: %s", path,
                        g_strerror(errno));
    t->vcpus[t->count++] = (vcpu){.id = id, .schedstat = fd};
    return true;
}

bool
qm__throttle_new(pid_t pid, const pid_t *threads, size_t count,
                 qm_throttle **ret, GError **error)
{
    g_autoptr(qm_throttle) t = g_new0(qm_throttle, 1);

    g_assert(count > 0);
    g_mutex_init(&t->mutex);
    g_cond_init(&t->changed);
    t->vcpus = g_new0(vcpu, count);
    for (size_t i = 0; i < count; i++)
        if (!add_vcpu(t, pid, threads[i], error))
            return false;
    (void) qm__throttle_usage(t); /* begins the first interval */
    *ret = g_steal_pointer(&t);
    return true;
}

void
qm__throttle_free(qm_throttle *t)
{
    if (t == NULL)
        return;
    qm__throttle_lift(t);
    if (t->thread != NULL)
        (void) g_thread_join(t->thread);
    for (size_t i = 0; i < t->count; i++)
        (void) close(t->vcpus[i].schedstat);
    g_mutex_clear(&t->mutex);
    g_cond_clear(&t->changed);
    g_free(t->vcpus);
    g_free(t);
}
