/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The way to a logged-in session, with a deadline for every part of it, names
 * included, and an error that says which part of the address was wrong.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include "lun-internal.h"
#include "ways.h"

#define REDIRECTS_MAX 4
#define STRING_MAX    255 /* libiscsi cuts longer names off, unasked */

/* RFC 7143, 11.13.5: class << 8 | detail. */
enum {
    LOGIN_AUTHENTICATION = 0x0201,
    LOGIN_AUTHORIZATION = 0x0202,
    LOGIN_NOT_FOUND = 0x0203,
    LOGIN_REMOVED = 0x0204,
    LOGIN_TOO_MANY = 0x0206,
    LOGIN_UNAVAILABLE = 0x0301, /* LIO: no such target, or it is disabled */
    LOGIN_NO_RESOURCES = 0x0302
};

/* --- one attempt --------------------------------------------------------- */

typedef struct {
    const qm_lun_params *params;
    const char *initiator;
    const char *way;  /* that we try now … */
    bool several;     /* … of several */
    int64_t deadline; /* of all attempts */
    int64_t limit;    /* of this one */
    int64_t connect_by;
    struct iscsi_context *iscsi;
    qm_link *link;
    bool connected, done;
    int status;
    int refusal;    /* class << 8 | detail; 0: none was said */
    char *redirect; /* the target wants us there */
    char *why;      /* libiscsi's reason, before it overwrites it */
} login;

/* libiscsi tells the status of a login only in its error text. */
static int
refusal_in(const char *why)
{
    const char *text = why != NULL ? strstr(why, "Status: ") : NULL;
    const char *number = text != NULL ? strrchr(text, '(') : NULL;

    return number != NULL ? atoi(number + 1) : 0;
}

static void
note(login *l, struct iscsi_context *iscsi, int status)
{
    const char *why = iscsi_get_error(iscsi);

    l->done = true;
    l->status = status;
    if (*why != '\0')
        l->why = g_strdup(why);
    l->refusal = refusal_in(l->why);
}

static void
on_login(struct iscsi_context *iscsi, int status, void *data, void *opaque)
{
    login *l = opaque;

    note(l, iscsi, status);
    if (status == SCSI_STATUS_REDIRECT)
        l->redirect = g_strdup(iscsi_get_target_address(iscsi));
}

static void
on_connect(struct iscsi_context *iscsi, int status, void *data, void *opaque)
{
    login *l = opaque;

    l->connected = status == SCSI_STATUS_GOOD;
    if (!l->connected)
        note(l, iscsi, status);
    else if (iscsi_login_async(iscsi, on_login, l) != 0)
        note(l, iscsi, SCSI_STATUS_ERROR);
}

/* For messages: as it was named, where there is but one. */
static const char *
where(const login *l)
{
    return l->several ? l->way : l->params->url->portal;
}

static bool
login_refused(login *l, GError **error)
{
    const qm_url *url = l->params->url;
    int status = l->refusal;

    switch (status) {
    case LOGIN_AUTHENTICATION:
    case LOGIN_AUTHORIZATION:
        g_set_error(error, QM_ERROR, QM_ERROR_AUTH,
                    "iSCSI target %s at %s refuses the login of %s%s%s "
                    "(status %04x): check %s",
                    url->iqn, where(l), l->initiator,
                    url->user != NULL ? " as CHAP user " : "",
                    url->user != NULL ? url->user : "", status,
                    url->user != NULL
                        ? "the CHAP user and the secret"
                        : "its access list, and whether it requires CHAP");
        break;
    case LOGIN_NOT_FOUND:
    case LOGIN_REMOVED:
        g_set_error(error, QM_ERROR, QM_ERROR_NOT_FOUND,
                    "there is no iSCSI target %s at %s for initiator %s "
                    "(status %04x): check its name and its access list",
                    url->iqn, where(l), l->initiator, status);
        break;
    case LOGIN_UNAVAILABLE:
        g_set_error(error, QM_ERROR, QM_ERROR_NOT_FOUND,
                    "there is no iSCSI target %s at %s, or it is disabled "
                    "(status %04x): check its name",
                    url->iqn, where(l), status);
        break;
    case LOGIN_TOO_MANY:
    case LOGIN_NO_RESOURCES:
        g_set_error(
            error, QM_ERROR, QM_ERROR_BUSY,
            "iSCSI target %s at %s is out of resources for another session "
            "(status %04x): each disk and each vault needs one; raise the "
            "target's limit, or see doc/reference/limits.md, \"Storage\"",
            url->iqn, where(l), status);
        break;
    default:
        g_set_error(error, QM_ERROR, QM_ERROR_IO,
                    "login to iSCSI target %s at %s failed: %s", url->iqn,
                    where(l),
                    l->why != NULL ? l->why : "it closed the connection");
    }
    return false;
}

