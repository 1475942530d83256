/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The invariant: a buffer has one user at a time.  A request is ended by the
 * thread that has it, when its session cannot write into the buffer any more;
 * only then does the owner hear of it.  Threads are detached, and what they
 * touch is counted: a target that does not answer a login keeps nobody waiting.
 */
#include "config.h"
#include <poll.h>
#include <unistd.h>
#include "base/bounded.h"
#include "base/fd.h"
#include "base/secret.h"
#include "base/timeouts.h"
#include "lun-lanes.h"

#define CONNECT_LIMIT (2 * QM_S)
#define LOGIN_LIMIT   (5 * QM_S)
#define SILENCE       (4 * QM_S) /* without an answer: it is lost */
#define LOOK_MS       500        /* how often that is looked for */

typedef struct {
    qm_lanes *all;
    int wake; /* readable: there is something to do */
    /* under the lock */
    bool open;     /* it takes requests */
    uint64_t busy; /* bytes of those that it has */
    GQueue given;  /* request, not begun */
} lane;

typedef struct {
    lane *lane;
    uint64_t offset; /* bytes */
    uint32_t length;
    struct iovec iov;
    bool ok;
    qm_lanes_cb cb;
    void *opaque;
} request;

struct qm_lanes {
    qm_lane_open log_in;
    qm_url *url;
    char *initiator, *secret, **portals;
    qm_lun_info info;
    lane lanes[QM_LANES_MAX];
    int told; /* readable: some are done */
    GMutex lock;
    /* under the lock */
    GCond idle;
    bool ends;        /* they shall log out */
    unsigned pending; /* requests that lanes have */
    GQueue done;      /* request */
};

/* --- the lane's thread --------------------------------------------------- */

static void
end(request *r, bool ok)
{
    qm_lanes *all = r->lane->all;

    r->ok = ok;
    g_mutex_lock(&all->lock);
    r->lane->busy -= r->length;
    g_queue_push_tail(&all->done, r);
    if (--all->pending == 0)
        g_cond_signal(&all->idle);
    qm__event_set(all->told);
    g_mutex_unlock(&all->lock);
}

static void
on_read(void *opaque, const qm_scsi_status *status)
{
    end(opaque, status->result == QM_SCSI_GOOD);
}

/* The same LUN, for which every request of the owner's is right. */
static bool
is_right(const qm_lun_info *then, const qm_lun_info *now)
{
    return qm__lun_same(then->serial, then->size, now->serial, now->size) &&
           now->block_size == then->block_size &&
           now->max_transfer >= then->max_transfer;
}

static qm_lun *
log_in(const qm_lanes *all)
{
    const qm_lun_params params = {.url = all->url,
                                  .initiator = all->initiator,
                                  .chap_secret = all->secret,
                                  .nexus = QM_NEXUS_READER,
                                  .reads_only = true,
                                  .connect_limit = CONNECT_LIMIT,
                                  .portals = all->portals};
    g_autoptr(GError) ignored = NULL; /* one less */
    g_autoptr(qm_lun) lun = NULL;

    if (!all->log_in(&params, qm__deadline_in(LOGIN_LIMIT), &lun, &ignored) ||
        !is_right(&all->info, qm__lun_info(lun)))
        return NULL;
    return g_steal_pointer(&lun);
}

/* The next request; NULL: there is none.  @ret_ends: nor will there be. */
static request *
take(lane *l, bool *ret_ends)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&l->all->lock);

    *ret_ends = l->all->ends;
    return *ret_ends ? NULL : g_queue_pop_head(&l->given);
}

/* false: it ends, or the session is lost. */
static bool
begin_given(lane *l, qm_lun *lun)
{
    bool ends;
    request *r;

    while ((r = take(l, &ends)) != NULL)
        if (!qm__lun_submit(lun, QM_LUN_READ, r->offset, &r->iov, 1, false,
                            on_read, r)) {
            end(r, false);
            return false;
        }
    return !ends;
}

static short
await(const lane *l, const qm_lun *lun)
{
    struct pollfd p[2] = {
        {.fd = qm__lun_fd(lun), .events = qm__lun_events(lun)},
        {.fd = l->wake, .events = POLLIN}};
    int due = qm__lun_timeout(lun);

    if (poll(p, 2, due >= 0 ? MIN(due, LOOK_MS) : LOOK_MS) <= 0)
        return 0;
    if (p[1].revents != 0)
        qm__event_clear(l->wake);
    return p[0].revents;
}

static void
set_open(lane *l, bool open)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&l->all->lock);

    l->open = open;
}

/* What it was given and has not begun is given back. */
static void
give_back(lane *l)
{
    request *r;

    do {
        g_mutex_lock(&l->all->lock);
        r = g_queue_pop_head(&l->given);
        g_mutex_unlock(&l->all->lock);
        if (r != NULL)
            end(r, false);
    } while (r != NULL);
}

