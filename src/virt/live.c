/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <inttypes.h>
#include "live.h"
#include "base/timeouts.h"
#include "throttle-plan.h"
#include "vm-load.h"

#define LOOK_MIN     (25 * QM_MS)
#define LOOK_MAX     (500 * QM_MS) /* each look is two calls */
#define LOOKS_LEFT   3             /* in what remains of a pass */
#define CALL_LIMIT   (2 * QM_S)
#define SLOW_LOOK    (100 * QM_MS) /* when QEMU is about to pause the guest */
#define SAMPLE_AFTER (500 * QM_MS) /* a shorter first pass needs no sample */
#define SAMPLE_GROWS 4

/* QEMU's samples of the dirty rate, during the first pass. */
typedef struct {
    unsigned seconds; /* of the current one; 0: none yet */
    int64_t due;      /* INT64_MAX: no more */
    uint64_t first;   /* the result of the first one, bytes/s */
} sampling;

struct qm_live {
    qm_vm *vm;
    GThread *thread;
    qm_converge converge;    /* the thread's */
    sampling sampling;       /* the same */
    uint64_t applied;        /* the same: the max_speed that QEMU has */
    qm_converge_sample last; /* the same */
    int64_t interval;        /* the same: until the next look */
    GMutex mutex;            /* for what follows */
    qm_throttle *throttle;   /* NULL: not needed yet.  The thread sets it */
    GCond changed;
    bool end;
    bool held;     /* it only looks */
    bool yields;   /* its speed says nothing about the link */
    bool asked;    /* for a suspend */
    uint64_t slow; /* asked for: this speed, bytes/s; 0: not */
    uint64_t max_speed;
    uint64_t room;
    int64_t quiet_until; /* QEMU is not queried before */
    qm_live_view view;
};

static void
tell(qm_live *live, const char *what, const char *why)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&live->mutex);

    g_snprintf(live->view.texts[live->view.changes++ % QM_LIVE_TEXTS],
               sizeof live->view.texts[0], "%s: %s", what, why);
}

static void
allow(qm_live *live, const char *why)
{
    unsigned ms = live->converge.downtime_ms * live->converge.stretch;
    g_autofree char *what = g_strdup_printf("a pause of %u ms is allowed", ms);
    g_autoptr(GError) error = NULL;

    (void) qm__vm_set_downtime(live->vm, ms, qm__deadline_in(CALL_LIMIT),
                               &error);
    tell(live, what, error == NULL ? why : error->message);
}

static void
limit_speed(qm_live *live, const char *why)
{
    const qm_converge *c = &live->converge;
    uint64_t speed = qm__speed_min(c->speed, c->limits.max_speed);
    g_autofree char *what =
        speed == 0
            ? g_strdup("at full speed again")
            : g_strdup_printf("%s at %" PRIu64 " MiB/s",
                              c->speed != 0 ? "the last part" : "copying",
                              speed >> 20);
    g_autoptr(GError) error = NULL;

    if (qm__vm_set_speed(live->vm, speed, qm__deadline_in(CALL_LIMIT), &error))
        live->applied = c->limits.max_speed;
    tell(live, what, error == NULL ? why : error->message);
}

static void
hurry(qm_live *live, const char *why)
{
    allow(live, why);
    limit_speed(live, why);
    g_mutex_lock(&live->mutex);
    live->view.slow = live->converge.never_slow;
    g_mutex_unlock(&live->mutex);
}

/* --- throttling ---------------------------------------------------------- */

static void
cannot_throttle(qm_live *live, const GError *why)
{
    live->converge.limits.max_throttle = 0;
    live->converge.share = 0;
    tell(live, "cannot throttle the guest", why->message);
}

/* From now on the vCPUs' usage is measured. */
static bool
need_throttle(qm_live *live)
{
    g_autoptr(GError) why = NULL;
    qm_throttle *t;

    if (live->throttle != NULL || live->converge.limits.max_throttle == 0)
        return live->throttle != NULL;
    if (!qm__vm_throttle(live->vm, qm__deadline_in(CALL_LIMIT), &t, &why)) {
        cannot_throttle(live, why);
        return false;
    }
    g_mutex_lock(&live->mutex);
    live->throttle = t;
    if (live->end)
        qm__throttle_lift(t);
    g_mutex_unlock(&live->mutex);
    return true;
}

static void
throttle(qm_live *live, const char *why)
{
    unsigned share = live->converge.share;
    unsigned percent = qm__throttle_percent(share);
    g_autofree char *what =
        g_strdup_printf("the guest is throttled by %u %%", percent);
    g_autoptr(GError) error = NULL;

    if (!need_throttle(live))
        return;
    if (!qm__throttle_set(live->throttle, share, &error)) {
        cannot_throttle(live, error);
        return;
    }
    tell(live, what, why);
    g_mutex_lock(&live->mutex);
    live->view.throttle = percent;
    g_mutex_unlock(&live->mutex);
}

static unsigned
usage(qm_live *live)
{
    return live->throttle != NULL ? qm__throttle_usage(live->throttle) : 0;
}

