/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libiscsi reports neither the status of a refused login nor the negotiated
 * parameters, and it completes a login whose parameters it cannot honour.  So
 * each login response is inspected in the socket's buffer before libiscsi reads
 * it.  The invariant: libiscsi gets a session only if it supports everything
 * that the target asked for.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/secret.h"
#include "libiscsi-login.h"
#include "libiscsi-tap.h"

#define STEPS_MAX      64  /* for a target that never comes to an end */
#define NAME_MAX_BYTES 223 /* RFC 7143; libiscsi truncates near 240 */

/* Writes are split into commands that carry all their data, which saves a round
 * trip per R2T, if the target accepts at least this much immediate data.
 *
 * Before 1.20.0, libiscsi drops the session if the target pings it while data
 * for an R2T is queued.  It must never get an R2T during bulk writes, so it
 * splits them into smaller commands as well. */
#if defined(HAVE_DECL_ISCSI_FORCE_RECONNECT) && HAVE_DECL_ISCSI_FORCE_RECONNECT
#define R2T_IS_SAFE true
#define SPLIT_MIN   QM_IMMEDIATE_TUNED
#else
#define R2T_IS_SAFE false
#define SPLIT_MIN   (64 * 1024u)
#endif

#if defined(HAVE_DECL_ISCSI_SET_DATA_DIGEST) && HAVE_DECL_ISCSI_SET_DATA_DIGEST
#define CAN_OFFER_DIGEST 1
#else
#define CAN_OFFER_DIGEST 0
#endif

#if defined(HAVE_DECL_ISCSI_SET_AUTH) && HAVE_DECL_ISCSI_SET_AUTH
#define HAS_SHA256 1
#else
#define HAS_SHA256 0
#endif

typedef struct {
    qm_login_attempt *attempt;
    struct iscsi_context *iscsi;
    bool sha256;     /* offer it instead of MD5 */
    bool done;       /* libiscsi has called back … */
    int status;      /* … with this */
    bool chap;       /* the target has chosen CHAP … */
    bool challenged; /* … and accepted the algorithm */
    bool negotiated; /* the target has answered about digests */
    qm_login_terms terms;
    qm_tap tap;
} login;

static bool
unsupported(GError **error, const char *why)
{
    return qm__fail(error, QM_ERROR_UNSUPPORTED, "libiscsi: %s", why);
}

/* --- the context --------------------------------------------------------- */

struct iscsi_context *
qm__libiscsi_context(const char *initiator)
{
    struct iscsi_context *iscsi = iscsi_create_context(initiator);
    char any_interface[] = "";

    if (iscsi == NULL)
        return NULL;
    iscsi_set_noautoreconnect(iscsi, 1);
    /* Undo what the environment has set; these are libiscsi's defaults. */
    iscsi_set_log_fn(iscsi, NULL);
    iscsi_set_log_level(iscsi, 0);
    iscsi_set_bind_interfaces(iscsi, any_interface);
    iscsi_set_tcp_user_timeout(iscsi, 0);
    iscsi_set_tcp_syncnt(iscsi, 0);
    iscsi_set_tcp_keepidle(iscsi, 30);
    iscsi_set_tcp_keepintvl(iscsi, 30);
    iscsi_set_tcp_keepcnt(iscsi, 3);
    return iscsi;
}

/* The secret is the first line. */
static void
set_credentials(struct iscsi_context *iscsi, const qm_login_identity *id)
{
    char *secret = g_strndup(id->secret, strcspn(id->secret, "\n"));

    (void) iscsi_set_initiator_username_pwd(iscsi, id->user, secret);
    qm__secret_free(secret);
}

/* The setters fail only for a context that is logged in. */
static void
configure(const login *l)
{
    const qm_login_identity *id = &l->attempt->identity;

    (void) iscsi_set_isid_random(l->iscsi, qm__get_be24(id->isid + 1),
                                 (uint32_t) id->isid[4] << 8 | id->isid[5]);
    (void) iscsi_set_targetname(l->iscsi, id->target);
    (void) iscsi_set_session_type(l->iscsi, ISCSI_SESSION_NORMAL);
    (void) iscsi_set_initial_r2t(l->iscsi, ISCSI_INITIAL_R2T_YES);
    if (id->user != NULL)
        set_credentials(l->iscsi, id);
#if CAN_OFFER_DIGEST
    (void) iscsi_set_data_digest(l->iscsi, ISCSI_DATA_DIGEST_NONE_CRC32C);
#endif
#if HAS_SHA256
    iscsi_set_auth(l->iscsi, l->sha256 ? ISCSI_CHAP_SHA_256 : ISCSI_CHAP_MD5);
#endif
}