static int64_t
limit_of(const login *l)
{
    return l->connected ? l->limit : l->connect_by;
}

static bool
attempt_failed(login *l, GError **error)
{
    const char *portal = l->params->url->portal;

    if (!l->done && qm__passed(limit_of(l))) {
        g_set_error(error, QM_ERROR, QM_ERROR_TIMEOUT,
                    "iSCSI portal %s (%s) did not answer in time", portal,
                    l->way);
        return false;
    }
    if (l->connected)
        return login_refused(l, error);
    g_set_error(error, QM_ERROR, QM_ERROR_IO,
                "cannot connect to iSCSI portal %s (%s): %s", portal, l->way,
                l->why != NULL ? l->why : "no connection");
    return false;
}

typedef struct {
    uint32_t random; /* 24 bits */
    uint16_t qualifier;
} isid;

/* The ISID is the initiator's half of the nexus' name.  A writer's is fixed,
 * so that a target keeps no second registration of a node that comes back. */
static isid
isid_of(const qm_lun_params *params)
{
    if (params->nexus == QM_NEXUS_READER)
        return (isid){g_random_int() & 0xffffff,
                      (uint16_t) g_random_int_range(0, 0x10000)};
    return (isid){params->isid, params->node_id};
}

static bool
make_context(login *l, GError **error)
{
    const qm_lun_params *p = l->params;
    isid name = isid_of(p);

    l->iscsi = iscsi_create_context(l->initiator);
    if (l->iscsi == NULL) {
        g_set_error(error, QM_ERROR, QM_ERROR_INVALID,
                    "initiator name \"%s\" is not usable", l->initiator);
        return false;
    }
    /* It cannot fail. */
    (void) iscsi_set_isid_random(l->iscsi, name.random, name.qualifier);
    iscsi_set_noautoreconnect(l->iscsi, 1);
    if (iscsi_set_targetname(l->iscsi, p->url->iqn) == 0 &&
        iscsi_set_session_type(l->iscsi, ISCSI_SESSION_NORMAL) == 0 &&
        (p->url->user == NULL ||
         iscsi_set_initiator_username_pwd(l->iscsi, p->url->user,
                                          p->chap_secret) == 0))
        return true;
    g_set_error(error, QM_ERROR, QM_ERROR_INVALID, "iSCSI target %s: %s",
                p->url->iqn, iscsi_get_error(l->iscsi));
    return false;
}

/* libiscsi keeps its copies as long as the session, which needs them no more:
 * it never logs in anew.  An empty name would leave all but the first byte. */
static void
forget_secret(struct iscsi_context *iscsi)
{
    (void) iscsi_set_initiator_username_pwd(iscsi, "-", "-");
}

/* What a session had not sent yet when it was given up must not arrive later,
 * by a path that is back: closing ends the connection, and drops it.  Without
 * this the target's reservation refuses it, as it does all of an old session.
 */
static void
drop_at_close(int fd)
{
    const struct linger now = {.l_onoff = 1};

    (void) setsockopt(fd, SOL_SOCKET, SO_LINGER, &now, sizeof now);
}

