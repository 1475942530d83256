/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The invariant: bytes reach the reader in the order in which chunks were sent
 * here, and only those of chunks that are right.  A chunk that is not stops all
 * that follow it.
 */
#include "config.h"
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include "base/fail.h"
#include "image-crew.h"
#include "image-outlet.h"

#define AHEAD 2 /* chunks a thread, and one more */

struct qm_outlet {
    int fd;
    /* under the crew's lock */
    qm_crew crew;
    GError *failed;
    uint64_t begun, handed; /* chunks, in all */
    /* the owner's; what is sent is the threads' until it is handed on */
    uint64_t sent, seen;
    unsigned n; /* deliveries, a ring */
    qm_delivery ring[];
};

static qm_delivery *
at(qm_outlet *o, uint64_t number)
{
    return &o->ring[number % o->n];
}

/* The next chunk, and its number; NULL: there will be none. */
static qm_delivery *
get_one(qm_outlet *o, uint64_t *ret_number)
{
    qm_delivery *d = NULL;
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&o->crew.lock);

    while (!o->crew.ends && o->failed == NULL && o->begun == o->sent)
        g_cond_wait(&o->crew.changed, &o->crew.lock);
    if (!o->crew.ends && o->failed == NULL) {
        *ret_number = o->begun++;
        d = at(o, *ret_number);
    }
    return d;
}

static bool
get_turn(qm_outlet *o, uint64_t number)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&o->crew.lock);

    while (!o->crew.ends && o->failed == NULL && o->handed != number)
        g_cond_wait(&o->crew.changed, &o->crew.lock);
    return !o->crew.ends && o->failed == NULL;
}

/* @why: NULL: it was handed on. */
static void
finish(qm_outlet *o, GError *why)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&o->crew.lock);

    if (why == NULL)
        o->handed++;
    else if (o->failed == NULL)
        o->failed = why;
    else
        g_error_free(why);
    qm__crew_tell(&o->crew);
    g_cond_broadcast(&o->crew.changed);
}

static bool
open_one(const qm_delivery *d, qm_unpack_room *room, const uint8_t **ret_raw,
         GError **error)
{
    const uint8_t *payload = d->buf + QM_CHUNK_HEADER;

    if (!d->checked && !qm__chunk_is_whole(&d->chunk, payload))
        return qm__chunk_damaged(d->chunk.image_id, d->chunk.sequence,
                                 "checksum is wrong", error);
    return qm__chunk_unpack(&d->chunk, d->cipher, payload, room, ret_raw,
                            error);
}

/* With the turn.  false without an error: given up. */
static bool
hand_on(qm_outlet *o, const uint8_t *data, uint32_t length, GError **error)
{
    uint32_t done = 0;

    while (done < length) {
        ssize_t n = qm__pages_write(o->fd, data + done, length - done);

        if (n >= 0) {
            done += (uint32_t) n;
        } else if (errno == EAGAIN) {
            if (!qm__crew_await(&o->crew, o->fd, POLLOUT))
                return false;
        } else if (errno != EINTR) {
            return qm__fail(error, QM_ERROR_IO,
                            "handing the saved state to libvirt: %s",
                            g_strerror(errno));
        }
    }
    return true;
}

static void *
work(void *opaque)
{
    qm_outlet *o = opaque;
    qm_unpack_room room = {0};
    uint64_t number;
    qm_delivery *d;
    bool goes_on = true;

    while (goes_on && (d = get_one(o, &number)) != NULL) {
        const uint8_t *raw;
        GError *why = NULL;

        if (!open_one(d, &room, &raw, &why)) {
            (void) get_turn(o, number); /* what is before it is right */
            finish(o, why);
            break;
        }
        goes_on =
            get_turn(o, number) && hand_on(o, raw, d->chunk.raw_length, &why);
        if (goes_on || why != NULL)
            finish(o, why);
    }
    qm__unpack_room_clear(&room);
    return NULL;
}

/* --- the owner ----------------------------------------------------------- */

qm_outlet *
qm__outlet_new(int fd, unsigned threads)
{
    unsigned n = AHEAD * MIN(threads, QM_CREW_MAX) + 1;
    qm_outlet *o = g_malloc0(sizeof *o + n * sizeof o->ring[0]);

    o->fd = fd;
    o->n = n;
    qm__crew_init(&o->crew);
    if (qm__crew_start(&o->crew, threads, work, o) > 0)
        return o;
    qm__outlet_free(o);
    return NULL;
}

void
qm__outlet_free(qm_outlet *o)
{
    if (o == NULL)
        return;
    qm__crew_end(&o->crew);
    qm__crew_clear(&o->crew);
    for (unsigned i = 0; i < o->n; i++)
        free(o->ring[i].buf);
    g_clear_error(&o->failed);
    g_free(o);
}

int
qm__outlet_fd(const qm_outlet *o)
{
    return o->crew.told;
}

qm_delivery *
qm__outlet_room(qm_outlet *o)
{
    qm_delivery *d = at(o, o->sent);

    if (o->sent - o->seen == o->n)
        return NULL;
    if (d->buf == NULL)
        d->buf = qm__chunk_alloc(QM_CHUNK_MAX);
    return d;
}

void
qm__outlet_send(qm_outlet *o)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&o->crew.lock);

    o->sent++;
    g_cond_broadcast(&o->crew.changed);
}

bool
qm__outlet_next(qm_outlet *o, const qm_delivery **ret, GError **error)
{
    bool ok;

    *ret = NULL;
    g_mutex_lock(&o->crew.lock);
    ok = o->failed == NULL;
    if (!ok)
        g_propagate_error(error, g_error_copy(o->failed));
    else if (o->seen < o->handed)
        *ret = at(o, o->seen++);
    else
        qm__crew_heard(&o->crew);
    g_mutex_unlock(&o->crew.lock);
    return ok;
}

bool
qm__outlet_is_idle(const qm_outlet *o)
{
    return o->seen == o->sent;
}