/* --- libiscsi's requests ------------------------------------------------- */

/* Lets libiscsi write its request to a socket pair that stands in for the
 * connection meanwhile.  Returns the request's length, or -1. */
static ssize_t
capture_request(const login *l, uint8_t *pdu, size_t size)
{
    const int fd = iscsi_get_fd(l->iscsi);
    int connection, pair[2];
    ssize_t n = -1;

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
        return -1;
    connection = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    if (connection >= 0 && dup3(pair[0], fd, O_CLOEXEC) >= 0) {
        bool written = iscsi_service(l->iscsi, POLLOUT) >= 0;

        if (dup3(connection, fd, O_CLOEXEC) >= 0 && written)
            n = recv(pair[1], pdu, size, MSG_DONTWAIT);
    }
    if (connection >= 0)
        close(connection);
    close(pair[0]);
    close(pair[1]);
    return n;
}

/* A libiscsi without data digests offers only "None", and tgt accepts that even
 * if it is configured to use them.  CRC32C is added to the offer, so that such
 * a target says so and gets the built-in initiator. */
static bool
send_with_digest_offer(const login *l, GError **error)
{
    static const char offer[] = "DataDigest=None", more[] = ",CRC32C";
    const size_t added = sizeof more - 1;
    uint8_t pdu[QM_BHS + QM_LOGIN_PDU_MAX] = {0};
    ssize_t n = capture_request(l, pdu, sizeof pdu - added - 3);
    uint32_t length = qm__get_be24(pdu + QM_AT_LENGTH);
    uint8_t *at;

    if (n != (ssize_t) (QM_BHS + length + qm__pdu_pad(length)))
        return unsupported(error, "its login request cannot be read");
    at = memmem(pdu + QM_BHS, length, offer, sizeof offer);
    if (at != NULL) {
        at += sizeof offer - 1;
        memmove(at + added, at, (size_t) (pdu + QM_BHS + length - at));
        memcpy(at, more, added);
        length += (uint32_t) added;
        qm__put_be24(pdu + QM_AT_LENGTH, length);
    }
    return qm__iscsi_send(iscsi_get_fd(l->iscsi), pdu,
                          QM_BHS + length + qm__pdu_pad(length),
                          l->attempt->deadline, error);
}

/* --- the target's responses ---------------------------------------------- */

/* Waits for @length bytes, and copies them without consuming them. */
static bool
peek(const login *l, uint8_t *buf, int length, GError **error)
{
    const int fd = iscsi_get_fd(l->iscsi), one = 1;
    bool ok;

    /* If this fails, the result is a short read. */
    (void) setsockopt(fd, SOL_SOCKET, SO_RCVLOWAT, &length, sizeof length);
    ok = qm__iscsi_wait(fd, POLLIN, l->attempt->deadline, error);
    if (setsockopt(fd, SOL_SOCKET, SO_RCVLOWAT, &one, sizeof one) < 0 && ok)
        return unsupported(error, g_strerror(errno));
    return ok &&
           (recv(fd, buf, (size_t) length, MSG_PEEK | MSG_DONTWAIT) == length ||
            unsupported(error, "the target closed the connection"));
}

/* false: the target may be refusing what libiscsi has offered. */
static bool
is_final(const login *l, int status)
{
    switch (status) {
    case QM_LOGIN_AUTHENTICATION:
        return l->attempt->identity.user == NULL || l->challenged;
    case QM_LOGIN_AUTHORIZATION:
    case QM_LOGIN_NOT_FOUND:
    case QM_LOGIN_REMOVED:
    case QM_LOGIN_TOO_MANY:
    case QM_LOGIN_UNAVAILABLE:
    case QM_LOGIN_NO_RESOURCES:
        return true;
    default:
        return status >> 8 == QM_LOGIN_CLASS_REDIRECT;
    }
}