/* Connects without blocking (libiscsi sets TCP_NODELAY) and logs in. */
static bool
attempt_libiscsi(login *l, GError **error)
{
    if (!make_context(l, error))
        return false;
    if (iscsi_connect_async(l->iscsi, l->way, on_connect, l) != 0)
        note(l, l->iscsi, SCSI_STATUS_ERROR);
    else /* a child that kept it would keep the session alive */
        (void) fcntl(iscsi_get_fd(l->iscsi), F_SETFD, FD_CLOEXEC);
    while (!l->done) {
        struct pollfd p = {.fd = iscsi_get_fd(l->iscsi),
                           .events = (short) iscsi_which_events(l->iscsi)};

        if (qm__passed(limit_of(l)) ||
            (poll(&p, 1, qm__remaining_ms(limit_of(l))) < 0 &&
             errno != EINTR) ||
            iscsi_service(l->iscsi, p.revents) < 0)
            break;
    }
    forget_secret(l->iscsi);
    if (!l->done ||
        (l->status != SCSI_STATUS_GOOD && l->status != SCSI_STATUS_REDIRECT))
        return attempt_failed(l, error);
    if (l->redirect == NULL) {
        drop_at_close(iscsi_get_fd(l->iscsi));
        l->link =
            qm__link_libiscsi(g_steal_pointer(&l->iscsi), l->params->url->lun);
    }
    return true;
}

/* What our own login says in its own words is passed on with its code. */
static bool
own_failed(login *l, GError *why, GError **error)
{
    const qm_url *url = l->params->url;

    l->done = !g_error_matches(why, QM_ERROR, QM_ERROR_TIMEOUT);
    l->why = g_strdup(why->message);
    if (!l->connected || l->refusal != 0 ||
        g_error_matches(why, QM_ERROR, QM_ERROR_TIMEOUT)) {
        g_error_free(why);
        return attempt_failed(l, error);
    }
    g_propagate_prefixed_error(
        error, why, "login to iSCSI target %s at %s: ", url->iqn, where(l));
    return false;
}

static bool
attempt_own(login *l, GError **error)
{
    const qm_lun_params *p = l->params;
    isid name = isid_of(p);
    const qm_login_identity identity = {
        .initiator = l->initiator,
        .target = p->url->iqn,
        .user = p->url->user,
        .secret = p->chap_secret,
        .isid = {QM_ISID_RANDOM, (uint8_t) (name.random >> 16),
                 (uint8_t) (name.random >> 8), (uint8_t) name.random,
                 (uint8_t) (name.qualifier >> 8), (uint8_t) name.qualifier},
    };
    qm_login_session session;
    qm_login_refusal refusal = {0};
    GError *why = NULL;
    int fd;

    if (!qm__iscsi_connect(l->way, l->connect_by, &fd, &why))
        return own_failed(l, why, error);
    l->connected = true;
    if (qm__iscsi_login(fd, &identity, l->limit, &session, &refusal, &why)) {
        drop_at_close(fd);
        l->link = qm__link_wire(fd, &session, p->url->lun);
        return true;
    }
    (void) close(fd); /* nothing was written to it that counts */
    l->refusal = refusal.status;
    l->redirect = refusal.redirect;
    if (l->redirect == NULL)
        return own_failed(l, why, error);
    g_error_free(why);
    return true;
}

static void
discard(login *l)
{
    if (l->iscsi != NULL)
        (void) iscsi_destroy_context(l->iscsi);
    l->iscsi = NULL;
    g_clear_pointer(&l->why, g_free);
}

static bool
attempt(login *l, GError **error)
{
    int64_t limit = l->params->connect_limit;
    g_autoptr(GError) why = NULL;

    l->connect_by =
        limit > 0 ? MIN(qm__deadline_in(limit), l->limit) : l->limit;
    l->connected = l->done = false;
    l->refusal = 0;
    /* libiscsi knows no CHAP but with MD5, no target that proves itself … */
    if (l->params->own_session || l->params->url->user != NULL)
        return attempt_own(l, error);
    if (attempt_libiscsi(l, &why))
        return true;
    if (!l->connected || !l->done || l->refusal != 0) {
        g_propagate_error(error, g_steal_pointer(&why));
        return false;
    }
    discard(l); /* … and no digests of data */
    l->connected = l->done = false;
    return attempt_own(l, error);
}

/* Another way, after what this one has said. */
static bool
may_help(const login *l)
{
    switch (l->refusal) {
    case 0: /* no connection, or no answer that could be understood */
    case LOGIN_NOT_FOUND:
    case LOGIN_REMOVED:
    case LOGIN_TOO_MANY:
        return true;
    default: /* trouble of the target's */
        return l->refusal >> 8 == 3;
    }
}

