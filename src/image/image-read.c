/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Reading an image, also while another host still writes it.  A chunk is handed
 * on only after its checksum is right, and the end is believed only with the
 * digest.
 */
#include "config.h"
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/timeouts.h"
#include "image-ahead.h"
#include "image-outlet.h"

#define FOLLOW_MS 2 /* how often a chunk that is not there is looked for */

struct qm_image_reader {
    qm_ahead *log;
    uint8_t vm_uuid[QM_UUID_LEN];
    uint64_t image_id;
    uint64_t sequence; /* of the next chunk */
    uint64_t there;    /* where the log ends, as far as is known; 0: unknown */
    bool yields;       /* it reads one chunk at a time */
    /* of what was handed on: */
    uint64_t handed;    /* bytes of the log */
    uint64_t raw_total; /* bytes of the stream */
    GChecksum *digest;
    const qm_image_key *key; /* of image_secret; NULL: none */
    qm_image_cipher *cipher; /* from the first chunk on */
    qm_ring *locked_out;     /* see qm__image_reader_locked_out() */
    unsigned threads;        /* that may work for it */
    qm_outlet *outlet;       /* theirs; NULL: there are none */
    qm_unpack_room room;     /* without them */
};

qm_image_reader *
qm__image_reader_new(qm_store *store, const uint8_t *vm_uuid, uint64_t image_id)
{
    qm_image_reader *r = g_new0(qm_image_reader, 1);

    memcpy(r->vm_uuid, vm_uuid, QM_UUID_LEN);
    r->image_id = image_id;
    r->log = qm__ahead_new(store);
    r->digest = g_checksum_new(G_CHECKSUM_SHA256);
    return r;
}

static bool
damaged(const qm_image_reader *r, const char *what, GError **error)
{
    return qm__chunk_damaged(r->image_id, r->sequence, what, error);
}

/* --- encryption ---------------------------------------------------------- */

static bool
wrong_key(const qm_image_reader *r, const char *what, GError **error)
{
    return qm__fail(error, QM_ERROR_KEY, "saved state %" PRIu64 " %s",
                    r->image_id, what);
}

/* A key file that cannot be read at the moment is not a lost key. */
static bool
open_ring(qm_image_reader *r, const qm_chunk *c, const uint8_t *header,
          GError **error)
{
    g_autofree qm_ring *ring = g_new0(qm_ring, 1);
    g_autoptr(qm_node_key) own = NULL;
    g_autoptr(qm_image_key) key = NULL;
    g_autoptr(GError) why = NULL;

    qm__chunk_get_ring(header, ring);
    if (qm__node_key_read(NULL, &own, &why) &&
        qm__image_key_of_ring(ring, own, &key, &why))
        return qm__image_cipher_for(key, r->vm_uuid, c, &r->cipher, NULL) ||
               damaged(r, "its key ring is invalid", error);
    if (why->code == QM_ERROR_CORRUPT)
        return damaged(r, why->message, error);
    if (why->code != QM_ERROR_IO && r->locked_out == NULL)
        r->locked_out = g_steal_pointer(&ring);
    return qm__fail(error, QM_ERROR_KEY, "saved state %" PRIu64 " is kept: %s",
                    r->image_id, why->message);
}

/* Whoever can write to the vault must not be able to offer memory of their own
 * making: with a secret only what it encrypted is taken.  No failure here means
 * that the image is damaged. */
static bool
check_key(qm_image_reader *r, const qm_chunk *c, const uint8_t *header,
          GError **error)
{
    if (r->key != NULL && c->cipher != QM_CIPHER_AES_256_GCM)
        return wrong_key(r,
                         "is not encrypted with image_secret, which is set: it "
                         "is kept; if you know it to be right, start the VM "
                         "without image_secret",
                         error);
    if (c->cipher == QM_CIPHER_NONE)
        return r->cipher == NULL || damaged(r, "it is not encrypted", error);
    if (c->cipher == QM_CIPHER_RING)
        return r->cipher != NULL || open_ring(r, c, header, error);
    if (r->key == NULL)
        return wrong_key(r,
                         "is encrypted, and the resource has no image_secret: "
                         "it is kept",
                         error);
    return r->cipher != NULL ||
           qm__image_cipher_for(r->key, r->vm_uuid, c, &r->cipher, error);
}

/* --- chunks that come ---------------------------------------------------- */

/* The next chunk, whole.  Threads check it themselves, unless it may be that it
 * is only not there yet (@follow).  CORRUPT: it is not. */
