/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The way to a logged-in session, with a deadline for every part of it, names
 * included, and an error that says which part of the address was wrong.
 * libiscsi is tried first, and the built-in initiator only if libiscsi lacks
 * something that the target needs.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/log.h"
#include "base/patience.h"
#include "libiscsi-login.h"
#include "storage/scsi/lun-internal.h"
#include "ways.h"

#define REDIRECTS_MAX 4
#define STRING_MAX    255 /* libiscsi cuts longer names off, unasked */

/* --- one attempt --------------------------------------------------------- */

typedef struct {
    const qm_lun_params *params;
    const char *initiator;
    bool several;          /* there is more than one way */
    int64_t deadline;      /* of all attempts */
    qm_login_attempt last; /* the latest of them */
    qm_link *link;
} login;

/* For messages: as it was named, where there is but one. */
static const char *
where(const login *l)
{
    return l->several ? l->last.portal : l->params->url->portal;
}

static bool
login_refused(const login *l, const char *why, GError **error)
{
    const qm_url *url = l->params->url;
    int status = l->last.refusal.status;

    switch (status) {
    case QM_LOGIN_AUTHENTICATION:
    case QM_LOGIN_AUTHORIZATION:
        return qm__fail(error, QM_ERROR_AUTH,
                        "iSCSI target %s at %s refuses the login of %s%s%s "
                        "(status %04x): check %s",
                        url->iqn, where(l), l->initiator,
                        url->user != NULL ? " as CHAP user " : "",
                        url->user != NULL ? url->user : "", status,
                        url->user != NULL
                            ? "the CHAP user and the secret"
                            : "its access list, and whether it requires CHAP");
    case QM_LOGIN_NOT_FOUND:
    case QM_LOGIN_REMOVED:
        return qm__fail(error, QM_ERROR_NOT_FOUND,
                        "there is no iSCSI target %s at %s for initiator %s "
                        "(status %04x): check its name and its access list",
                        url->iqn, where(l), l->initiator, status);
    case QM_LOGIN_UNAVAILABLE:
        return qm__fail(error, QM_ERROR_NOT_FOUND,
                        "there is no iSCSI target %s at %s, or it is disabled "
                        "(status %04x): check its name",
                        url->iqn, where(l), status);
    case QM_LOGIN_TOO_MANY:
    case QM_LOGIN_NO_RESOURCES:
        return qm__fail(
            error, QM_ERROR_BUSY,
            "iSCSI target %s at %s is out of resources for another session "
            "(status %04x): each disk and each vault needs one; raise the "
            "target's limit, or see doc/reference/limits.md, \"Storage\"",
            url->iqn, where(l), status);
    default:
        return qm__fail(error, QM_ERROR_IO,
                        "login to iSCSI target %s at %s failed: %s", url->iqn,
                        where(l), why);
    }
}

static int64_t
limit_of(const login *l)
{
    return l->last.connected ? l->last.deadline : l->last.connect_by;
}

static bool
attempt_failed(const login *l, bool silent, const char *why, GError **error)
{
    const char *portal = l->params->url->portal;

    if (silent && (qm__passed(limit_of(l)) || qm__patience_has_ended()))
        return qm__fail(error, QM_ERROR_TIMEOUT,
                        "iSCSI portal %s (%s) did not answer in time", portal,
                        l->last.portal);
    if (l->last.connected)
        return login_refused(l, why, error);
    return qm__fail(error, QM_ERROR_IO,
                    "cannot connect to iSCSI portal %s (%s): %s", portal,
                    l->last.portal, why);
}

/* The ISID is the initiator's half of the nexus' name.  A writer's is fixed,
 * so that a target keeps no second registration of a node that comes back. */