static void
clear(void *data)
{
    qm_lanes *all = data;

    for (unsigned i = 0; i < QM_LANES_MAX; i++)
        if (all->lanes[i].wake >= 0)
            (void) close(all->lanes[i].wake);
    if (all->told >= 0)
        (void) close(all->told);
    qm__secret_free(all->secret);
    g_free(all->initiator);
    g_strfreev(all->portals);
    qm_url_free(all->url);
    g_mutex_clear(&all->lock);
    g_cond_clear(&all->idle);
}

static void *
work(void *opaque)
{
    lane *l = opaque;
    qm_lanes *all = l->all;
    qm_lun *lun = log_in(all);
    short revents = 0;

    if (lun != NULL) {
        set_open(l, true);
        while (begin_given(l, lun) && qm__lun_service(lun, revents) &&
               qm__lun_oldest(lun) < SILENCE)
            revents = await(l, lun);
        set_open(l, false);
        give_back(l);
        qm__lun_close(lun); /* ends those under way; else it logs out */
    }
    g_atomic_rc_box_release_full(all, clear);
    return NULL;
}

/* --- the owner ----------------------------------------------------------- */

static bool
start(lane *l)
{
    GThread *thread;

    (void) g_atomic_rc_box_acquire(l->all);
    thread = qm__thread_new("lane", work, l, NULL);
    if (thread == NULL) {
        g_atomic_rc_box_release_full(l->all, clear);
        return false;
    }
    g_thread_unref(thread); /* detached */
    return true;
}

qm_lanes *
qm__lanes_new(const qm_lun_params *params, const qm_lun_info *info, unsigned n,
              qm_lane_open open)
{
    qm_lanes *all = g_atomic_rc_box_new0(qm_lanes);
    bool ok = qm_url_parse(params->url->text, &all->url, NULL);
    unsigned started = 0;

    all->log_in = open;
    all->initiator = g_strdup(params->initiator);
    all->secret = g_strdup(params->chap_secret);
    all->portals = g_strdupv((char **) params->portals);
    all->info = *info;
    g_mutex_init(&all->lock);
    g_cond_init(&all->idle);
    g_queue_init(&all->done);
    all->told = qm__event_new();
    for (unsigned i = 0; i < QM_LANES_MAX; i++) {
        all->lanes[i].all = all;
        all->lanes[i].wake = qm__event_new();
        g_queue_init(&all->lanes[i].given);
        ok = ok && all->lanes[i].wake >= 0;
    }
    while (ok && all->told >= 0 && started < MIN(n, QM_LANES_MAX) &&
           start(&all->lanes[started]))
        started++;
    if (started > 0)
        return all;
    g_atomic_rc_box_release_full(all, clear);
    return NULL;
}

bool
qm__lanes_read(qm_lanes *all, uint64_t offset, void *buf, uint32_t length,
               uint64_t busy, qm_lanes_cb cb, void *opaque)
{
    lane *best = NULL;
    request *r;

    g_mutex_lock(&all->lock);
    for (unsigned i = 0; i < QM_LANES_MAX; i++) {
        lane *l = &all->lanes[i];

        if (l->open && l->busy < (best != NULL ? best->busy : busy))
            best = l;
    }
    if (best != NULL) {
        r = g_new(request, 1);
        *r = (request){.lane = best,
                       .offset = offset,
                       .length = length,
                       .iov = {.iov_base = buf, .iov_len = length},
                       .cb = cb,
                       .opaque = opaque};
        g_queue_push_tail(&best->given, r);
        best->busy += length;
        all->pending++;
        qm__event_set(best->wake);
    }
    g_mutex_unlock(&all->lock);
    return best != NULL;
}

int
qm__lanes_fd(const qm_lanes *all)
{
    return all->told;
}

void
qm__lanes_service(qm_lanes *all)
{
    GQueue done;
    request *r;

    g_mutex_lock(&all->lock);
    done = all->done;
    g_queue_init(&all->done);
    if (done.length > 0)
        qm__event_clear(all->told);
    g_mutex_unlock(&all->lock);
    while ((r = g_queue_pop_head(&done)) != NULL) {
        r->cb(r->opaque, r->ok);
        g_free(r);
    }
}

void
qm__lanes_free(qm_lanes *all)
{
    if (all == NULL)
        return;
    g_mutex_lock(&all->lock);
    all->ends = true;
    for (unsigned i = 0; i < QM_LANES_MAX; i++)
        qm__event_set(all->lanes[i].wake);
    /* Who has requests is in its loop, and ends them at once. */
    while (all->pending > 0)
        g_cond_wait(&all->idle, &all->lock);
    g_mutex_unlock(&all->lock);
    qm__lanes_service(all);
    g_atomic_rc_box_release_full(all, clear);
}
