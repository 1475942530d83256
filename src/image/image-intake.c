/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The invariant: chunks are numbered in the order in which their bytes came.
 * Whoever takes from the stream has the turn, alone, and gives the number; what
 * costs time is done afterwards, beside the others.  Even the copying: pages of
 * the stream's pipe are moved into a pipe of the thread's own, and read from
 * there.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "image-crew.h"
#include "image-depth.h"
#include "image-intake.h"

#define PARCELS_MAX (QM_DEPTH_MAX + QM_CREW_MAX + 1)

struct qm_intake {
    uint8_t vm_uuid[QM_UUID_LEN];
    uint64_t image_id;
    uint32_t room;
    qm_image_cipher *cipher; /* NULL: none */
    gint eager;              /* atomic */
    /* whoever has the turn */
    qm_intake_source from; /* what is left of it */
    bool is_pipe;
    bool readable; /* as far as known */
    /* under the crew's lock */
    qm_crew crew;
    qm_parcel *parcels[PARCELS_MAX]; /* all there are */
    unsigned n_parcels, allowed;
    qm_parcel *free;
    unsigned n_free;
    bool taking; /* somebody has the turn */
    bool held, ended;
    qm_codec compress;
    int level;
    uint64_t taken, given; /* chunks, in all */
    GError *failed;
    /* the caller's, without threads */
    qm_parcel *filling;
};

qm_intake *
qm__intake_new(const uint8_t *vm_uuid, uint64_t image_id, uint32_t room)
{
    qm_intake *in = g_new0(qm_intake, 1);

    memcpy(in->vm_uuid, vm_uuid, QM_UUID_LEN);
    in->image_id = image_id;
    in->room = room;
    in->allowed = QM_DEPTH_MIN;
    qm__crew_init(&in->crew);
    return in;
}

void
qm__intake_free(qm_intake *in)
{
    for (unsigned i = 0; i < in->n_parcels; i++)
        qm__parcel_free(in->parcels[i]);
    qm__crew_clear(&in->crew);
    g_clear_error(&in->failed);
    g_free(in);
}

void
qm__intake_encrypt(qm_intake *in, qm_image_cipher *cipher)
{
    in->cipher = cipher;
}

/* --- parcels, under the lock --------------------------------------------- */

static bool
has_free(const qm_intake *in)
{
    return in->n_parcels - in->n_free < MIN(in->allowed, PARCELS_MAX);
}

static qm_parcel *
take_free(qm_intake *in)
{
    qm_parcel *p = in->free;

    if (p != NULL) {
        in->free = p->next;
        in->n_free--;
    } else {
        p = qm__parcel_new(in->room);
        in->parcels[in->n_parcels++] = p;
    }
    p->filled = 0;
    p->ready = false;
    p->compress = in->compress;
    p->level = in->level;
    return p;
}

static void
put_back(qm_intake *in, qm_parcel *p)
{
    p->ready = false;
    p->next = in->free;
    in->free = p;
    in->n_free++;
    g_cond_broadcast(&in->crew.changed);
}

/* Its bytes are known: it gets its number. */
static void
number(qm_intake *in, qm_parcel *p)
{
    bool first = in->taken == 0;

    p->chunk = (qm_chunk){.image_id = in->image_id,
                          .sequence = in->taken++,
                          .end = first ? QM_END_OPEN : 0};
}

/* --- taking from the stream, with the turn ------------------------------- */

typedef enum { TOOK_SOME, TOOK_ALL, TOOK_END, TOOK_ERROR } taken;

static void
take_prefix(qm_intake *in, qm_parcel *p)
{
    size_t n = MIN(in->from.prefix_length, in->room - p->filled);

    if (n == 0)
        return;
    memcpy(qm__parcel_payload(p) + p->filled, in->from.prefix, n);
    in->from.prefix += n;
    in->from.prefix_length -= n;
    p->filled += (uint32_t) n;
}

static taken
read_failed(GError **error)
{
    g_set_error(error, QM_ERROR, QM_ERROR_IO,
                "reading the saved state from libvirt: %s", g_strerror(errno));
    return TOOK_ERROR;
}

static taken
stalled(qm_intake *in, const qm_parcel *p)
{
    return p->filled > 0 && g_atomic_int_get(&in->eager) ? TOOK_ALL : TOOK_SOME;
}

/* What is there.  Not before the stream was seen to be readable: a FIFO that
 * nobody has opened looks as if it had ended. */
