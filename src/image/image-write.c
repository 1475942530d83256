/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Writing an image: what the intake makes of a stream goes into the log, with
 * several chunks in flight.  The last chunk is written only after everything
 * before it has been flushed: whoever finds it, finds a whole image.
 */
#include "config.h"
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include "base/crash.h"
#include "base/fail.h"
#include "base/timeouts.h"
#include "image-codec.h"
#include "image-depth.h"
#include "image-intake.h"
#include "image.h"

#define LOOK_AROUND_MS 50 /* how often keep_going is asked */
#define BOUND_MS       5  /* how often the bound is, while it holds us back */
#define TURN_MS        15 /* the same, while the storage is not the reason */
#define FLUSH_EVERY    (64 * 1024 * 1024) /* bytes */
#define IN_FLIGHT_MAX  64
#define ZSTD_LEVEL     1 /* where it does not adapt */

struct qm_image_writer {
    qm_store *store;
    uint8_t vm_uuid[QM_UUID_LEN];
    uint64_t image_id;
    uint64_t offset;    /* where the next chunk goes, bytes */
    uint64_t raw_total; /* bytes before compression */
    qm_intake *intake;
    unsigned wanted, threads; /* that work for it; there are now */
    qm_codec codec;
    qm_image_cipher *cipher; /* NULL: it is not encrypted */
    uint64_t exposed;        /* for its first header */
    GChecksum *digest;
    uint8_t *first;         /* the first chunk's header */
    struct iovec first_iov; /* into it */
    qm_parcel *on_way[IN_FLIGHT_MAX];
    unsigned n_on_way;
    unsigned in_flight; /* the same, and whatever else is asked of the store */
    qm_depth depth;
    GError *failed; /* first error of a completed write */
    bool closed;    /* it failed, or the last chunk is there: no more comes */
    qm_image_bound bound; /* NULL: none */
    void *bound_opaque;
    int wake_fd;
    unsigned window;               /* chunks, beside other copies; 0: any */
    uint64_t flush_every, flushed; /* bytes */
    bool flushing;                 /* beside the copy */
    qm_codec_choice choice;
    qm_codec_round round;
    int64_t round_began;
};

/* How long it may take. */
typedef struct {
    int64_t deadline;
    qm_keep_going keep_going;
    void *opaque;
} limits;

qm_image_writer *
qm__image_writer_new(qm_store *store, const uint8_t *vm_uuid, uint64_t image_id,
                     qm_codec codec)
{
    qm_image_writer *w = g_new0(qm_image_writer, 1);
    uint32_t span = MIN(QM_CHUNK_MAX, store->max_transfer);

    span -= span % QM_CHUNK_HEADER;
    w->store = store;
    memcpy(w->vm_uuid, vm_uuid, QM_UUID_LEN);
    w->image_id = image_id;
    w->codec = codec;
    w->depth.depth = QM_DEPTH_MIN;
    w->flush_every = FLUSH_EVERY;
    w->digest = g_checksum_new(G_CHECKSUM_SHA256);
    w->first = qm__chunk_alloc(QM_CHUNK_HEADER);
    w->intake = qm__intake_new(vm_uuid, image_id, span - QM_CHUNK_HEADER);
    return w;
}

void
qm__image_writer_threads(qm_image_writer *w, unsigned threads)
{
    w->wanted = threads;
}

/* --- waiting for the store ----------------------------------------------- */

/* Completes any request to the store. */
static void
on_done(void *opaque, const GError *error)
{
    qm_image_writer *w = opaque;

    w->in_flight--;
    if (error != NULL && w->failed == NULL)
        w->failed = g_error_copy(error);
}

static bool
check_failed(qm_image_writer *w, GError **error)
{
    if (w->failed == NULL)
        return true;
    g_propagate_prefixed_error(error, g_error_copy(w->failed),
                               "writing the saved state: ");
    return false;
}

/* Waits for the store or @fd (-1: none), @timeout_ms at most.  @ret_ready:
 * @fd has something to read, or has come to its end. */
static bool
wait_for(qm_image_writer *w, int fd, int timeout_ms, bool *ret_ready,
         GError **error)
{
    struct pollfd p[2] = {{.fd = -1}, {.fd = fd, .events = POLLIN}};
    bool busy = w->in_flight > 0;

    if (busy) {
        p[0].fd = w->store->ops->get_fd(w->store);
        p[0].events = w->store->ops->events(w->store);
    }
    if (poll(p, 2, timeout_ms) < 0 && errno != EINTR)
        return qm__fail(error, QM_ERROR_IO, "poll: %s", g_strerror(errno));
    *ret_ready = p[1].revents != 0;
    /* Also without an event: a store has timeouts of its own. */
    return !busy || w->store->ops->service(w->store, p[0].revents, error);
}

