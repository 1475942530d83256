/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The image area of a vault on a LUN, as a store.  What is under way when its
 * session is lost has failed: whoever writes an image begins it again.
 *
 * Long reads are shared with sessions that can do nothing else.  The first one
 * decides: it takes its part, does what others failed to do, and when it is
 * lost all is.
 */
#include "config.h"
#include <poll.h>
#include <string.h>
#include "base/timeouts.h"
#include "storage/iov.h"
#include "vault-lun-internal.h"

#define MOVE_MIN (64 * 1024) /* bytes per command that an image needs */
/* Bytes that one session reads alone: others take time to log in, and places at
 * the target. */
#define ALONE (16 * UINT64_C(1048576))
/* Without an answer: the session is lost … */
#define SILENCE       (15 * QM_S)
#define SILENCE_SPARE (4 * QM_S) /* … where there is another path */

typedef struct {
    lun_backend *backend;
    qm_lun *lun;
    qm_lun_op op;
    uint64_t offset; /* in the image, bytes */
    uint64_t length;
    qm_store_cb cb;
    void *opaque;
    unsigned pending;      /* commands that were not answered yet */
    qm_scsi_status status; /* of the first one that failed */
    struct iovec *slices;  /* of iov, for the commands */
    int n_iov;
    struct iovec iov[];
} transfer;

static lun_backend *
from_store(qm_store *s)
{
    return (lun_backend *) ((char *) s - offsetof(lun_backend, store));
}

static void
on_transfer(void *opaque, const qm_scsi_status *status)
{
    transfer *t = opaque;
    g_autoptr(GError) why = NULL;

    t->backend->heard = qm__now();
    if (status->result == QM_SCSI_FENCED || status->result == QM_SCSI_RESET)
        t->backend->doubt = t->backend->base.key != 0;
    if (t->status.result == QM_SCSI_GOOD)
        t->status = *status;
    if (--t->pending > 0)
        return;
    t->backend->busy -= t->length;
    if (t->status.result != QM_SCSI_GOOD)
        (void) qm__scsi_fail(t->lun, "transferring the image on", &t->status,
                             &why);
    t->cb(t->opaque, why);
    g_free(t->slices);
    g_free(t);
}

/* In commands of the size that the session prefers.  The size of the image's
 * chunks does not depend on it.  A write's first command goes last: a reader
 * that finds a chunk's header too early would read the chunk twice. */
static void
submit_commands(transfer *t)
{
    uint32_t most =
        qm__lun_max_length(qm__lun_info(t->lun), t->op == QM_LUN_WRITE);
    struct iovec *iov = t->slices =
        g_new(struct iovec, (size_t) t->n_iov + t->length / most);
    uint64_t count = (t->length + most - 1) / most;

    for (uint64_t i = 0; i < count; i++) {
        uint32_t at = (uint32_t) ((i + (t->op == QM_LUN_WRITE)) % count * most);
        int n = qm__iov_slice(t->iov, t->n_iov, at, most, iov, t->n_iov);

        if (!qm__lun_submit(t->lun, t->op, AT_IMAGE + t->offset + at, iov, n,
                            false, on_transfer, t)) {
            t->status.result = QM_SCSI_LOST;
            return;
        }
        t->pending++;
        iov += n;
    }
}

/* By the session that the image is on. */
static bool
hand_in(transfer *t, GError **error)
{
    lun_backend *b = t->backend;

    if (b->on == NULL)
        return lun_set_lost(error);
    if (qm__lun_in_flight(b->on) == 0)
        b->heard = qm__now();
    t->lun = b->on;
    submit_commands(t);
    if (t->pending == 0) {
        g_clear_pointer(&t->slices, g_free);
        return lun_set_lost(error);
    }
    b->busy += t->length;
    return true;
}

/* --- with others --------------------------------------------------------- */