static taken
take_here(qm_intake *in, qm_parcel *p, GError **error)
{
    if (in->from.prefix_length > 0) {
        take_prefix(in, p);
        return p->filled == in->room ? TOOK_ALL : TOOK_SOME;
    }
    while (p->filled < in->room) {
        ssize_t n = read(in->from.fd, qm__parcel_payload(p) + p->filled,
                         in->room - p->filled);

        if (n == 0)
            return TOOK_END;
        if (n < 0 && (errno == EAGAIN || errno == EINTR))
            return stalled(in, p);
        if (n < 0)
            return read_failed(error);
        p->filled += (uint32_t) n;
    }
    return TOOK_ALL;
}

/* What was moved into the thread's own pipe; all of it is there. */
static void
bring(qm_parcel *p, int side, uint32_t *aside)
{
    while (*aside > 0) {
        ssize_t n = read(side, qm__parcel_payload(p) + p->filled, *aside);

        g_assert(n > 0 || (n < 0 && errno == EINTR));
        if (n > 0) {
            p->filled += (uint32_t) n;
            *aside -= (uint32_t) n;
        }
    }
}

/* A chunk's bytes, waiting for them; @ret_aside: so many of them lie in the
 * pipe @side.  While there is nothing to wait with, they are copied. */
static taken
take_pages(qm_intake *in, qm_parcel *p, const int *side, uint32_t *aside,
           GError **error)
{
    while (p->filled + *aside < in->room) {
        ssize_t n = splice(in->from.fd, NULL, side[1], NULL,
                           in->room - p->filled - *aside,
                           SPLICE_F_MOVE | SPLICE_F_NONBLOCK);

        if (n == 0)
            return TOOK_END;
        if (n > 0)
            *aside += (uint32_t) n;
        else if (errno == EAGAIN && *aside == 0)
            return stalled(in, p);
        else if (errno == EAGAIN)
            bring(p, side[0], aside);
        else if (errno != EINTR)
            return read_failed(error);
    }
    return TOOK_ALL;
}

/* --- threads ------------------------------------------------------------- */

/* Waits until something may be taken, and nobody else does.  NULL: no more. */
static qm_parcel *
get_turn(qm_intake *in)
{
    qm_parcel *p = NULL;
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&in->crew.lock);

    while (!in->crew.ends && !in->ended &&
           (in->taking || in->held || !has_free(in)))
        g_cond_wait(&in->crew.changed, &in->crew.lock);
    if (!in->crew.ends && !in->ended) {
        p = take_free(in);
        in->taking = true;
    }
    return p;
}

/* Fills it, whatever that takes. */
static taken
take_whole(qm_intake *in, qm_parcel *p, const int *side, uint32_t *aside,
           GError **error)
{
    for (;;) {
        taken state = TOOK_SOME;

        if (in->from.prefix_length > 0 || (in->readable && side[0] < 0))
            state = take_here(in, p, error);
        else if (in->readable)
            state = take_pages(in, p, side, aside, error);
        if (state != TOOK_SOME)
            return state;
        if (in->from.prefix_length > 0)
            continue;
        in->readable = qm__crew_await(&in->crew, in->from.fd, POLLIN);
        if (!in->readable)
            return TOOK_END; /* given up: nobody asks for it any more */
    }
}

/* The next one may take.  false: there is no chunk. */
static bool
pass_turn(qm_intake *in, qm_parcel *p, bool empty, taken state, GError *why)
{
    g_mutex_lock(&in->crew.lock);
    in->taking = false;
    in->ended = state != TOOK_ALL;
    if (why != NULL)
        in->failed = why;
    if (empty || why != NULL)
        put_back(in, p);
    else
        number(in, p);
    if (in->ended)
        qm__crew_tell(&in->crew);
    g_cond_broadcast(&in->crew.changed);
    g_mutex_unlock(&in->crew.lock);
    return !empty && why == NULL;
}

static void
deliver(qm_intake *in, qm_parcel *p, GError *why)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&in->crew.lock);

    if (why != NULL && in->failed == NULL)
        in->failed = why;
    else
        g_clear_error(&why);
    p->ready = true;
    qm__crew_tell(&in->crew);
}