static bool
check_time(int64_t deadline, GError **error)
{
    if (!qm__passed(deadline))
        return true;
    return qm__fail(error, QM_ERROR_TIMEOUT,
                    "writing the saved state: timed out");
}

static bool
drain(qm_image_writer *w, int64_t deadline, GError **error)
{
    bool ready;

    while (w->in_flight > 0) {
        if (!check_time(deadline, error) ||
            !wait_for(w, -1, LOOK_AROUND_MS, &ready, error))
            return false;
    }
    return check_failed(w, error);
}

/* --- the level of compression -------------------------------------------- */

static void
begin_round(qm_image_writer *w)
{
    memset(&w->round, 0, sizeof w->round);
    w->round_began = qm__now();
}

/* Neither a chunk of the last level nor a narrow window says anything about
 * this level. */
static void
count_in_round(qm_image_writer *w, const qm_parcel *p)
{
    if (w->window != 0 || (w->codec == QM_CODEC_AUTO &&
                           p->level != qm__codec_level(&w->choice))) {
        begin_round(w);
        return;
    }
    w->round.raw += p->chunk.raw_length;
    w->round.stored += p->chunk.stored_length;
    w->round.compressing += p->took / MAX(w->threads, 1);
    if (++w->round.chunks < QM_CODEC_ROUND)
        return;
    w->round.elapsed = qm__now() - w->round_began;
    qm__codec_judge(&w->choice, &w->round);
    begin_round(w);
}

/* --- chunks on their way ------------------------------------------------- */

static void
on_written(void *opaque, const GError *error)
{
    qm_parcel *p = opaque;
    qm_image_writer *w = p->writer;
    unsigned i = 0;

    QM_CRASH_POINT("chunk-written");
    while (w->on_way[i] != p)
        i++;
    w->on_way[i] = w->on_way[--w->n_on_way];
    if (w->window == 0)
        qm__depth_answer(&w->depth, p->span, qm__now());
    on_done(w, error);
    qm__intake_return(w->intake, p);
}

/* Room for the last chunk is kept free. */
static bool
has_room(const qm_image_writer *w, const qm_parcel *p, GError **error)
{
    bool last = (p->chunk.flags & QM_CHUNK_LAST) != 0;

    if (w->offset + p->span + (last ? 0 : QM_CHUNK_HEADER) <=
        w->store->capacity)
        return true;
    return qm__fail(
        error, QM_ERROR_NO_SPACE,
        "the saved state does not fit: the vault has space for %" PRIu64
        " bytes; make the vault larger",
        w->store->capacity);
}

/* Sends a chunk on its way; it is the store's afterwards. */
static bool
submit(qm_image_writer *w, qm_parcel *p, GError **error)
{
    uint32_t span = p->span; /* it may be another one's when write() returns */

    if (!has_room(w, p, error))
        return false;
    if (w->offset == 0 && w->cipher != NULL)
        qm__chunk_set_first(p->block, qm__image_cipher_ring(w->cipher),
                            w->exposed);
    if (w->offset == 0)
        memcpy(w->first, p->block, QM_CHUNK_HEADER);
    p->writer = w;
    p->iov = (struct iovec){p->block, p->span};
    p->offset = w->offset;
    w->on_way[w->n_on_way++] = p;
    w->in_flight++;
    if (!w->store->ops->write(w->store, w->offset, &p->iov, 1, on_written, p,
                              error)) {
        w->n_on_way--;
        w->in_flight--;
        return false;
    }
    w->offset += span;
    return true;
}

static bool
take(qm_image_writer *w, qm_parcel *p, GError **error)
{
    count_in_round(w, p);
    w->raw_total += p->chunk.raw_length;
    qm__digest_add(w->digest, &p->chunk);
    return submit(w, p, error);
}

/* --- flushes on the way -------------------------------------------------- */

static void
on_flushed(void *opaque, const GError *error)
{
    qm_image_writer *w = opaque;

    w->flushing = false;
    on_done(w, error);
}

/* Beside the copy as much again is written until it is done. */
static bool
is_flush_due(const qm_image_writer *w)
{
    bool beside = w->store->ops->begin_flush != NULL;

    return w->offset - w->flushed >= w->flush_every / (beside ? 2 : 1);
}