static void
on_lane(void *opaque, bool ok)
{
    transfer *t = opaque;
    g_autoptr(GError) why = NULL;

    if (!ok && t->backend->lanes == NULL)
        (void) lun_set_lost(&why); /* nobody waits for it any more */
    else if (!ok && hand_in(t, &why))
        return;
    t->cb(t->opaque, why);
    g_free(t);
}

static void
log_in_lanes(lun_backend *b)
{
    const qm_lun_params params = {.url = b->url,
                                  .initiator = b->initiator,
                                  .chap_secret = b->secret,
                                  .portals = qm__lun_ways(b->on)};

    b->lanes =
        qm__lanes_new(&params, qm__lun_info(b->on), b->wider, b->open_lane);
    b->wider = 0;
}

/* false: the session that the image is on has as little to do as any. */
static bool
by_lane(transfer *t)
{
    lun_backend *b = t->backend;

    b->asked += t->length;
    if (b->wider > 0 && b->asked > ALONE)
        log_in_lanes(b);
    return b->lanes != NULL &&
           qm__lanes_read(b->lanes, AT_IMAGE + t->offset, t->iov->iov_base,
                          (uint32_t) t->length, b->busy, on_lane, t);
}

void
lun_narrow(lun_backend *b)
{
    b->wider = 0;
    qm__lanes_free(g_steal_pointer(&b->lanes));
}

static unsigned
store_widen(qm_store *s, unsigned n)
{
    lun_backend *b = from_store(s);

    lun_narrow(b);
    b->asked = 0;
    b->wider = MIN(n, QM_LANES_MAX);
    return b->wider;
}

static int
store_wide_fd(qm_store *s)
{
    const qm_lanes *lanes = from_store(s)->lanes;

    return lanes != NULL ? qm__lanes_fd(lanes) : -1;
}

/* --- the store ----------------------------------------------------------- */

static bool
submit(qm_store *s, qm_lun_op op, uint64_t offset, const struct iovec *iov,
       int n_iov, qm_store_cb cb, void *opaque, GError **error)
{
    lun_backend *b = from_store(s);
    uint64_t length = 0;
    transfer *t;

    for (int i = 0; i < n_iov; i++)
        length += iov[i].iov_len;
    if (offset > s->capacity || length > s->capacity - offset)
        return qm__fail(error, QM_ERROR_NO_SPACE,
                        "the vault's image area of %" G_GUINT64_FORMAT
                        " bytes is full",
                        s->capacity);
    if (b->on == NULL)
        return lun_set_lost(error);
    t = g_malloc(sizeof *t + (size_t) n_iov * sizeof *iov);
    *t = (transfer){.backend = b,
                    .op = op,
                    .offset = offset,
                    .length = length,
                    .cb = cb,
                    .opaque = opaque,
                    .n_iov = n_iov};
    memcpy(t->iov, iov, (size_t) n_iov * sizeof *iov);
    if ((op == QM_LUN_READ && by_lane(t)) || hand_in(t, error))
        return true;
    g_free(t);
    return false;
}

static bool
store_write(qm_store *s, uint64_t offset, const struct iovec *iov, int n_iov,
            qm_store_cb cb, void *opaque, GError **error)
{
    return submit(s, QM_LUN_WRITE, offset, iov, n_iov, cb, opaque, error);
}

static bool
store_read(qm_store *s, uint64_t offset, void *buf, uint32_t length,
           qm_store_cb cb, void *opaque, GError **error)
{
    struct iovec iov = {.iov_base = buf, .iov_len = length};

    return submit(s, QM_LUN_READ, offset, &iov, 1, cb, opaque, error);
}

static bool
store_flush(qm_store *s, int64_t deadline, GError **error)
{
    lun_backend *b = from_store(s);

    return b->on != NULL ? qm__lun_flush(b->on, deadline, error)
                         : lun_set_lost(error);
}

static void
on_flushed(void *opaque, const qm_scsi_status *status)
{
    transfer *t = opaque;

    t->backend->flushing = false;
    on_transfer(t, status);
}