static void
forget_attempt(login *l)
{
    l->connected = l->done = false;
    l->refusal = 0;
    g_clear_pointer(&l->why, g_free);
}

/* -1: none of them takes a connection. */
static int
choose_way(login *l, const GPtrArray *ways, GError **error)
{
    int64_t limit = l->params->connect_limit;
    int way;

    if (ways->len == 1)
        return 0;
    forget_attempt(l);
    l->connect_by = l->limit =
        limit > 0 ? MIN(qm__deadline_in(limit), l->deadline) : l->deadline;
    way = qm__ways_first(ways, l->connect_by, &l->why);
    if (way < 0) {
        l->way = ways->pdata[0];
        l->done = l->why[0] != '\0';
        (void) attempt_failed(l, error);
        discard(l);
    }
    return way;
}

/* Tries those that take a connection, until one logs us in; each gets its share
 * of the time that is left.  What was tried is taken out of @ways. */
static bool
try_ways(login *l, GPtrArray *ways, char **ret_way, GError **error)
{
    GError *why = NULL;

    l->several = ways->len > 1;
    while (ways->len > 0) {
        g_autofree char *way = NULL;
        int i;

        g_clear_error(&why);
        i = choose_way(l, ways, &why);
        if (i < 0)
            break;
        way = g_ptr_array_steal_index(ways, (guint) i);
        l->way = way;
        l->limit =
            qm__deadline_in(qm__remaining(l->deadline) / (ways->len + 1));
        if (attempt(l, &why)) {
            *ret_way = g_steal_pointer(&way);
            return true;
        }
        if (!may_help(l))
            break;
        discard(l);
    }
    discard(l);
    g_propagate_error(error, why);
    return false;
}

bool
qm__lun_check_params(const qm_lun_params *p, const char *initiator,
                     GError **error)
{
    const char *bad = NULL;
    int code = QM_ERROR_INVALID;

    if (p->url == NULL || p->url->portal == NULL || p->url->iqn == NULL) {
        bad = "its address is not an iSCSI one";
    } else if (p->nexus == QM_NEXUS_WRITER && p->node_id == 0) {
        bad = "this node's id is not known";
    } else if (p->url->user != NULL && p->chap_secret == NULL) {
        bad = "its address names a CHAP user, but no secret was found";
        code = QM_ERROR_AUTH;
    } else if (strlen(p->url->iqn) > STRING_MAX ||
               strlen(initiator) > STRING_MAX ||
               (p->url->user != NULL &&
                (strlen(p->url->user) > STRING_MAX ||
                 strlen(p->chap_secret) > STRING_MAX))) {
        bad = "a name or the CHAP secret is longer than 255 bytes";
    }
    if (bad != NULL)
        g_set_error(error, QM_ERROR, code, "login to iSCSI target %s: %s",
                    p->url != NULL ? p->url->text : "?", bad);
    return bad == NULL;
}

bool
qm__lun_login(const qm_lun_params *params, const char *initiator,
              GPtrArray *ways, int64_t deadline, qm_link **ret_link,
              char **ret_way, GError **error)
{
    login l = {.params = params, .initiator = initiator, .deadline = deadline};
    g_autoptr(GPtrArray) there = NULL;
    g_autofree char *way = NULL;

    for (int i = 0; i <= REDIRECTS_MAX; i++) {
        g_autofree char *redirect = NULL;
        char *portals[2] = {NULL, NULL};

        g_clear_pointer(&way, g_free);
        if (!try_ways(&l, there != NULL ? there : ways, &way, error))
            return false;
        if (l.redirect == NULL) {
            g_free(l.why);
            *ret_link = l.link;
            *ret_way = g_steal_pointer(&way);
            return true;
        }
        discard(&l);
        redirect = portals[0] = g_steal_pointer(&l.redirect);
        g_clear_pointer(&there, g_ptr_array_unref);
        if (!qm__ways_find(portals, NULL, deadline, &there, error))
            return false;
    }
    g_set_error(error, QM_ERROR, QM_ERROR_IO,
                "iSCSI target %s at %s redirects too many times (last: %s)",
                params->url->iqn, params->url->portal, way);
    return false;
}