/* Behind a page cache, only this shows how slow the storage is. */
static bool
flush_and_wait(qm_image_writer *w, int64_t deadline, GError **error)
{
    int64_t before = qm__now();
    bool ok = w->store->ops->flush(w->store, deadline, error);

    w->round.waited += qm__now() - before;
    return ok;
}

/* What is in flight need not be part of it: the last flush is. */
static bool
flush_on_the_way(qm_image_writer *w, int64_t deadline, GError **error)
{
    const qm_store_ops *ops = w->store->ops;

    if (w->flushing || !is_flush_due(w))
        return true;
    w->flushed = w->offset;
    if (ops->begin_flush == NULL)
        return flush_and_wait(w, deadline, error);
    w->flushing = true;
    w->in_flight++;
    if (ops->begin_flush(w->store, on_flushed, w, error))
        return true;
    w->flushing = false;
    w->in_flight--;
    return false;
}

/* --- the stream ---------------------------------------------------------- */

static bool
wait_held_back(qm_image_writer *w, bool storage, GError **error)
{
    int64_t before = qm__now(), took;
    bool ready;

    if (!wait_for(w, w->wake_fd, storage ? BOUND_MS : TURN_MS, &ready, error))
        return false;
    took = qm__now() - before;
    if (storage)
        w->round.waited += took;
    else
        w->round_began += took;
    return check_failed(w, error);
}

/* Does the bound hold us back?  What the intake has begun counts, so that the
 * log comes to an end where it shall. */
static bool
is_held_back(qm_image_writer *w, bool *ret_storage)
{
    uint64_t most, ahead;

    *ret_storage = true;
    if (w->bound == NULL)
        return false;
    most = w->bound(w->bound_opaque, ret_storage);
    ahead = (uint64_t) qm__intake_ahead(w->intake) * QM_CHUNK_MAX;
    qm__intake_hold(w->intake, w->offset + ahead >= most);
    return w->offset >= most;
}

/* As many chunks as the store can use, and what threads have in their hands. */
static void
allow(qm_image_writer *w)
{
    unsigned making = w->threads > 0 ? w->threads + 1 : 0;
    bool adapts = w->codec == QM_CODEC_AUTO;
    int level = adapts ? qm__codec_level(&w->choice) : ZSTD_LEVEL;

    qm__intake_allow(w->intake,
                     w->window != 0 ? w->window : w->depth.depth + making,
                     !adapts      ? w->codec
                     : level != 0 ? QM_CODEC_ZSTD
                                  : QM_CODEC_NONE,
                     level);
}

/* One round: waits, takes a chunk that is ready, sends it. */
static bool
pump(qm_image_writer *w, int64_t deadline, bool *ret_end, GError **error)
{
    bool ready, pending, storage, full, backlog;
    qm_parcel *p = NULL;
    int64_t before;

    if (is_held_back(w, &storage))
        return wait_held_back(w, storage, error);
    allow(w);
    /* Behind a flush the stream goes on, but not for ever. */
    full = w->flushing && is_flush_due(w);
    pending = !full && qm__intake_is_pending(w->intake);
    backlog = full || w->n_on_way > w->depth.depth / 2;
    before = qm__now();
    if (!wait_for(w, full ? -1 : qm__intake_fd(w->intake),
                  pending ? 0 : LOOK_AROUND_MS, &ready, error) ||
        !check_failed(w, error))
        return false;
    if (backlog)
        w->round.waited += qm__now() - before;
    if ((ready || pending) && !qm__intake_next(w->intake, &p, ret_end, error))
        return false;
    return p == NULL ||
           (take(w, p, error) && flush_on_the_way(w, deadline, error));
}

/* A flush that is under way at its end is waited for later, when there was
 * something better to do meanwhile. */
static bool
copy_stream(qm_image_writer *w, const limits *l, GError **error)
{
    bool end = false, ready;

    while (!end || w->n_on_way > 0)
        if (!check_time(l->deadline, error) ||
            (l->keep_going != NULL && !l->keep_going(l->opaque, error)) ||
            !(end ? wait_for(w, -1, LOOK_AROUND_MS, &ready, error)
                  : pump(w, l->deadline, &end, error)))
            return false;
    return check_failed(w, error);
}

/* After a failure nothing follows: above all no last chunk. */
static bool
check_open(const qm_image_writer *w, GError **error)
{
    if (!w->closed)
        return true;
    return qm__fail(error, QM_ERROR_INTERNAL,
                    "saved state %" PRIu64 " is closed for writing",
                    w->image_id);
}