static bool
check_security(login *l, const char *text, size_t length, GError **error)
{
    const char *algorithm = qm__text_value(text, length, "CHAP_A");
    const char *challenge = qm__text_value(text, length, "CHAP_C");

    if (g_strcmp0(qm__text_value(text, length, "AuthMethod"), "CHAP") == 0)
        l->chap = true;
    if (algorithm != NULL && strcmp(algorithm, l->sha256 ? "7" : "5") != 0)
        return unsupported(error, "the target needs another CHAP algorithm");
    if (challenge == NULL)
        return true;
    l->challenged = true;
    return (g_str_has_prefix(challenge, "0x") && strlen(challenge) % 2 == 0) ||
           unsupported(error, "the CHAP challenge is not hexadecimal");
}

static bool
check_terms(login *l, const char *text, size_t length, GError **error)
{
    g_autoptr(GError) why = NULL;

    if (!qm__login_terms_update(&l->terms, text, length, &why))
        return unsupported(error, why->message);
    /* libiscsi has them from 1.20.1 on, but drops the session whenever a digest
     * arrives later than its data (seen in 1.20.3). */
    if (l->terms.data_digest)
        return unsupported(error, "the target requires data digests");
    /* Without an answer, libiscsi would assume that there are digests. */
    if (qm__text_value(text, length, "HeaderDigest") != NULL &&
        qm__text_value(text, length, "DataDigest") != NULL)
        l->negotiated = true;
    return true;
}

static bool
inspect_response(login *l, GError **error)
{
    uint8_t pdu[QM_BHS + QM_LOGIN_PDU_MAX];
    const char *text = (const char *) pdu + QM_BHS;
    uint32_t length;
    uint8_t flags;
    int status;

    if (!peek(l, pdu, QM_BHS, error))
        return false;
    length = qm__get_be24(pdu + QM_AT_LENGTH);
    flags = pdu[QM_AT_FLAGS];
    if ((pdu[0] & QM_OP_MASK) != QM_OP_LOGIN_RESPONSE || pdu[QM_AT_AHS] != 0 ||
        length > QM_LOGIN_PDU_MAX || (flags & QM_LOGIN_CONTINUE) != 0)
        return unsupported(error, "the login response is not a single PDU");
    if (!peek(l, pdu, (int) (QM_BHS + length + qm__pdu_pad(length)), error))
        return false;
    status = pdu[QM_AT_LOGIN_CLASS] << 8 | pdu[QM_AT_LOGIN_DETAIL];
    if (status != 0 && !is_final(l, status))
        return unsupported(error, "the target refuses what it offers");
    if (status != 0)
        return qm__iscsi_refused(pdu, text, length, &l->attempt->refusal,
                                 error);
    if ((flags & QM_LOGIN_STAGE) == 0)
        return check_security(l, text, length, error);
    return check_terms(l, text, length, error);
}

/* --- the steps ----------------------------------------------------------- */

static void
on_done(struct iscsi_context *iscsi, int status, void *data, void *opaque)
{
    login *l = opaque;

    l->done = true;
    l->status = status;
}

/* Sends or receives once. */
static bool
step(login *l, bool logging_in, GError **error)
{
    short event = iscsi_which_events(l->iscsi) & POLLOUT ? POLLOUT : POLLIN;

    if (!qm__iscsi_wait(iscsi_get_fd(l->iscsi), event, l->attempt->deadline,
                        error))
        return false;
    if (logging_in && event == POLLOUT && !CAN_OFFER_DIGEST)
        return send_with_digest_offer(l, error);
    if (logging_in && event == POLLIN && !inspect_response(l, error))
        return false;
    if (qm__tap_service(&l->tap, l->iscsi, event) < 0)
        return unsupported(error, iscsi_get_error(l->iscsi));
    return !logging_in || event != POLLIN || qm__tap_header(&l->tap) != NULL ||
           unsupported(error, "this program cannot check what it receives");
}

