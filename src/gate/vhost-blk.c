/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A guest's requests to its virtio disk (virtio 1.1, 5.2).  Data stay where the
 * guest has them, and go from there to the storage or back.  They are copied
 * only where they are needed after the answer, or must not change on the way:
 * then the guest could not be stopped from writing there.
 */
#include "config.h"
#include <linux/virtio_blk.h>
#include <string.h>
#include "storage/iov.h"
#include "vhost-internal.h"

#define SECTOR 512u /* bytes: in these the protocol counts */
/* What QEMU's own disks say, by default. */
#define SEGMENTS    126u
#define SECTORS_MAX 4194303u /* to be given back at a time */
/* So that no request is larger than one of NBD's may be. */
#define SEGMENT_MAX (256u * 1024)
/* Guests derive sector sizes of file systems and databases from the physical
 * block size, and many support no larger one. */
#define PHYSICAL_MAX 4096u

static_assert(SEGMENTS * SEGMENT_MAX <= NBD_MAX_PAYLOAD);

/* --- what it is ---------------------------------------------------------- */

uint64_t
vhost_blk_features(const nbd_export *export)
{
    static const uint8_t bits[] = {
        VIRTIO_BLK_F_SIZE_MAX, VIRTIO_BLK_F_SEG_MAX,      VIRTIO_BLK_F_BLK_SIZE,
        VIRTIO_BLK_F_FLUSH,    VIRTIO_BLK_F_TOPOLOGY,     VIRTIO_BLK_F_MQ,
        VIRTIO_BLK_F_DISCARD,  VIRTIO_BLK_F_WRITE_ZEROES,
    };
    uint64_t all = 0;

    for (size_t i = 0; i < G_N_ELEMENTS(bits); i++)
        all |= UINT64_C(1) << bits[i];
    if (export->read_only)
        all |= UINT64_C(1) << VIRTIO_BLK_F_RO;
    return all;
}

void
vhost_blk_config(const vhost *v, void *ret, size_t size)
{
    const nbd_export *e = v->terms.export;
    uint32_t best = MAX(e->preferred, SECTOR) / SECTOR;
    uint32_t physical = CLAMP(e->physical, SECTOR, PHYSICAL_MAX) / SECTOR;
    struct virtio_blk_config c = {
        .capacity = GUINT64_TO_LE(e->size / SECTOR),
        .size_max = GUINT32_TO_LE(SEGMENT_MAX),
        .seg_max = GUINT32_TO_LE(SEGMENTS),
        .blk_size = GUINT32_TO_LE(SECTOR),
        .physical_block_exp = (uint8_t) (31 - __builtin_clz(physical)),
        .min_io_size = GUINT16_TO_LE((uint16_t) best),
        .wce = 1,
        .num_queues = GUINT16_TO_LE(1), /* QEMU knows how many */
        .max_discard_sectors = GUINT32_TO_LE(SECTORS_MAX),
        .max_discard_seg = GUINT32_TO_LE(1),
        .discard_sector_alignment = GUINT32_TO_LE(best),
        .max_write_zeroes_sectors = GUINT32_TO_LE(SECTORS_MAX),
        .max_write_zeroes_seg = GUINT32_TO_LE(1),
        .write_zeroes_may_unmap = 1,
    };

    memset(ret, 0, size);
    memcpy(ret, &c, MIN(size, sizeof c));
}

/* --- buffers ------------------------------------------------------------- */

typedef struct {
    struct iovec *iov;
    unsigned n;
} buffers;

/* Takes @size bytes from the front. */
static bool
take_front(buffers *b, void *to, size_t size)
{
    uint8_t *out = to;

    while (size > 0) {
        size_t part;

        if (b->n == 0)
            return false;
        part = MIN(size, b->iov->iov_len);
        memcpy(out, b->iov->iov_base, part);
        out += part;
        size -= part;
        b->iov->iov_base = (uint8_t *) b->iov->iov_base + part;
        b->iov->iov_len -= part;
        if (b->iov->iov_len == 0) {
            b->iov++;
            b->n--;
        }
    }
    return true;
}

/* The last byte; NULL: there is none. */
static uint8_t *
take_last(buffers *b)
{
    struct iovec *last;

    if (b->n == 0)
        return NULL;
    last = &b->iov[b->n - 1];
    last->iov_len--;
    if (last->iov_len == 0)
        b->n--;
    return (uint8_t *) last->iov_base + last->iov_len;
}

/* --- answers ------------------------------------------------------------- */

static void
note(const vhost *v, const guest_memory *m, const void *at, uint64_t length)
{
    const shared_area *log = vhost_log(v);

    if (log != NULL)
        log_written(log, guest_memory_address(m, at), length);
}

/* @data: bytes that the guest may read besides. */
static void
end(vhost *v, vhost_queue *q, uint16_t head, const guest_memory *m,
    uint8_t *status, uint8_t code, uint32_t data)
{
    *status = code;
    note(v, m, status, 1);
    virtqueue_answer(&q->q, head, data + 1);
    q->under_way--;
}

static uint8_t
code_of(uint32_t error)
{
    return error == NBD_OK        ? VIRTIO_BLK_S_OK
           : error == NBD_ENOTSUP ? VIRTIO_BLK_S_UNSUPP
                                  : VIRTIO_BLK_S_IOERR;
}

static void
answer(request *r, uint32_t error)
{
    vhost *v = r->conn;
    bool reads = r->command == NBD_CMD_READ;

    for (unsigned i = 0; reads && i < r->n_places; i++)
        note(v, r->memory, r->places[i].iov_base, r->places[i].iov_len);
    end(v, v->queues[r->cookie >> 16], (uint16_t) r->cookie, r->memory,
        r->status, code_of(error), reads ? r->length : 0);
    request_put(v->terms.pool, r);
}