bool
qm__image_write_from(qm_image_writer *w, int fd, const void *prefix,
                     size_t prefix_length, int64_t deadline,
                     qm_keep_going keep_going, void *opaque, GError **error)
{
    const qm_intake_source from = {prefix, prefix_length, fd};
    const limits l = {deadline, keep_going, opaque};

    if (!check_open(w, error))
        return false;
    begin_round(w);
    allow(w);
    w->threads = qm__intake_begin(w->intake, &from, w->wanted);
    w->closed = !copy_stream(w, &l, error);
    qm__intake_end(w->intake);
    return !w->closed;
}

/* Whoever finds a save that was cut off asks whether it is whole, and need not
 * go through all of it.  The first chunk must have landed: two writes of one
 * place may be carried out in any order. */
static bool
tell_end(qm_image_writer *w, int64_t deadline, GError **error)
{
    if (w->offset == 0)
        return true;
    qm__chunk_set_end(w->first, w->offset);
    w->first_iov = (struct iovec){w->first, QM_CHUNK_HEADER};
    w->in_flight++;
    if (!w->store->ops->write(w->store, 0, &w->first_iov, 1, on_done, w,
                              error)) {
        w->in_flight--;
        return false;
    }
    if (!drain(w, deadline, error))
        return false;
    QM_CRASH_POINT("end-told");
    return true;
}

/* Its digest is over all chunks, itself included. */
static bool
submit_last(qm_image_writer *w, GError **error)
{
    qm_parcel *p = qm__intake_spare(w->intake);

    p->chunk.flags = QM_CHUNK_LAST;
    p->chunk.end = 0;
    p->chunk.total_length = w->raw_total;
    if (!qm__parcel_pack(p, w->cipher, error))
        return false;
    qm__digest_add(w->digest, &p->chunk);
    qm__digest_get(w->digest, p->chunk.digest);
    qm__parcel_label(p, w->vm_uuid);
    return submit(w, p, error);
}

bool
qm__image_write_last(qm_image_writer *w, int64_t deadline, GError **error)
{
    if (!check_open(w, error))
        return false;
    w->closed = true;
    if (!drain(w, deadline, error) || !tell_end(w, deadline, error) ||
        !w->store->ops->flush(w->store, deadline, error))
        return false;
    if (!submit_last(w, error) || !drain(w, deadline, error))
        return false;
    QM_CRASH_POINT("last-written");
    return w->store->ops->flush(w->store, deadline, error);
}

bool
qm__image_writer_encrypt(qm_image_writer *w, const qm_image_key *key,
                         GError **error)
{
    if (key == NULL)
        return true;
    if (!qm__image_cipher_new(key, w->vm_uuid, w->image_id, &w->cipher, error))
        return false;
    qm__intake_encrypt(w->intake, w->cipher);
    return true;
}

void
qm__image_writer_exposed(qm_image_writer *w, uint64_t exposed)
{
    w->exposed = exposed;
}

void
qm__image_writer_flush_every(qm_image_writer *w, uint64_t bytes)
{
    w->flush_every = bytes;
}

void
qm__image_writer_eager(qm_image_writer *w, bool eager)
{
    qm__intake_eager(w->intake, eager);
}

void
qm__image_writer_window(qm_image_writer *w, unsigned chunks)
{
    w->window = chunks;
}

void
qm__image_writer_bound(qm_image_writer *w, qm_image_bound bound, int wake_fd,
                       void *opaque)
{
    w->bound = bound;
    w->wake_fd = wake_fd;
    w->bound_opaque = opaque;
}

bool
qm__image_fills_link(const qm_image_writer *w)
{
    return w->choice.link_full;
}

uint64_t
qm__image_raw_bytes(const qm_image_writer *w)
{
    return w->raw_total;
}

uint64_t
qm__image_written(const qm_image_writer *w)
{
    return w->offset;
}

uint64_t
qm__image_landed(const qm_image_writer *w)
{
    uint64_t landed = w->offset;

    for (unsigned i = 0; i < w->n_on_way; i++)
        landed = MIN(landed, w->on_way[i]->offset);
    return landed;
}

void
qm__image_writer_free(qm_image_writer *w)
{
    g_autoptr(GError) ignored = NULL;

    if (w == NULL)
        return;
    /* The buffers belong to the store until their callbacks have come; a
     * store that is lost has made them all. */
    if (!drain(w, qm__deadline_in(2 * QM_S), &ignored) && w->in_flight > 0)
        return; /* better a leak than a write from freed memory */
    qm__intake_free(w->intake);
    free(w->first);
    qm__image_cipher_free(w->cipher);
    g_checksum_free(w->digest);
    g_clear_error(&w->failed);
    g_free(w);
}