static bool
store_begin_flush(qm_store *s, qm_store_cb cb, void *opaque, GError **error)
{
    lun_backend *b = from_store(s);
    transfer *t;

    if (b->on == NULL)
        return lun_set_lost(error);
    if (qm__lun_in_flight(b->on) == 0)
        b->heard = qm__now();
    t = g_new0(transfer, 1);
    t->backend = b;
    t->lun = b->on;
    t->pending = 1;
    t->cb = cb;
    t->opaque = opaque;
    b->flushing =
        qm__lun_submit(b->on, QM_LUN_FLUSH, 0, NULL, 0, false, on_flushed, t);
    if (b->flushing)
        return true;
    g_free(t);
    return lun_set_lost(error);
}

static int
store_get_fd(qm_store *s)
{
    qm_lun *lun = from_store(s)->on;

    return lun != NULL ? qm__lun_fd(lun) : -1;
}

static short
store_events(qm_store *s)
{
    qm_lun *lun = from_store(s)->on;

    return lun != NULL ? qm__lun_events(lun) : 0;
}

/* A guest may be waiting: a target that is silent for long is given up, not
 * waited for until the action's time is over.  One that flushes may take
 * longer, as long as it is there. */
static void
give_up_silent(lun_backend *b)
{
    bool spare = qm__lun_ways(b->on)[1] != NULL;
    int64_t limit = spare ? SILENCE_SPARE : SILENCE;
    int64_t silent = qm__now() - b->heard;

    if (qm__lun_in_flight(b->on) == 0)
        return;
    if (b->flushing && silent > limit / 2)
        qm__lun_ping(b->on);
    if (silent > limit)
        qm__lun_fail(b->on);
}

static bool
store_service(qm_store *s, short revents, GError **error)
{
    lun_backend *b = from_store(s);

    if (b->on != NULL && qm__lun_service(b->on, revents)) {
        if (b->flushing && (revents & POLLIN) != 0)
            b->heard = qm__now();
        if (b->lanes != NULL)
            qm__lanes_service(b->lanes);
        give_up_silent(b);
    }
    if (b->on != NULL && !qm__lun_lost(b->on))
        return true;
    lun_narrow(b);
    return lun_set_lost(error);
}

static const qm_store_ops store_ops = {
    .write = store_write,
    .read = store_read,
    .flush = store_flush,
    .get_fd = store_get_fd,
    .events = store_events,
    .service = store_service,
    .begin_flush = store_begin_flush,
    .widen = store_widen,
    .wide_fd = store_wide_fd,
};

bool
lun_room(qm_backend *base, uint64_t *ret_size, uint64_t *ret_image,
         GError **error)
{
    uint64_t size = qm__lun_info(from_base(base)->reader)->size;
    uint64_t image = size - AT_IMAGE;

    *ret_size = size;
    *ret_image = image - image % BLOCK_MAX;
    return true;
}

bool
lun_image(qm_backend *base, uint64_t image_id, bool for_writing, qm_store **ret,
          GError **error)
{
    lun_backend *b = from_base(base);
    uint64_t size, room;
    const qm_lun_info *info;

    bool by_reader = !for_writing && !lun_has_writer(b);

    lun_narrow(b);
    if ((for_writing && !qm__backend_may_write(b->base.key != 0, error)) ||
        (by_reader && !lun_fresh_reader(b, error)) ||
        !lun_room(base, &size, &room, error))
        return false;
    b->on = by_reader ? b->reader : b->writer;
    info = qm__lun_info(b->on);
    if (info->max_transfer < MOVE_MIN)
        return qm__fail(
            error, QM_ERROR_UNSUPPORTED,
            "the target transfers only %u bytes per command; a vault needs %u",
            info->max_transfer, MOVE_MIN);
    b->flushing = false;
    b->store = (qm_store){.ops = &store_ops,
                          .capacity = room,
                          .align = info->block_size,
                          .max_transfer = info->max_transfer};
    *ret = &b->store;
    return true;
}