static bool
next_chunk(qm_image_reader *r, bool follow, const qm_ahead_patience *p,
           qm_chunk *ret_chunk, const uint8_t **ret_payload, GError **error)
{
    const uint8_t *bytes;
    qm_chunk c;
    g_autoptr(GError) why = NULL;

    if (!qm__ahead_get(r->log, QM_CHUNK_HEADER, p, &bytes, error))
        return false;
    if (!qm__chunk_in(bytes, r->vm_uuid, &c, &why)) {
        if (follow || !g_error_matches(why, QM_ERROR, QM_ERROR_FORMAT))
            return damaged(r, why->message, error);
        return qm__propagate(error, &why);
    }
    if (c.image_id != r->image_id || c.sequence != r->sequence)
        return damaged(r, "it belongs to another saved state", error);
    if (!qm__ahead_get(r->log, qm__chunk_span(&c), p, &bytes, error))
        return false;
    if ((follow || r->outlet == NULL || (c.flags & QM_CHUNK_LAST)) &&
        !qm__chunk_is_whole(&c, bytes + QM_CHUNK_HEADER))
        return damaged(r, "checksum is wrong", error);
    *ret_chunk = c;
    *ret_payload = bytes + QM_CHUNK_HEADER;
    return true;
}

/* The writer has been caught up with: no more than the next header is looked at
 * until it is there, the writer needs the storage more. */
static bool
nap(qm_image_reader *r, int64_t waits_since, int64_t read_began,
    const qm_ahead_patience *p, GError **error)
{
    struct pollfd threads = {.fd = p->wake_fd, .events = POLLIN};
    int64_t ms = 2 * (qm__now() - read_began) / QM_MS;
    /* A pre-copy may stand still for long. */
    int64_t least =
        CLAMP((qm__now() - waits_since) / QM_MS / 25, FOLLOW_MS, 40);

    r->there = 0;
    (void) poll(&threads, 1,
                (int) MAX(MIN(ms, 10 * FOLLOW_MS),
                          least)); /* a signal may shorten it */
    return qm__ahead_may_wait(p, error) &&
           qm__ahead_seek(r->log, qm__ahead_position(r->log), p, error);
}

/* A read of what is not there yet wastes the link, so only the next header
 * shows how much may be read while chunk @c is being unpacked. */
static bool
prefetch(qm_image_reader *r, const qm_chunk *c, const qm_ahead_patience *p,
         GError **error)
{
    const uint8_t *header;
    qm_chunk next;

    if (!qm__ahead_peek(r->log, qm__chunk_span(c), p, &header, error))
        return false;
    return header == NULL || !qm__chunk_in(header, r->vm_uuid, &next, NULL) ||
           next.image_id != r->image_id || next.sequence != r->sequence + 1 ||
           qm__ahead_fetch(r->log, qm__chunk_span(c) + qm__chunk_span(&next),
                           error);
}

/* The next chunk, also if the writer has yet to write it. */
static bool
follow_chunk(qm_image_reader *r, bool follow, const qm_ahead_patience *p,
             qm_chunk *ret_chunk, const uint8_t **ret_payload, GError **error)
{
    int64_t since = qm__now();

    for (;;) {
        g_autoptr(GError) why = NULL;
        int64_t began = qm__now();

        qm__ahead_reach(r->log, follow ? r->there : UINT64_MAX);
        if (next_chunk(r, follow, p, ret_chunk, ret_payload, &why))
            return !follow || r->yields || (ret_chunk->flags & QM_CHUNK_LAST) ||
                   prefetch(r, ret_chunk, p, error);
        if (!follow || !g_error_matches(why, QM_ERROR, QM_ERROR_CORRUPT))
            return qm__propagate(error, &why);
        if (!nap(r, since, began, p, error))
            return false;
    }
}

/* --- chunks that go ------------------------------------------------------ */

static void
count(qm_image_reader *r, const qm_chunk *c)
{
    r->raw_total += c->raw_length;
    qm__digest_add(r->digest, c);
}

/* What have the threads done? */
static bool
look_at_outlet(void *looker, GError **error)
{
    qm_image_reader *r = looker;
    const qm_delivery *d;

    while (qm__outlet_next(r->outlet, &d, error)) {
        if (d == NULL)
            return true;
        count(r, &d->chunk);
        r->handed = d->position;
    }
    return false;
}

static bool
give_to_threads(qm_image_reader *r, const qm_chunk *c, bool follow,
                const qm_ahead_patience *p, GError **error)
{
    uint32_t span = qm__chunk_span(c);
    qm_delivery *d;

    while ((d = qm__outlet_room(r->outlet)) == NULL)
        if (!qm__ahead_wait(r->log, p, -1, error) ||
            !qm__ahead_may_wait(p, error))
            return false;
    qm__ahead_exchange(r->log, span, &d->buf);
    d->chunk = *c;
    d->checked = follow;
    d->position = qm__ahead_position(r->log) + span;
    d->cipher = r->cipher;
    qm__outlet_send(r->outlet);
    return true;
}

static bool
await_threads(qm_image_reader *r, const qm_ahead_patience *p, GError **error)
{
    while (r->outlet != NULL && !qm__outlet_is_idle(r->outlet))
        if (!qm__ahead_may_wait(p, error) ||
            (!qm__outlet_is_idle(r->outlet) &&
             !qm__ahead_wait(r->log, p, -1, error)))
            return false;
    return true;
}

