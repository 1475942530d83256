/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt's streams.  A stream that was not finished has failed, whatever was
 * sent: what could not be written there shows at its end.
 */
#include "config.h"
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>
#include "base/fail.h"
#include "upload.h"

#define PIECE SEND_PIECE
#define WAIT  200 /* ms: so often somebody may end it */

typedef struct {
    const send_host *host;
    virStreamPtr stream;
    send_meter meter;
    void *opaque;
} upload;

static bool
begin(upload *u, virStorageVolPtr volume, unsigned flags, GError **error)
{
    u->stream = virStreamNew(u->host->conn, 0);
    return (u->stream != NULL &&
            virStorageVolUpload(volume, u->stream, 0, 0, flags) == 0) ||
           send_failed(u->host, "opening a volume", error);
}

/* @ok: all was sent. */
static bool
end(upload *u, bool ok, GError **error)
{
    if (u->stream == NULL)
        return false;
    if (ok && virStreamFinish(u->stream) < 0)
        ok = send_failed(u->host, "writing a volume", error);
    else if (!ok)
        (void) virStreamAbort(u->stream); /* it has failed already */
    (void) virStreamFree(u->stream);
    return ok;
}

static bool
put(upload *u, const char *data, size_t length, GError **error)
{
    while (length > 0) {
        int n = virStreamSend(u->stream, data, MIN(length, (size_t) PIECE));

        if (n < 0)
            return send_failed(u->host, "writing a volume", error);
        if (!u->meter(u->opaque, (uint64_t) n, error))
            return false;
        data += n;
        length -= (size_t) n;
    }
    return true;
}

static bool
put_hole(upload *u, off_t length, GError **error)
{
    return (virStreamSendHole(u->stream, length, 0) == 0 ||
            send_failed(u->host, "writing a volume", error)) &&
           u->meter(u->opaque, 0, error);
}

static bool
is_zero(const char *data, size_t length)
{
    return length > 0 && data[0] == 0 &&
           memcmp(data, data + 1, length - 1) == 0;
}

bool
send_upload(const send_host *host, virStorageVolPtr volume, send_reader *from,
            send_meter meter, void *opaque, GError **error)
{
    upload u = {.host = host, .meter = meter, .opaque = opaque};
    g_autofree char *buf = g_malloc(SEND_PIECE);
    bool ok = begin(&u, volume, VIR_STORAGE_VOL_UPLOAD_SPARSE_STREAM, error);
    uint64_t n;

    for (uint64_t at = 0; ok && at < send_reader_size(from); at += n) {
        bool hole;

        ok = send_reader_next(from, at, buf, &n, &hole, error);
        if (!ok)
            break;
        ok = hole ? put_hole(&u, (off_t) n, error)
             : is_zero(buf, (size_t) n)
                 ? put_hole(&u, (off_t) n, error) && meter(opaque, n, error)
                 : put(&u, buf, (size_t) n, error);
    }
    return end(&u, ok, error);
}

/* --- both sides ---------------------------------------------------------- */

/* Nothing, for whoever has no data at a place where the other one has some. */
static bool
same(const char *a, bool hole_a, const char *b, bool hole_b, size_t length)
{
    if (hole_a && hole_b)
        return true;
    if (hole_a || hole_b)
        return is_zero(hole_a ? b : a, length);
    return memcmp(a, b, length) == 0;
}

bool
send_compare(send_reader *a, send_reader *b, const char *name, send_meter meter,
             void *opaque, GError **error)
{
    g_autofree char *one = g_malloc(SEND_PIECE);
    g_autofree char *other = g_malloc(SEND_PIECE);
    uint64_t left_a = 0, left_b = 0, n_a = 0, n_b = 0, n;
    bool hole_a = true, hole_b = true;

    for (uint64_t at = 0; at < send_reader_size(a); at += n) {
        if (left_a == 0) {
            if (!send_reader_next(a, at, one, &n_a, &hole_a, error))
                return false;
            left_a = n_a;
        }
        if (left_b == 0) {
            if (!send_reader_next(b, at, other, &n_b, &hole_b, error))
                return false;
            left_b = n_b;
        }
        n = MIN(left_a, left_b);
        if (!same(one + (hole_a ? 0 : n_a - left_a), hole_a,
                  other + (hole_b ? 0 : n_b - left_b), hole_b, (size_t) n))
            return qm__fail(
                error, QM_ERROR_CORRUPT,
                "the copy of %s differs from the original, starting at "
                "byte %" PRIu64 "",
                name, at);
        left_a -= n;
        left_b -= n;
        if (!meter(opaque, 0, error))
            return false;
    }
    return true;
}

/* --- from a pipe --------------------------------------------------------- */

/* Up to the end of the pipe. */
static bool
pump(upload *u, int fd, GError **error)
{
    g_autofree char *buf = g_malloc(PIECE);

    for (;;) {
        struct pollfd p = {.fd = fd, .events = POLLIN};
        ssize_t n = read(fd, buf, PIECE);

        if (n == 0)
            return true;
        if (n < 0 && errno != EAGAIN && errno != EINTR)
            return qm__fail(error, QM_ERROR_IO, "reading a pipe: %s",
                            g_strerror(errno));
        if (n > 0 && !put(u, buf, (size_t) n, error))
            return false;
        if (n < 0 && (poll(&p, 1, WAIT) == 0) && !u->meter(u->opaque, 0, error))
            return false;
    }
}

bool
send_upload_pipe(const send_host *host, virStorageVolPtr volume,
                 const void *head, size_t length, int fd, send_meter meter,
                 void *opaque, GError **error)
{
    upload u = {.host = host, .meter = meter, .opaque = opaque};
    bool ok = begin(&u, volume, 0, error) && put(&u, head, length, error) &&
              pump(&u, fd, error);

    return end(&u, ok, error);
}