static void
fill_isid(const qm_lun_params *params, uint8_t *isid)
{
    bool reader = params->nexus == QM_NEXUS_READER;

    isid[0] = QM_ISID_RANDOM;
    qm__put_be24(isid + 1, reader ? g_random_int() : params->isid);
    qm__put_be16(isid + 4,
                 reader ? (uint16_t) g_random_int() : params->node_id);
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

static bool
builtin_login(qm_login_attempt *a, qm_link **ret_link, GError **error)
{
    qm_login_session session;
    int fd;

    a->connected = qm__iscsi_connect(a->portal, a->connect_by, &fd, error);
    if (!a->connected)
        return false;
    if (!qm__iscsi_login(fd, &a->identity, a->deadline, &session, &a->refusal,
                         error)) {
        (void) close(fd); /* nothing was written to it that counts */
        return false;
    }
    *ret_link = qm__link_wire(fd, &session, a->lun);
    return true;
}

/* QM_ISCSI_INITIATOR, "libiscsi" or "builtin", allows only that one. */
static bool
choose_initiator(qm_login_attempt *a, qm_link **ret_link, GError **error)
{
    const char *only = getenv("QM_ISCSI_INITIATOR");
    g_autoptr(GError) why = NULL;

    if (g_strcmp0(only, "builtin") == 0)
        return builtin_login(a, ret_link, error);
    if (qm__libiscsi_login(a, ret_link, &why))
        return true;
    if (!g_error_matches(why, QM_ERROR, QM_ERROR_UNSUPPORTED) ||
        g_strcmp0(only, "libiscsi") == 0)
        return qm__propagate(error, &why);
    qm__debug("iSCSI target %s at %s: trying the built-in initiator; %s",
              a->identity.target, a->portal, why->message);
    if (a->connected) /* the portal is reachable */
        a->connect_by = a->deadline;
    return builtin_login(a, ret_link, error);
}

/* A reason other than a status or a timeout is passed on with its code. */
static bool
login_failed(login *l, const GError *why, GError **error)
{
    bool silent = g_error_matches(why, QM_ERROR, QM_ERROR_TIMEOUT);

    if (!l->last.connected || l->last.refusal.status != 0 || silent)
        return attempt_failed(l, silent, why->message, error);
    g_set_error(error, why->domain, why->code,
                "login to iSCSI target %s at %s: %s", l->params->url->iqn,
                where(l), why->message);
    return false;
}

static int64_t
connect_deadline(const qm_lun_params *p, int64_t deadline)
{
    return p->connect_limit > 0
               ? MIN(qm__deadline_in(p->connect_limit), deadline)
               : deadline;
}

/* true: there is a link, or a redirect. */
static bool
attempt(login *l, const char *way, int64_t deadline, GError **error)
{
    const qm_lun_params *p = l->params;
    g_autoptr(GError) why = NULL;

    l->last = (qm_login_attempt){
        .portal = way,
        .identity = {.initiator = l->initiator,
                     .target = p->url->iqn,
                     .user = p->url->user,
                     .secret = p->chap_secret},
        .lun = p->url->lun,
        .bulk_writes = p->bulk_writes,
        .connect_by = connect_deadline(p, deadline),
        .deadline = deadline,
    };
    fill_isid(p, l->last.identity.isid);
    if (choose_initiator(&l->last, &l->link, &why)) {
        drop_at_close(l->link->ops->fd(l->link));
        return true;
    }
    return l->last.refusal.redirect != NULL || login_failed(l, why, error);
}

/* Another way, after what this one has said. */
static bool
may_help(const login *l)
{
    switch (l->last.refusal.status) {
    case 0: /* no connection, or no answer that could be understood */
    case QM_LOGIN_NOT_FOUND:
    case QM_LOGIN_REMOVED:
    case QM_LOGIN_TOO_MANY:
        return true;
    default: /* trouble of the target's */
        return l->last.refusal.status >> 8 == 3;
    }
}

/* -1: none of them takes a connection. */
static int
choose_way(login *l, const GPtrArray *ways, GError **error)
{
    g_autofree char *why = NULL;
    int way;

    if (ways->len == 1)
        return 0;
    l->last = (qm_login_attempt){.portal = ways->pdata[0],
                                 .connect_by =
                                     connect_deadline(l->params, l->deadline)};
    way = qm__ways_first(ways, l->last.connect_by, &why);
    if (way < 0)
        (void) attempt_failed(l, why[0] == '\0', why, error);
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
        int64_t share;
        int i;

        g_clear_error(&why);
        i = choose_way(l, ways, &why);
        if (i < 0)
            break;
        way = g_ptr_array_steal_index(ways, (guint) i);
        share = qm__remaining(l->deadline) / (ways->len + 1);
        if (attempt(l, way, qm__deadline_in(share), &why)) {
            *ret_way = g_steal_pointer(&way);
            return true;
        }
        if (!may_help(l))
            break;
    }
    return qm__propagate(error, &why);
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
    return bad == NULL || qm__fail(error, code, "login to iSCSI target %s: %s",
                                   p->url != NULL ? p->url->text : "?", bad);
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
        if (l.last.refusal.redirect == NULL) {
            *ret_link = l.link;
            *ret_way = g_steal_pointer(&way);
            return true;
        }
        redirect = portals[0] = g_steal_pointer(&l.last.refusal.redirect);
        g_clear_pointer(&there, g_ptr_array_unref);
        if (!qm__ways_find(portals, NULL, deadline, &there, error))
            return false;
    }
    return qm__fail(error, QM_ERROR_IO,
                    "iSCSI target %s at %s redirects too many times (last: %s)",
                    params->url->iqn, params->url->portal, way);
}