static bool
check_last(qm_image_reader *r, const qm_chunk *c, GError **error)
{
    uint8_t digest[QM_DIGEST_LEN];

    if (!(c->flags & QM_CHUNK_LAST))
        return true;
    qm__digest_get(r->digest, digest);
    if (c->total_length != r->raw_total ||
        memcmp(digest, c->digest, QM_DIGEST_LEN) != 0)
        return damaged(r, "length or digest is wrong", error);
    return true;
}

static bool
write_out(qm_image_reader *r, int fd, const uint8_t *data, uint32_t length,
          const qm_ahead_patience *p, GError **error)
{
    while (length > 0) {
        ssize_t n = qm__pages_write(fd, data, length);

        if (n >= 0) {
            data += n;
            length -= (uint32_t) n;
        } else if (errno != EAGAIN && errno != EINTR) {
            return qm__fail(error, QM_ERROR_IO,
                            "handing the saved state to libvirt: %s",
                            g_strerror(errno));
        } else if (!qm__ahead_may_wait(p, error) ||
                   !qm__ahead_wait(r->log, p, fd, error)) {
            return false;
        }
    }
    return true;
}

/* By ourselves. */
static bool
hand_on(qm_image_reader *r, const qm_chunk *c, const uint8_t *payload, int fd,
        const qm_ahead_patience *p, GError **error)
{
    const uint8_t *raw;

    if (!qm__chunk_unpack(c, r->cipher, payload, &r->room, &raw, error) ||
        !await_threads(r, p, error))
        return false;
    count(r, c);
    if (!check_last(r, c, error) ||
        !write_out(r, fd, raw, c->raw_length, p, error))
        return false;
    r->handed = qm__ahead_position(r->log) + qm__chunk_span(c);
    return true;
}

static bool
read_all(qm_image_reader *r, int fd, bool follow, const qm_ahead_patience *p,
         GError **error)
{
    const uint8_t *payload = NULL;
    qm_chunk c;

    do {
        if (!qm__ahead_may_wait(p, error) ||
            !follow_chunk(r, follow, p, &c, &payload, error) ||
            !check_key(r, &c, payload - QM_CHUNK_HEADER, error))
            return false;
        if (r->outlet != NULL && !(c.flags & QM_CHUNK_LAST)
                ? !give_to_threads(r, &c, follow, p, error)
                : !hand_on(r, &c, payload, fd, p, error))
            return false;
        qm__ahead_advance(r->log, qm__chunk_span(&c));
        r->sequence++;
    } while (!(c.flags & QM_CHUNK_LAST));
    return true;
}

/* To receive a byte takes a processor about as long as everything else that is
 * done with it: half of the threads for the one, half for the other. */
static void
begin_threads(qm_image_reader *r, int fd)
{
    unsigned receive = qm__ahead_widen(r->log, r->threads / 2);

    if (r->threads > 0)
        r->outlet = qm__outlet_new(fd, r->threads - receive);
}

bool
qm__image_read_to(qm_image_reader *r, int fd, bool follow, int64_t deadline,
                  qm_keep_going keep_going, void *opaque, GError **error)
{
    qm_ahead_patience p = {.deadline = deadline,
                           .keep_going = keep_going,
                           .opaque = opaque,
                           .wake_fd = -1};
    GError *why = NULL;
    bool ok;

    begin_threads(r, fd);
    if (r->outlet != NULL) {
        p.look = look_at_outlet;
        p.looker = r;
        p.wake_fd = qm__outlet_fd(r->outlet);
    }
    ok = read_all(r, fd, follow, &p, &why);
    /* What comes before the damage is right, and on its way. */
    if (g_error_matches(why, QM_ERROR, QM_ERROR_CORRUPT) ||
        g_error_matches(why, QM_ERROR, QM_ERROR_KEY))
        (void) await_threads(r, &p, NULL);
    g_clear_pointer(&r->outlet, qm__outlet_free);
    if (!ok)
        g_propagate_error(error, why);
    return ok;
}

void
qm__image_reader_threads(qm_image_reader *r, unsigned threads)
{
    r->threads = threads;
}

void
qm__image_reader_decrypt(qm_image_reader *r, const qm_image_key *key)
{
    r->key = key;
}

const qm_ring *
qm__image_reader_locked_out(const qm_image_reader *r)
{
    return r->locked_out;
}

uint64_t
qm__image_read_bytes(const qm_image_reader *r)
{
    return r->handed;
}

void
qm__image_reader_is_there(qm_image_reader *r, uint64_t end, bool yields)
{
    r->there = yields ? 0 : end;
    r->yields = yields;
}

bool
qm__image_reader_stop(qm_image_reader *r)
{
    return qm__ahead_stop(r->log);
}

void
qm__image_reader_free(qm_image_reader *r)
{
    if (r == NULL || !qm__ahead_free(r->log))
        return; /* reads into its memory are still in flight: a leak */
    qm__unpack_room_clear(&r->room);
    qm__image_cipher_free(r->cipher);
    g_free(r->locked_out);
    g_checksum_free(r->digest);
    g_free(r);
}
