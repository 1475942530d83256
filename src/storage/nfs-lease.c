/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <errno.h>
#include <netdb.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/timeouts.h"
#include "nfs-lease.h"
#include "nfs4.h"

#define NFS_PROGRAM      100003
#define NFS_VERSION      4
#define COMPOUND         1
#define UPDATE_CONFIRMED 0x40000000 /* a flag of EXCHANGE_ID */
#define CALLBACK_PROGRAM 0x40000000
#define RETRY_AFTER      (50 * QM_MS)

enum {
    ERR_PERM = 1,
    ERR_NOENT = 2,
    ERR_DELAY = 10008,
    ERR_STALE_CLIENTID = 10022,
    ERR_NOT_SAME = 10027,
    ERR_WRONG_CRED = 10082,
};

struct qm_nfs_server {
    char *address;
    unsigned minor;
    int64_t deadline;
    int fd;
    CLIENT *rpc;
    bool (*allowed)(void *, GError **); /* before each call; may be NULL */
    void *opaque;
    nfs4_reply reply; /* to the last call; contains no allocation */
};

/* --- connection ---------------------------------------------------------- */

static struct timeval
time_left(const qm_nfs_server *s)
{
    int64_t us = MAX(qm__remaining(s->deadline), QM_MS);

    return (struct timeval){.tv_sec = us / QM_S, .tv_usec = us % QM_S};
}

static bool
cannot_reach(const qm_nfs_server *s, const char *why, GError **error)
{
    return qm__fail(error, QM_ERROR_IO, "cannot query NFS server %s: %s",
                    s->address, why);
}

/* With the credentials that the kernel uses for its lease: root, no groups. */
static bool
open_rpc(qm_nfs_server *s, const struct addrinfo *to, GError **error)
{
    const struct netbuf address = {to->ai_addrlen, to->ai_addrlen, to->ai_addr};
    const struct timeval limit = time_left(s);
    char name[] = "quickmig";

    s->fd = socket(to->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (s->fd < 0 ||
        setsockopt(s->fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit) < 0)
        return cannot_reach(s, g_strerror(errno), error);
    (void) bindresvport_sa(s->fd, NULL); /* only some servers need it */
    if (connect(s->fd, to->ai_addr, to->ai_addrlen) < 0)
        return cannot_reach(
            s, g_strerror(errno == EINPROGRESS ? ETIMEDOUT : errno), error);
    s->rpc = clnt_vc_create(s->fd, &address, NFS_PROGRAM, NFS_VERSION, 0, 0);
    if (s->rpc == NULL)
        return cannot_reach(s, clnt_sperrno(rpc_createerr.cf_stat), error);
    s->rpc->cl_auth = authunix_create(name, 0, 0, 0, NULL);
    return s->rpc->cl_auth != NULL || cannot_reach(s, "out of memory", error);
}

bool
qm__nfs_connect(const qm_nfs_mount *mount, int64_t deadline,
                qm_nfs_server **ret, GError **error)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
                                   .ai_socktype = SOCK_STREAM};
    g_autofree char *port = g_strdup_printf("%u", mount->port);
    g_autoptr(qm_nfs_server) s = g_new(qm_nfs_server, 1);
    struct addrinfo *to;
    int code;
    bool ok;

    *s = (qm_nfs_server){.address = g_strdup(mount->address),
                         .minor = mount->minor,
                         .deadline = deadline,
                         .fd = -1};
    if (mount->obstacle != NULL) {
        g_set_error_literal(error, QM_ERROR, QM_ERROR_REFUSED, mount->obstacle);
        return false;
    }
    code = getaddrinfo(mount->address, port, &hints, &to);
    if (code != 0)
        return cannot_reach(s, gai_strerror(code), error);
    ok = open_rpc(s, to, error);
    freeaddrinfo(to);
    if (ok)
        *ret = g_steal_pointer(&s);
    return ok;
}

void
qm__nfs_disconnect(qm_nfs_server *s)
{
    if (s == NULL)
        return;
    if (s->rpc != NULL && s->rpc->cl_auth != NULL)
        auth_destroy(s->rpc->cl_auth);
    if (s->rpc != NULL)
        clnt_destroy(s->rpc);
    if (s->fd >= 0)
        (void) close(s->fd); /* no reply is pending */
    g_free(s->address);
    g_free(s);
}

/* libtirpc uses write(), which raises SIGPIPE on a closed connection. */
static enum clnt_stat
send_request(qm_nfs_server *s, nfs4_request *request)
{
    nfs4_call compound = {.minor = s->minor, .requests = {1, request}};
    enum clnt_stat result;
    sigset_t sigpipe, before;

    (void) sigemptyset(&sigpipe); /* none of these can fail */
    (void) sigaddset(&sigpipe, SIGPIPE);
    (void) pthread_sigmask(SIG_BLOCK, &sigpipe, &before);
    memset(&s->reply, 0, sizeof s->reply);
    result = clnt_call(s->rpc, COMPOUND, (xdrproc_t) xdr_nfs4_call, &compound,
                       (xdrproc_t) xdr_nfs4_reply, &s->reply, time_left(s));
    (void) sigtimedwait(&sigpipe, NULL, &(struct timespec){0});
    (void) pthread_sigmask(SIG_SETMASK, &before, NULL);
    return result;
}

/* true: s->reply has the server's answer.  nfsd delays a restart while it still
 * executes requests of the old client, so none completes afterwards. */
