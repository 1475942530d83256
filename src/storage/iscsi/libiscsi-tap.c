/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libiscsi reads PDUs until the socket is empty, so peeking beforehand would
 * miss those that arrive meanwhile, and relaying them would copy all data.  It
 * reads each header with recv(), though.  This file therefore defines recv()
 * for the whole program; outside qm__tap_service() it only passes the call on.
 *
 * Invariant: a header that was not seen is never assumed to be good.  Where
 * libiscsi does not get this recv(), as in the shared library, which does not
 * export it, the login falls back to the built-in initiator.
 */
#include "config.h"
#include <sys/socket.h>
#include <glib.h>
#include <iscsi/iscsi.h>
#include "libiscsi-tap.h"

static thread_local qm_tap *active;

/* libiscsi reads the data of a Data-In with readv(), all but the padding. */
static void
follow(qm_tap *tap, const void *data, size_t wanted, size_t length)
{
    if (tap->skip > 0) {
        tap->skip -= MIN(length, tap->skip);
        return;
    }
    if (tap->received == tap->size) {
        if (wanted != QM_BHS && wanted != sizeof tap->header)
            return;
        tap->size = wanted;
        tap->received = 0;
    }
    length = MIN(length, tap->size - tap->received);
    memcpy(tap->header + tap->received, data, length);
    tap->received += length;
    if (tap->received == tap->size &&
        (tap->header[0] & QM_OP_MASK) != QM_OP_DATA_IN) {
        uint32_t segment = qm__get_be24(tap->header + QM_AT_LENGTH);

        tap->skip = segment + qm__pdu_pad(segment);
    }
}

/* Under another name in C, because _FORTIFY_SOURCE defines recv() inline. */
ssize_t
qm__tap_recv(int fd, void *data, size_t size, int flags) __asm__("recv");

__attribute__((used, visibility("default"))) ssize_t
qm__tap_recv(int fd, void *data, size_t size, int flags)
{
    ssize_t n = recvfrom(fd, data, size, flags, NULL, NULL);

    if (n > 0 && active != NULL && active->fd == fd && !(flags & MSG_PEEK))
        follow(active, data, size, (size_t) n);
    return n;
}

int
qm__tap_service(qm_tap *tap, struct iscsi_context *iscsi, int revents)
{
    qm_tap *outer = active; /* a callback may use another session */
    int result;

    tap->fd = iscsi_get_fd(iscsi);
    active = tap;
    result = iscsi_service(iscsi, revents);
    active = outer;
    return result;
}

const uint8_t *
qm__tap_header(const qm_tap *tap)
{
    return tap->size > 0 && tap->received == tap->size ? tap->header : NULL;
}
