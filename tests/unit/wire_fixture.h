/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef WIRE_FIXTURE_H
#define WIRE_FIXTURE_H

/*
 * Our half of an iSCSI session, and a target that the test speaks for.
 */
#include <fcntl.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include "unit.h"
#include "base/crc32c.h"
#include "storage/iscsi/iscsi-wire.h"

#define SN       1     /* first CmdSN and StatSN */
#define WINDOW   32    /* commands */
#define ROOM     65536 /* bytes of a caller's buffer */
#define GUARD    64    /* bytes around it that nobody may touch */
#define BURST    8192  /* immediate data */
#define PIECE    4096  /* data of one PDU to the target */
#define FILLERS  10    /* reads before the write that does not fit */
#define GOOD     0
#define CONFLICT 0x18
#define CHECK    0x02

static bool digests; /* both sides send them */

typedef struct {
    qm_wire *w;
    int target; /* the other end */
    uint32_t stat_sn;
} session;

typedef struct {
    qm_wire_task task;
    struct iovec iov[3];
    uint8_t memory[GUARD + ROOM + GUARD];
    unsigned answered;
    qm_wire_answer answer;
} request;

static inline void
begin_with(session *s, uint32_t window)
{
    const qm_login_session login = {
        .terms = {.send_max = PIECE,
                  .first_burst = BURST,
                  .max_burst = ROOM,
                  .immediate = true,
                  .header_digest = digests,
                  .data_digest = digests},
        .cmd_sn = SN,
        .max_cmd_sn = SN + window - 1,
        .exp_stat_sn = SN,
    };
    int ends[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    assert_int_equal(fcntl(ends[0], F_SETFL, O_NONBLOCK), 0);
    assert_int_equal(fcntl(ends[1], F_SETFL, O_NONBLOCK), 0);
    s->w = qm__wire_new(ends[0], &login, 1);
    s->target = ends[1];
    s->stat_sn = SN;
}

static inline void
begin(session *s)
{
    begin_with(s, WINDOW);
}

static inline void
end(session *s)
{
    qm__wire_free(s->w);
    close(s->target);
}

static inline void
on_answer(void *opaque, const qm_wire_answer *answer)
{
    request *r = opaque;

    r->answered++;
    r->answer = *answer;
}

/* Three pieces, the way a guest's memory comes. */
static inline request *
ask(session *s, qm_wire_way way, uint32_t length)
{
    request *r = g_new0(request, 1);
    uint8_t *data = r->memory + GUARD;
    uint32_t third = length / 3;

    memset(r->memory, 0xee, sizeof r->memory);
    if (way == QM_WIRE_WRITE)
        for (uint32_t i = 0; i < length; i++)
            data[i] = (uint8_t) (i * 7 + i / 256);
    r->iov[0] = (struct iovec){data, third};
    r->iov[1] = (struct iovec){data + third, third};
    r->iov[2] = (struct iovec){data + 2 * third, length - 2 * third};
    r->task.cdb[0] = (uint8_t) (0x80 + way);
    r->task.way = way;
    r->task.length = length;
    r->task.iov = r->iov;
    r->task.n_iov = 3;
    r->task.answered = on_answer;
    r->task.opaque = r;
    qm__wire_submit(s->w, &r->task);
    return r;
}

static inline void
check_guards(const request *r)
{
    for (int i = 0; i < GUARD; i++) {
        assert_int_equal(r->memory[i], 0xee);
        assert_int_equal(r->memory[GUARD + ROOM + i], 0xee);
    }
}

/* --- the target ---------------------------------------------------------- */

/* The next PDU that we sent, padding taken off; its data in @data. */
static inline uint32_t
take(session *s, uint8_t *bhs, uint8_t *data, uint32_t room)
{
    uint32_t length, padded;
    uint8_t all[ROOM + 4], digest[QM_DIGEST];

    assert_true(qm__wire_send(s->w));
    assert_int_equal(recv(s->target, bhs, QM_BHS, MSG_WAITALL), QM_BHS);
    if (digests) {
        assert_int_equal(recv(s->target, digest, QM_DIGEST, MSG_WAITALL),
                         QM_DIGEST);
        assert_true(qm__is_digest(digest, qm__crc32c(0, bhs, QM_BHS)));
    }
    length = qm__get_be24(bhs + QM_AT_LENGTH);
    padded = length + qm__pdu_pad(length);
    assert_true(length <= room && padded <= sizeof all);
    if (padded > 0)
        assert_int_equal(recv(s->target, all, padded, MSG_WAITALL), padded);
    if (digests && padded > 0) {
        assert_int_equal(recv(s->target, digest, QM_DIGEST, MSG_WAITALL),
                         QM_DIGEST);
        assert_true(qm__is_digest(digest, qm__crc32c(0, all, padded)));
    }
    if (length > 0)
        memcpy(data, all, length);
    return length;
}

static inline void
take_command(session *s, uint8_t *bhs)
{
    uint8_t data[BURST];

    (void) take(s, bhs, data, sizeof data);
    assert_int_equal(bhs[0], QM_OP_COMMAND);
}

static inline void
make(session *s, uint8_t *bhs, uint8_t opcode, uint8_t flags, uint32_t tag,
     uint32_t length)
{
    memset(bhs, 0, QM_BHS);
    bhs[0] = opcode;
    bhs[QM_AT_FLAGS] = flags;
    qm__put_be24(bhs + QM_AT_LENGTH, length);
    qm__put_be32(bhs + QM_AT_TAG, tag);
    qm__put_be32(bhs + QM_AT_STAT_SN, s->stat_sn);
    qm__put_be32(bhs + QM_AT_EXP_CMD_SN, SN);
    qm__put_be32(bhs + QM_AT_MAX_CMD_SN, SN + WINDOW);
}

static inline void
put_digest(GByteArray *out, guint from)
{
    uint8_t digest[QM_DIGEST];

    if (!digests || from == out->len)
        return;
    qm__put_digest(digest, qm__crc32c(0, out->data + from, out->len - from));
    g_byte_array_append(out, digest, QM_DIGEST);
}

static inline void
put_pdu(GByteArray *out, const uint8_t *bhs, const uint8_t *data)
{
    guint from = out->len;
    static const uint8_t zeros[4];
    uint32_t length = qm__get_be24(bhs + QM_AT_LENGTH);

    g_byte_array_append(out, bhs, QM_BHS);
    put_digest(out, from);
    from = out->len;
    if (length > 0)
        g_byte_array_append(out, data, length);
    g_byte_array_append(out, zeros, qm__pdu_pad(length));
    put_digest(out, from);
}

static inline void
put_data_in(session *s, GByteArray *out, uint32_t tag, uint32_t offset,
            const uint8_t *data, uint32_t length, bool last)
{
    uint8_t bhs[QM_BHS];

    make(s, bhs, QM_OP_DATA_IN,
         last ? QM_PDU_FINAL | QM_DATA_STATUS : QM_PDU_FINAL, tag, length);
    qm__put_be32(bhs + QM_AT_OFFSET, offset);
    qm__put_be32(bhs + QM_AT_TARGET_TAG, QM_TAG_NONE);
    put_pdu(out, bhs, data);
    s->stat_sn += last;
}

static inline void
put_response(session *s, GByteArray *out, uint32_t tag, uint8_t status,
             const uint8_t *sense, uint32_t length)
{
    uint8_t bhs[QM_BHS], data[64] = {0};

    make(s, bhs, QM_OP_RESPONSE, QM_PDU_FINAL, tag,
         sense != NULL ? length + 2 : 0);
    bhs[QM_AT_STATUS] = status;
    data[1] = (uint8_t) length;
    if (sense != NULL)
        memcpy(data + 2, sense, length);
    put_pdu(out, bhs, data);
    s->stat_sn++;
}

/* In pieces of @piece bytes; false: the session is lost. */
static inline bool
deliver(session *s, const GByteArray *bytes, guint piece)
{
    for (guint at = 0; at < bytes->len; at += piece) {
        guint n = MIN(piece, bytes->len - at);

        assert_int_equal(write(s->target, bytes->data + at, n), n);
        if (!qm__wire_receive(s->w))
            return false;
    }
    return true;
}

#endif