/* QEMU counts dirty pages only at the end of a pass.  Longer and longer samples
 * show before that whether the working set keeps growing. */
static void
sample(qm_live *live, qm_converge_sample *s)
{
    sampling *p = &live->sampling;
    int64_t deadline = qm__deadline_in(CALL_LIMIT);
    g_autoptr(GError) error = NULL;
    const char *why;
    uint64_t rate;

    if (s->iteration > 1 || s->elapsed < SAMPLE_AFTER || s->now < p->due ||
        live->converge.bandwidth == 0 || live->converge.limits.once ||
        !need_throttle(live))
        return;
    if (p->seconds > 0) {
        if (!qm__vm_sample_result(live->vm, deadline, &rate, &error)) {
            if (!g_error_matches(error, QM_ERROR, QM_ERROR_BUSY))
                p->due = INT64_MAX;
            return;
        }
        p->first = p->seconds == 1 ? rate : p->first;
        s->usage = usage(live);
        if (qm__converge_sampled(&live->converge, s, rate, p->seconds, &why) ==
            QM_CONVERGE_THROTTLE)
            throttle(live, why);
    }
    p->seconds = CLAMP(SAMPLE_GROWS * p->seconds, 1, QM_SAMPLE_MAX);
    p->due = live->converge.share == 0 &&
                     qm__vm_sample_begin(live->vm, p->seconds, deadline, NULL)
                 ? qm__deadline_in(p->seconds * QM_S)
                 : INT64_MAX;
}

/* --- steering ------------------------------------------------------------ */

/* The copy goes on, and ends, since nothing is written any more. */
static void
suspend(qm_live *live, const char *why)
{
    g_autoptr(GError) error = NULL;
    int64_t before;

    live->converge.unlimited = true;
    if (live->converge.speed != 0 || live->applied != 0) {
        live->converge.speed = live->converge.limits.max_speed = 0;
        limit_speed(live, why);
    }
    if (live->throttle != NULL)
        qm__throttle_lift(live->throttle);
    before = qm__now(); /* the call may return much later than it acts */
    if (!qm__vm_suspend(live->vm, qm__deadline_in(CALL_LIMIT), &error)) {
        tell(live, "cannot suspend the guest", error->message);
        return;
    }
    tell(live, "the guest is suspended", why);
    g_mutex_lock(&live->mutex);
    live->view.suspended_at = before;
    g_mutex_unlock(&live->mutex);
}

static void
give_up(qm_live *live, const char *why)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&live->mutex);

    live->view.given_up = why;
}

static void
steer(qm_live *live, qm_converge_sample *s)
{
    const char *why;

    if (s->iteration > 1 && s->iteration != live->converge.pass)
        s->usage = usage(live);
    switch (qm__converge(&live->converge, s, &why)) {
    case QM_CONVERGE_ALLOW:
        allow(live, why);
        break;
    case QM_CONVERGE_HURRY:
        hurry(live, why);
        break;
    case QM_CONVERGE_THROTTLE:
        throttle(live, why);
        break;
    case QM_CONVERGE_SUSPEND:
        (live->converge.limits.never_suspend ? give_up : suspend)(live, why);
        break;
    case QM_CONVERGE_WAIT:
        break;
    }
}

/* Empty memory is passed faster than it could be sent. */
static void
plan_next_look(qm_live *live, const qm_converge_sample *s)
{
    const qm_converge_sample *last = &live->last;
    double left = (double) qm__converge_pause(s) * QM_MS;

    if (s->remaining < last->remaining)
        left = MIN(left, (double) (s->now - last->now) * (double) s->remaining /
                             (double) (last->remaining - s->remaining));
    live->interval = (int64_t) CLAMP(left / LOOKS_LEFT, LOOK_MIN, LOOK_MAX);
    live->last = *s;
}

static void
look(qm_live *live)
{
    g_autoptr(GError) ignored = NULL; /* the stream tells what is wrong */
    qm_vm_progress p;
    qm_converge_sample s = {0};
    bool over, held, yields;

    if (!qm__vm_progress(live->vm, qm__deadline_in(CALL_LIMIT), &p, &ignored) ||
        !p.active)
        return;
    s.now = qm__now();
    s.total = p.total;
    s.remaining = p.remaining;
    s.rate = p.rate;
    s.dirty_rate = p.dirty_rate;
    s.iteration = p.iteration;
    s.elapsed = p.elapsed;
    s.sent = p.processed;
    s.sampled_rate = live->sampling.first;
    if (p.dirty_rate == 0)
        p.dirty_rate = s.sampled_rate;
    g_mutex_lock(&live->mutex);
    live->view.progress = p;
    /* Never too early: an answer takes its time. */
    if (live->view.began == 0 || s.now - p.elapsed < live->view.began)
        live->view.began = s.now - p.elapsed;
    live->view.expected_pause_ms = qm__converge_pause(&s);
    s.room = live->room;
    over = live->view.suspended_at != 0 || live->view.given_up != NULL ||
           live->end;
    held = live->held;
    yields = live->yields;
    live->converge.limits.max_speed =
        live->converge.unlimited ? 0 : live->max_speed;
    g_mutex_unlock(&live->mutex);
    if (p.total != 0 && live->applied != live->converge.limits.max_speed)
        limit_speed(live, "the bandwidth limit has changed");
    /* Before the first pages are out nothing can be said. */
    if (over || p.total == 0)
        return;
    plan_next_look(live, &s);
    if (yields) {
        live->converge.window_began = 0;
    } else {
        qm__converge_measure(&live->converge, &s);
        sample(live, &s);
    }
    if (!held)
        steer(live, &s);
}

