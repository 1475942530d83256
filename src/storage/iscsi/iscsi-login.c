/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Login PDUs there and back, one at a time.  Reads exactly what belongs to
 * the login and nothing behind it, so that whoever takes the connection over
 * starts at a PDU.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/patience.h"
#include "iscsi-login.h"
#include "base/timeouts.h"
#include "ways.h"

#define ROUNDS_MAX 32    /* PDUs of a target that never comes to an end */
#define TEXT_MAX   65536 /* bytes of one answer, all its PDUs together */
#define FIRST_SN   1
#define TAG        1

/* --- bytes --------------------------------------------------------------- */

static bool
fail(GError **error, int code, const char *why)
{
    return qm__fail(error, code, "%s", why);
}

bool
qm__iscsi_wait(int fd, short events, int64_t deadline, GError **error)
{
    struct pollfd p = {.fd = fd, .events = events};
    int n = qm__patience_poll(&p, 1, deadline);

    if (n < 0)
        return fail(error, QM_ERROR_IO, g_strerror(errno));
    return n > 0 || fail(error, QM_ERROR_TIMEOUT, "no answer in time");
}

bool
qm__iscsi_send(int fd, const uint8_t *p, size_t length, int64_t deadline,
               GError **error)
{
    while (length > 0) {
        ssize_t n = send(fd, p, length, MSG_NOSIGNAL | MSG_DONTWAIT);

        if (n < 0 && errno != EAGAIN && errno != EINTR)
            return fail(error, QM_ERROR_IO, g_strerror(errno));
        if (n > 0) {
            p += n;
            length -= (size_t) n;
        } else if (!qm__iscsi_wait(fd, POLLOUT, deadline, error)) {
            return false;
        }
    }
    return true;
}

static bool
receive_all(int fd, uint8_t *p, size_t length, int64_t deadline, GError **error)
{
    while (length > 0) {
        ssize_t n = recv(fd, p, length, MSG_DONTWAIT);

        if (n == 0)
            return fail(error, QM_ERROR_IO, "it closed the connection");
        if (n < 0 && errno != EAGAIN && errno != EINTR)
            return fail(error, QM_ERROR_IO, g_strerror(errno));
        if (n > 0) {
            p += n;
            length -= (size_t) n;
        } else if (!qm__iscsi_wait(fd, POLLIN, deadline, error)) {
            return false;
        }
    }
    return true;
}

/* --- PDUs ---------------------------------------------------------------- */

static bool
send_pdu(int fd, const qm_login_identity *identity, uint8_t flags,
         uint32_t exp_stat_sn, const GByteArray *text, int64_t deadline,
         GError **error)
{
    size_t padded = text->len + qm__pdu_pad(text->len);
    g_autofree uint8_t *pdu = g_malloc0(QM_BHS + padded);
    bool ok;

    pdu[0] = QM_OP_LOGIN | QM_OP_IMMEDIATE;
    pdu[QM_AT_FLAGS] = flags;
    qm__put_be24(pdu + QM_AT_LENGTH, text->len);
    memcpy(pdu + QM_AT_ISID, identity->isid, QM_ISID);
    qm__put_be32(pdu + QM_AT_TAG, TAG);
    qm__put_be32(pdu + QM_AT_CMD_SN, FIRST_SN);
    qm__put_be32(pdu + QM_AT_EXP_STAT_SN, exp_stat_sn);
    if (text->len > 0)
        memcpy(pdu + QM_BHS, text->data, text->len);
    ok = qm__iscsi_send(fd, pdu, QM_BHS + padded, deadline, error);
    explicit_bzero(pdu, QM_BHS + padded);
    return ok;
}

/* @bhs: filled; the text is added to @text. */
static bool
receive_pdu(int fd, uint8_t *bhs, GByteArray *text, int64_t deadline,
            GError **error)
{
    uint32_t length, padded;
    guint at = text->len;

    if (!receive_all(fd, bhs, QM_BHS, deadline, error))
        return false;
    length = qm__get_be24(bhs + QM_AT_LENGTH);
    padded = length + qm__pdu_pad(length);
    if ((bhs[0] & QM_OP_MASK) != QM_OP_LOGIN_RESPONSE || bhs[QM_AT_AHS] != 0 ||
        length > QM_LOGIN_PDU_MAX || at + length > TEXT_MAX ||
        qm__get_be32(bhs + QM_AT_TAG) != TAG)
        return fail(error, QM_ERROR_INVALID,
                    "its answer is not a login response");
    if (length == 0)
        return true;
    g_byte_array_set_size(text, at + padded);
    if (!receive_all(fd, text->data + at, padded, deadline, error))
        return false;
    g_byte_array_set_size(text, at + length);
    return true;
}