/* --- requests ------------------------------------------------------------ */

typedef struct {
    nbd_command_header h;
    buffers data;   /* none: READ and WRITE only */
    bool known;     /* false: not a request that we offered */
    bool done;      /* there is nothing to do */
    uint32_t given; /* bytes that it got */
} order;

static void
read_range(const vhost *v, buffers *out, order *o)
{
    struct virtio_blk_discard_write_zeroes range;
    bool zero = o->h.command == NBD_CMD_WRITE_ZEROES;
    uint32_t flags;
    uint64_t sector;

    if (!take_front(out, &range, sizeof range) || out->n > 0) {
        o->known = false;
        return;
    }
    flags = GUINT32_FROM_LE(range.flags);
    sector = GUINT64_FROM_LE(range.sector);
    o->known = (flags & ~(zero ? VIRTIO_BLK_WRITE_ZEROES_FLAG_UNMAP : 0u)) == 0;
    o->h.offset = sector <= UINT64_MAX / SECTOR ? sector * SECTOR : UINT64_MAX;
    o->h.length = GUINT32_FROM_LE(range.num_sectors) <= SECTORS_MAX
                      ? GUINT32_FROM_LE(range.num_sectors) * SECTOR
                      : 0;
    /* As QEMU has it: nothing is given back that its owner did not allow. */
    if (zero && (flags == 0 || !v->terms.discard))
        o->h.flags = NBD_CMD_FLAG_NO_HOLE;
    else if (!zero)
        o->done = !v->terms.discard || !v->terms.export->trim;
}

static void
give_serial(const vhost *v, buffers *in, order *o)
{
    char serial[VIRTIO_BLK_ID_BYTES] = {0};

    if (v->terms.serial != NULL)
        memcpy(serial, v->terms.serial,
               MIN(strlen(v->terms.serial), sizeof serial));
    o->done = true;
    for (unsigned i = 0; i < in->n && o->given < sizeof serial; i++) {
        size_t part = MIN(in->iov[i].iov_len, sizeof serial - o->given);

        memcpy(in->iov[i].iov_base, serial + o->given, part);
        note(v, v->memory, in->iov[i].iov_base, part);
        o->given += (uint32_t) part;
    }
}

static order
understand(const vhost *v, const struct virtio_blk_outhdr *head, buffers *out,
           buffers *in)
{
    uint64_t sector = GUINT64_FROM_LE(head->sector), size;
    order o = {.known = true};

    switch (GUINT32_FROM_LE(head->type)) {
    case VIRTIO_BLK_T_IN:
        o.h.command = NBD_CMD_READ;
        o.data = *in;
        break;
    case VIRTIO_BLK_T_OUT:
        o.h.command = NBD_CMD_WRITE;
        o.data = *out;
        break;
    case VIRTIO_BLK_T_FLUSH:
        o.h.command = NBD_CMD_FLUSH;
        return o;
    case VIRTIO_BLK_T_DISCARD:
        o.h.command = NBD_CMD_TRIM;
        read_range(v, out, &o);
        return o;
    case VIRTIO_BLK_T_WRITE_ZEROES:
        o.h.command = NBD_CMD_WRITE_ZEROES;
        read_range(v, out, &o);
        return o;
    case VIRTIO_BLK_T_GET_ID:
        give_serial(v, in, &o);
        return o;
    default:
        o.known = false;
        return o;
    }
    size = qm__iov_size(o.data.iov, (int) o.data.n);
    o.h.length = size <= NBD_MAX_PAYLOAD ? (uint32_t) size : 0;
    o.h.offset = sector <= UINT64_MAX / SECTOR ? sector * SECTOR : UINT64_MAX;
    return o;
}

static void
submit(vhost *v, vhost_queue *q, const order *o, uint8_t *status)
{
    bool copy = o->h.command == NBD_CMD_WRITE && v->terms.export->keeps;
    request *r = request_get(v->terms.pool, copy ? o->h.length : 0);

    r->conn = v;
    r->answer = answer;
    r->cookie = q->index << 16 | v->chain.head;
    r->status = status;
    r->memory = guest_memory_ref(v->memory);
    r->command = (nbd_command) o->h.command;
    r->offset = o->h.offset;
    r->length = o->h.length;
    r->no_hole = o->h.flags != 0;
    /* A guest that does not know of a cache cannot flush it. */
    r->fua = o->h.command != NBD_CMD_READ && o->h.command != NBD_CMD_FLUSH &&
             !VHOST_HAS(v, VIRTIO_BLK_F_FLUSH);
    if (copy)
        request_copy(r, o->data.iov, o->data.n);
    else
        request_place(r, o->data.iov, o->data.n);
    v->terms.submit(v->terms.opaque, r);
}

void
vhost_blk_request(vhost *v, vhost_queue *q)
{
    virtqueue_chain *c = &v->chain;
    buffers out = {c->iov, c->n_out}, in = {c->iov + c->n_out, c->n_in};
    struct virtio_blk_outhdr head;
    uint8_t *status = take_last(&in);
    uint32_t error;
    order o;

    if (status == NULL || !take_front(&out, &head, sizeof head)) {
        q->under_way--;
        q->q.broken = "a request without head or status";
        return; /* the next look at the queue tells */
    }
    o = understand(v, &head, &out, &in);
    error = !o.known ? NBD_ENOTSUP
            : o.done ? NBD_OK
                     : nbd_request_check(&o.h, v->terms.export);
    if (error != NBD_OK || o.done)
        end(v, q, c->head, v->memory, status, code_of(error), o.given);
    else
        submit(v, q, &o, status);
}