static int64_t
interval_of(const qm_live *live)
{
    if (live->yields)
        return LOOK_MAX;
    return MAX(live->interval,
               live->converge.speed != 0 ? SLOW_LOOK : LOOK_MIN);
}

/* Waits for the look after the one at @from, for the end, or until something is
 * asked for.  Under the mutex. */
static void
nap(qm_live *live, gint64 from)
{
    bool asked = live->asked;

    while (!live->end && live->asked == asked && live->slow == 0 &&
           g_cond_wait_until(&live->changed, &live->mutex,
                             from + interval_of(live)))
        ;
}

/* Once, where it was asked for. */
static bool
suspend_if_asked(qm_live *live)
{
    bool now;

    g_mutex_lock(&live->mutex);
    now = live->asked && !live->end && live->view.suspended_at == 0;
    g_mutex_unlock(&live->mutex);
    if (now)
        suspend(live, "the vault is full");
    return now;
}

static bool
slow_down_if_asked(qm_live *live)
{
    uint64_t speed;

    g_mutex_lock(&live->mutex);
    speed = live->slow;
    live->slow = 0;
    g_mutex_unlock(&live->mutex);
    if (speed == 0 || live->converge.speed != 0)
        return false;
    live->converge.speed = speed;
    limit_speed(live, "so that nothing is in flight when the guest is paused");
    return true;
}

static void *
live_thread(void *data)
{
    qm_live *live = data;

    g_mutex_lock(&live->mutex);
    while (!live->end) {
        gint64 from = g_get_monotonic_time();
        bool quiet = !qm__passed(live->quiet_until);

        g_mutex_unlock(&live->mutex);
        if (!suspend_if_asked(live) && !slow_down_if_asked(live) && !quiet)
            look(live);
        g_mutex_lock(&live->mutex);
        nap(live, from);
    }
    g_mutex_unlock(&live->mutex);
    return NULL;
}

bool
qm__live_start(const char *uri, const uint8_t *uuid,
               const qm_converge_limits *limits, bool held, int64_t deadline,
               qm_live **ret, GError **error)
{
    qm_live *live;
    qm_vm *vm;

    if (!qm__vm_open(uri, uuid, deadline, &vm, error))
        return false;
    live = g_new0(qm_live, 1);
    live->vm = vm;
    live->converge.limits = *limits;
    live->applied = live->max_speed = limits->max_speed;
    live->held = held;
    live->room = UINT64_MAX;
    g_mutex_init(&live->mutex);
    g_cond_init(&live->changed);
    live->thread = g_thread_try_new("live", live_thread, live, error);
    if (live->thread == NULL) {
        qm__live_free(live);
        return false;
    }
    *ret = live;
    return true;
}

void
qm__live_free(qm_live *live)
{
    if (live == NULL)
        return;
    if (live->thread != NULL) {
        qm__live_ended(live);
        (void) g_thread_join(live->thread);
    }
    qm__throttle_free(live->throttle);
    qm__vm_close(live->vm);
    g_mutex_clear(&live->mutex);
    g_cond_clear(&live->changed);
    g_free(live);
}

void
qm__live_set_room(qm_live *live, uint64_t bytes)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&live->mutex);

    live->room = bytes;
}

void
qm__live_hold(qm_live *live, bool held)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&live->mutex);

    live->held = held;
}

void
qm__live_yield(qm_live *live, bool yields)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&live->mutex);

    if (live->yields && !yields)
        g_cond_signal(&live->changed);
    live->yields = yields;
}

void
qm__live_suspend(qm_live *live)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&live->mutex);

    live->asked = true;
    g_cond_signal(&live->changed);
}

void
qm__live_slow_down(qm_live *live, uint64_t speed)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&live->mutex);

    live->slow = speed;
    live->view.slow = true;
    g_cond_signal(&live->changed);
}

void
qm__live_limit(qm_live *live, uint64_t max_speed)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&live->mutex);

    live->max_speed = max_speed;
}

void
qm__live_quiet(qm_live *live, int64_t until)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&live->mutex);

    live->quiet_until = until;
}

void
qm__live_ended(qm_live *live)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&live->mutex);

    live->end = true;
    if (live->throttle != NULL)
        qm__throttle_lift(live->throttle);
    g_cond_signal(&live->changed);
}

void
qm__live_look(qm_live *live, qm_live_view *ret_view)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&live->mutex);

    *ret_view = live->view;
}