/* Runs libiscsi until it calls on_done(). */
static bool
complete(login *l, bool logging_in, GError **error)
{
    l->done = false;
    for (int i = 0; !l->done; i++) {
        if (i == STEPS_MAX)
            return unsupported(error, "the login does not complete");
        if (!step(l, logging_in, error))
            return false;
    }
    return l->status == SCSI_STATUS_GOOD ||
           unsupported(error, iscsi_get_error(l->iscsi));
}

static bool
connect_portal(login *l, GError **error)
{
    qm_login_attempt *a = l->attempt;

    if (iscsi_connect_async(l->iscsi, a->portal, on_done, l) != 0)
        return unsupported(error, iscsi_get_error(l->iscsi));
    /* A child process that inherited it would keep the session alive. */
    (void) fcntl(iscsi_get_fd(l->iscsi), F_SETFD, FD_CLOEXEC);
    a->connected = qm__iscsi_await_connection(iscsi_get_fd(l->iscsi),
                                              a->connect_by, error);
    return a->connected && complete(l, false, error);
}

static bool
negotiate(login *l, GError **error)
{
    if (iscsi_login_async(l->iscsi, on_done, l) != 0)
        return unsupported(error, iscsi_get_error(l->iscsi));
    return complete(l, true, error) &&
           (l->negotiated || unsupported(error, "the target ignores digests"));
}

static uint32_t
max_write(const login *l)
{
    uint32_t immediate = qm__login_immediate(&l->terms);

    return immediate >= SPLIT_MIN ? immediate : 0;
}

/* Logs out of a session that is of no use, so that it does not count against
 * the target's limit when the built-in initiator logs in. */
static bool
check_writes(login *l, GError **error)
{
    if (R2T_IS_SAFE || !l->attempt->bulk_writes || max_write(l) > 0)
        return true;
    if (iscsi_logout_async(l->iscsi, on_done, l) == 0)
        (void) complete(l, false, NULL); /* else closing ends the session */
    return unsupported(error, "before version 1.20.0 it needs a target that "
                              "accepts 64 KiB of immediate data");
}

static bool
log_in(login *l, qm_link **ret_link, GError **error)
{
    bool ok;

    l->iscsi = qm__libiscsi_context(l->attempt->identity.initiator);
    if (l->iscsi == NULL)
        return unsupported(error, "the initiator name is not usable");
    l->terms = qm__login_default_terms;
    configure(l);
    ok = connect_portal(l, error) && negotiate(l, error) &&
         check_writes(l, error);
    /* It never logs in again.  An empty name would clear only one byte. */
    (void) iscsi_set_initiator_username_pwd(l->iscsi, "-", "-");
    if (!ok) {
        (void) iscsi_destroy_context(l->iscsi); /* always 0 */
        return false;
    }
    *ret_link = qm__link_libiscsi(l->iscsi, &l->terms, l->attempt->lun);
    (*ret_link)->max_write = max_write(l);
    return true;
}

/* libiscsi's mutual CHAP needs the target's user name, which quickmig's secrets
 * do not hold, and takes its challenge from rand(). */
static bool
check_identity(const qm_login_identity *id, GError **error)
{
    if (strlen(id->initiator) > NAME_MAX_BYTES ||
        strlen(id->target) > NAME_MAX_BYTES)
        return unsupported(error, "an iSCSI name is too long");
    if (id->user == NULL)
        return true;
    if (qm__login_target_secret(id) != NULL)
        return unsupported(error, "it is not used for mutual CHAP");
    return strcspn(id->secret, "\n") > 0 ||
           unsupported(error, "the CHAP secret is empty");
}

bool
qm__libiscsi_login(qm_login_attempt *attempt, qm_link **ret_link,
                   GError **error)
{
    login l = {.attempt = attempt};
    g_autoptr(GError) why = NULL;

    if (!check_identity(&attempt->identity, error))
        return false;
    if (log_in(&l, ret_link, &why))
        return true;
    /* libiscsi offers only one CHAP algorithm per login. */
    if (HAS_SHA256 && l.chap && !l.challenged &&
        g_error_matches(why, QM_ERROR, QM_ERROR_UNSUPPORTED)) {
        l = (login){.attempt = attempt, .sha256 = true};
        attempt->connect_by = attempt->deadline;
        return log_in(&l, ret_link, error);
    }
    return qm__propagate(error, &why);
}