static bool
call(qm_nfs_server *s, nfs4_request request, GError **error)
{
    for (;; g_usleep(RETRY_AFTER)) {
        enum clnt_stat result;

        if (s->allowed != NULL && !s->allowed(s->opaque, error))
            return false;
        result =
            qm__passed(s->deadline) ? RPC_TIMEDOUT : send_request(s, &request);
        if (result != RPC_SUCCESS)
            return cannot_reach(s, clnt_sperrno(result), error);
        if (s->reply.status != ERR_DELAY)
            return true;
    }
}

static bool
succeeded(const qm_nfs_server *s, const char *operation, GError **error)
{
    if (s->reply.status == ERR_STALE_CLIENTID)
        g_set_error(
            error, QM_ERROR, QM_ERROR_CONFLICT,
            "the client has restarted, or another node is ending its lease");
    else if (s->reply.status != 0)
        g_set_error(error, QM_ERROR, QM_ERROR_REFUSED,
                    "NFS server %s rejects %s with error %u", s->address,
                    operation, s->reply.status);
    return s->reply.status == 0;
}

/* --- operations ---------------------------------------------------------- */

static const nfs4_result *
result_of(const qm_nfs_server *s)
{
    return &s->reply.nfs4_reply_u.success.result;
}

static bool
exchange_id(qm_nfs_server *s, const char *owner, unsigned flags, GError **error)
{
    g_autofree char *text = g_strdup(owner);
    nfs4_request r = {.op = NFS4_EXCHANGE_ID};

    r.nfs4_request_u.exchange = (nfs4_exchange){
        .verifier = (uint64_t) g_random_int() << 32 | g_random_int(),
        .owner = text,
        .flags = flags};
    return call(s, r, error);
}

static bool
announce(qm_nfs_server *s, const char *owner, nfs4_client *ret, GError **error)
{
    if (!exchange_id(s, owner, 0, error) || !succeeded(s, "EXCHANGE_ID", error))
        return false;
    *ret = result_of(s)->nfs4_result_u.exchanged.client;
    return true;
}

static bool
confirm(qm_nfs_server *s, nfs4_client client, nfs4_session *ret, GError **error)
{
    const nfs4_channel channel = {.request_size = 8192,
                                  .reply_size = 8192,
                                  .cached_size = 1024,
                                  .operations = 8,
                                  .slots = 1};
    nfs4_request r = {.op = NFS4_CREATE_SESSION};
    unsigned flavor = AUTH_NONE;

    r.nfs4_request_u.create =
        (nfs4_create){.client = client,
                      .fore = channel,
                      .back = channel,
                      .callback_program = CALLBACK_PROGRAM,
                      .callback_flavors = {1, &flavor}};
    if (!call(s, r, error) || !succeeded(s, "CREATE_SESSION", error))
        return false;
    *ret = result_of(s)->nfs4_result_u.created.session;
    return true;
}

/* What this fails to remove holds nothing, and expires. */
static void
destroy(qm_nfs_server *s, nfs4_client client, nfs4_session session)
{
    (void) call(s, (nfs4_request){NFS4_DESTROY_SESSION, {.session = session}},
                NULL);
    (void) call(s, (nfs4_request){NFS4_DESTROY_CLIENTID, {.client = client.id}},
                NULL);
}

/* An update with a wrong verifier always fails; the error tells. */
bool
qm__nfs_has_lease(qm_nfs_server *s, const char *owner, bool *ret_has,
                  GError **error)
{
    if (!exchange_id(s, owner, UPDATE_CONFIRMED, error))
        return false;
    if (s->reply.status == ERR_PERM || s->reply.status == ERR_WRONG_CRED)
        return qm__fail(
            error, QM_ERROR_AUTH,
            "the lease of \"%s\" belongs to other credentials: a "
            "host with a keytab uses Kerberos for it, even with sec=sys",
            owner);
    if (s->reply.status != ERR_NOENT && s->reply.status != ERR_NOT_SAME &&
        !succeeded(s, "EXCHANGE_ID", error))
        return false;
    *ret_has = s->reply.status != ERR_NOENT;
    return true;
}

bool
qm__nfs_end_lease(qm_nfs_server *s, const char *owner,
                  bool (*allowed)(void *, GError **), void *opaque,
                  GError **error)
{
    nfs4_session session;
    nfs4_client client;
    bool ok;

    if (!announce(s, owner, &client, error))
        return false;
    s->allowed = allowed;
    s->opaque = opaque;
    ok = confirm(s, client, &session, error);
    s->allowed = NULL;
    if (ok)
        destroy(s, client, session);
    return ok;
}

static bool
session_is_gone(qm_nfs_server *s, nfs4_session session, GError **error)
{
    const nfs4_sequence first = {.session = session, .sequence = 1};

    if (!call(s, (nfs4_request){NFS4_SEQUENCE, {.sequence = first}}, error))
        return false;
    return s->reply.status != 0 ||
           qm__fail(
               error, QM_ERROR_REFUSED,
               "NFS server %s keeps the lease of a client that has restarted",
               s->address);
}

bool
qm__nfs_test_ending(const qm_nfs_mount *mount, int64_t deadline, GError **error)
{
    g_autofree char *id = g_uuid_string_random();
    g_autofree char *owner = g_strconcat("quickmig test ", id, NULL);
    g_autoptr(qm_nfs_server) scratch = NULL, survivor = NULL;
    nfs4_session session;
    nfs4_client client;

    if (!qm__nfs_connect(mount, deadline, &scratch, error) ||
        !qm__nfs_connect(mount, deadline, &survivor, error) ||
        !announce(scratch, owner, &client, error) ||
        !confirm(scratch, client, &session, error))
        return false;
    if (qm__nfs_end_lease(survivor, owner, NULL, NULL, error) &&
        session_is_gone(scratch, session, error))
        return true;
    destroy(scratch, client, session);
    return false;
}
