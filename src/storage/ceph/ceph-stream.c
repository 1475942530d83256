/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Asynchronous reads and writes.  librados completes them on a thread of its
 * own, which only queues them.  It never touches a caller's buffer, so a
 * connection can be closed under requests that hang.
 */
#include "config.h"
#include <errno.h>
#include <string.h>
#include "base/fd.h"
#include "ceph-internal.h"

typedef struct {
    qm_ceph *ceph;
    rados_completion_t completion; /* NULL: it could not be begun */
    int result;
    void *destination; /* of a read; NULL: a write */
    char *buf;
    size_t length;
    qm_ceph_done done;
    void *opaque;
} request;

/* Under the queue's lock: whoever takes the request may close the eventfd. */
static void
end_request(request *r, int result)
{
    qm_ceph *c = r->ceph;

    r->result = result;
    g_async_queue_lock(c->ended);
    g_async_queue_push_unlocked(c->ended, r);
    qm__event_set(c->event);
    g_async_queue_unlock(c->ended);
}

static void
on_complete(rados_completion_t completion, void *data)
{
    request *r = data;

    end_request(r, r->ceph->rados->aio_get_return_value(completion));
}

static void
free_request(request *r)
{
    r->ceph->pending--;
    if (r->completion != NULL)
        r->ceph->rados->aio_release(r->completion);
    g_free(r->buf);
    g_free(r);
}

static void
begin(const request *how, const char *object, uint64_t offset, const void *data)
{
    request *r = g_memdup2(how, sizeof *how);
    qm_ceph *c = r->ceph;
    int result =
        c->rados->aio_create_completion2(r, on_complete, &r->completion);

    c->pending++;
    if (result >= 0 && data != NULL) {
        result = c->rados->aio_write(c->io, object, r->completion, data,
                                     r->length, offset);
    } else if (result >= 0) {
        r->buf = g_malloc(r->length);
        result = c->rados->aio_read(c->io, object, r->completion, r->buf,
                                    r->length, offset);
    }
    if (result < 0)
        end_request(r, result);
}

void
qm__ceph_begin_write(qm_ceph *c, const char *object, uint64_t offset,
                     const void *data, size_t length, qm_ceph_done done,
                     void *opaque)
{
    begin(
        &(request){.ceph = c, .length = length, .done = done, .opaque = opaque},
        object, offset, data);
}

void
qm__ceph_begin_read(qm_ceph *c, const char *object, uint64_t offset, void *buf,
                    size_t length, qm_ceph_done done, void *opaque)
{
    begin(&(request){.ceph = c,
                     .destination = buf,
                     .length = length,
                     .done = done,
                     .opaque = opaque},
          object, offset, NULL);
}

int
qm__ceph_fd(const qm_ceph *c)
{
    return c->event;
}

static void
deliver(request *r)
{
    bool reading = r->destination != NULL;
    int result = reading && r->result == -ENOENT ? 0 : r->result;
    g_autoptr(GError) why = NULL;

    if (result < 0) {
        (void) qm__ceph_failed(r->ceph, reading ? "reading" : "writing", result,
                               &why);
    } else if (reading) {
        size_t have = MIN((size_t) result, r->length);

        memcpy(r->destination, r->buf, have);
        memset((char *) r->destination + have, 0, r->length - have);
    }
    r->done(r->opaque, why);
}

void
qm__ceph_service(qm_ceph *c)
{
    request *r;

    qm__event_clear(c->event);
    while ((r = g_async_queue_try_pop(c->ended)) != NULL) {
        deliver(r);
        free_request(r);
    }
}

void
qm__ceph_drop_requests(qm_ceph *c)
{
    while (c->pending > 0)
        free_request(g_async_queue_pop(c->ended));
}