bool
qm__iscsi_refused(const uint8_t *bhs, const char *text, size_t length,
                  qm_login_refusal *ret_refusal, GError **error)
{
    int status = bhs[QM_AT_LOGIN_CLASS] << 8 | bhs[QM_AT_LOGIN_DETAIL];

    ret_refusal->status = status;
    if (bhs[QM_AT_LOGIN_CLASS] == QM_LOGIN_CLASS_REDIRECT)
        ret_refusal->redirect =
            g_strdup(qm__text_value(text, length, "TargetAddress"));
    return qm__fail(error, QM_ERROR_IO, "status %04x", status);
}

typedef struct {
    int fd;
    const qm_login_identity *identity;
    int64_t deadline;
    qm_login_session session;
    qm_login_refusal refusal;
    uint8_t bhs[QM_BHS]; /* last answer */
    GByteArray *text;    /* its text */
} dialogue;

/* One text out, one whole text back.  A long one comes in several PDUs, each
 * to be asked for. */
static bool
exchange(dialogue *d, uint8_t flags, const GByteArray *out, GError **error)
{
    static const GByteArray nothing = {NULL, 0};
    uint8_t stay = flags & (uint8_t) ~(QM_LOGIN_TRANSIT | 3);
    const uint8_t *bhs = d->bhs;

    g_byte_array_set_size(d->text, 0);
    for (int i = 0; i < ROUNDS_MAX; i++) {
        if (!send_pdu(d->fd, d->identity, i == 0 ? flags : stay,
                      d->session.exp_stat_sn, i == 0 ? out : &nothing,
                      d->deadline, error) ||
            !receive_pdu(d->fd, d->bhs, d->text, d->deadline, error))
            return false;
        if (bhs[QM_AT_LOGIN_CLASS] != 0)
            return qm__iscsi_refused(bhs, (const char *) d->text->data,
                                     d->text->len, &d->refusal, error);
        d->session.exp_stat_sn = qm__get_be32(bhs + QM_AT_STAT_SN) + 1;
        d->session.max_cmd_sn = qm__get_be32(bhs + QM_AT_MAX_CMD_SN);
        if (!(bhs[QM_AT_FLAGS] & QM_LOGIN_CONTINUE))
            break;
    }
    if (d->text->len > 0 && d->text->data[d->text->len - 1] != '\0')
        g_byte_array_append(d->text, (const uint8_t *) "", 1);
    return true;
}

/* A transit that we did not ask for, or to elsewhere, would leave both sides
 * in different stages. */
static bool
is_transit(const dialogue *d, uint8_t asked, bool *ret_transit, GError **error)
{
    uint8_t is = d->bhs[QM_AT_FLAGS];

    *ret_transit = (is & QM_LOGIN_TRANSIT) != 0;
    if (!*ret_transit ||
        ((asked & QM_LOGIN_TRANSIT) != 0 && (is & 3) == (asked & 3)))
        return true;
    return fail(error, QM_ERROR_INVALID, "it skips a stage of the login");
}

static bool
talk(dialogue *d, GError **error)
{
    g_autoptr(GByteArray) out = g_byte_array_new();
    qm_login_talk t;
    bool transit = false;

    qm__login_talk_init(&t, d->identity);
    for (int i = 0; i < ROUNDS_MAX; i++) {
        uint8_t flags = 0;

        g_byte_array_set_size(out, 0);
        if (!qm__login_talk_next(&t, (const char *) d->text->data, d->text->len,
                                 transit, out, &flags, error))
            return false;
        if (t.step == QM_LOGIN_DONE) {
            d->session.terms = t.terms;
            d->session.cmd_sn = FIRST_SN;
            return true;
        }
        if (!exchange(d, flags, out, error) ||
            !is_transit(d, flags, &transit, error))
            return false;
    }
    return fail(error, QM_ERROR_INVALID, "the login does not complete");
}

bool
qm__iscsi_login(int fd, const qm_login_identity *identity, int64_t deadline,
                qm_login_session *ret_session, qm_login_refusal *ret_refusal,
                GError **error)
{
    dialogue d = {.fd = fd, .identity = identity, .deadline = deadline};
    bool ok;

    d.text = g_byte_array_new();
    ok = talk(&d, error);
    g_byte_array_free(d.text, TRUE);
    if (ok)
        *ret_session = d.session;
    else
        *ret_refusal = d.refusal;
    return ok;
}

/* --- connecting ---------------------------------------------------------- */

bool
qm__iscsi_await_connection(int fd, int64_t deadline, GError **error)
{
    int code;

    if (!qm__iscsi_wait(fd, POLLOUT, deadline, error))
        return false;
    code = qm__way_error(fd);
    return code == 0 || fail(error, QM_ERROR_IO, g_strerror(code));
}

bool
qm__iscsi_connect(const char *portal, int64_t deadline, int *ret_fd,
                  GError **error)
{
    int on = 1;
    int fd = qm__way_begin(portal);

    if (fd < 0)
        return fail(error, QM_ERROR_IO, g_strerror(errno));
    /* Only a faster way: failure is fine. */
    (void) setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    if (qm__iscsi_await_connection(fd, deadline, error)) {
        *ret_fd = fd;
        return true;
    }
    close(fd);
    return false;
}