static void *
work(void *opaque)
{
    qm_intake *in = opaque;
    int side[2] = {-1, -1};
    qm_parcel *p;

    if (in->is_pipe && !qm__crew_pipe(side))
        side[0] = -1; /* it copies while it has the turn */
    while ((p = get_turn(in)) != NULL) {
        GError *why = NULL;
        uint32_t aside = 0;
        taken state = take_whole(in, p, side, &aside, &why);

        if (!pass_turn(in, p, p->filled + aside == 0, state, why))
            continue;
        bring(p, side[0], &aside);
        if (qm__parcel_pack(p, in->cipher, &why))
            qm__parcel_label(p, in->vm_uuid);
        deliver(in, p, why);
    }
    if (side[0] >= 0) {
        (void) close(side[0]); /* a pipe has nothing to report */
        (void) close(side[1]);
    }
    return NULL;
}

unsigned
qm__intake_begin(qm_intake *in, const qm_intake_source *source,
                 unsigned threads)
{
    struct stat s;

    in->from = *source;
    in->readable = false;
    in->ended = false;
    in->is_pipe = fstat(source->fd, &s) == 0 && S_ISFIFO(s.st_mode);
    return qm__crew_start(&in->crew, threads, work, in);
}

void
qm__intake_end(qm_intake *in)
{
    qm__crew_end(&in->crew);
}

/* --- the caller ---------------------------------------------------------- */

void
qm__intake_allow(qm_intake *in, unsigned parcels, qm_codec compress, int level)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&in->crew.lock);

    if (parcels > in->allowed)
        g_cond_broadcast(&in->crew.changed);
    in->allowed = parcels;
    in->compress = compress;
    in->level = level;
}

void
qm__intake_hold(qm_intake *in, bool hold)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&in->crew.lock);

    if (in->held && !hold)
        g_cond_broadcast(&in->crew.changed);
    in->held = hold;
}

void
qm__intake_eager(qm_intake *in, bool eager)
{
    g_atomic_int_set(&in->eager, eager);
}

unsigned
qm__intake_ahead(qm_intake *in)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&in->crew.lock);

    return (unsigned) (in->taken - in->given) + in->taking;
}

int
qm__intake_fd(qm_intake *in)
{
    if (in->crew.n > 0)
        return in->crew.told;
    return in->filling != NULL || has_free(in) ? in->from.fd : -1;
}

bool
qm__intake_is_pending(qm_intake *in)
{
    return in->crew.n == 0 && in->from.prefix_length > 0 &&
           (in->filling != NULL || has_free(in));
}

/* Without threads. */
static bool
next_here(qm_intake *in, qm_parcel **ret, bool *ret_end, GError **error)
{
    qm_parcel *p = in->filling;
    taken state;

    if (p == NULL && !has_free(in))
        return true;
    if (p == NULL)
        in->filling = p = take_free(in);
    state = take_here(in, p, error);
    *ret_end = state == TOOK_END;
    if (state == TOOK_ERROR || state == TOOK_SOME || p->filled == 0)
        return state != TOOK_ERROR;
    in->filling = NULL;
    number(in, p);
    in->given++;
    if (!qm__parcel_pack(p, in->cipher, error))
        return false;
    qm__parcel_label(p, in->vm_uuid);
    *ret = p;
    return true;
}

/* Under the lock. */
static qm_parcel *
find_next(const qm_intake *in)
{
    for (unsigned i = 0; i < in->n_parcels; i++)
        if (in->parcels[i]->ready &&
            in->parcels[i]->chunk.sequence == in->given)
            return in->parcels[i];
    return NULL;
}

static bool
next_of_crew(qm_intake *in, qm_parcel **ret, bool *ret_end, GError **error)
{
    bool ok;
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&in->crew.lock);

    ok = in->failed == NULL;
    *ret = ok ? find_next(in) : NULL;
    if (*ret != NULL) {
        (*ret)->ready = false;
        in->given++;
    } else if (ok) {
        qm__crew_heard(&in->crew);
    } else {
        g_propagate_error(error, g_error_copy(in->failed));
    }
    *ret_end = in->ended && in->given == in->taken;
    return ok;
}

bool
qm__intake_next(qm_intake *in, qm_parcel **ret, bool *ret_end, GError **error)
{
    *ret = NULL;
    *ret_end = false;
    return in->crew.n > 0 ? next_of_crew(in, ret, ret_end, error)
                          : next_here(in, ret, ret_end, error);
}

qm_parcel *
qm__intake_spare(qm_intake *in)
{
    qm_parcel *p = g_steal_pointer(&in->filling);

    if (p == NULL) {
        g_assert(has_free(in));
        p = take_free(in);
    }
    number(in, p);
    in->given++;
    return p;
}

void
qm__intake_return(qm_intake *in, qm_parcel *p)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&in->crew.lock);

    put_back(in, p);
}
