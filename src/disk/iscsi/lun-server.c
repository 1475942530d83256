/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * RHEL's qemu-img has no iSCSI driver, so it reaches a LUN through our own
 * initiator.  A gate is of no use for that: it serves only the VM's owner.
 * There is one client at a time, and one request.
 *
 * Invariant: the session never registers, so a reservation keeps its writes
 * out.  A write is durable before it is answered, so a new session needs to
 * repeat only the current request.
 */
#include "config.h"
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include "base/bounded.h"
#include "base/fail.h"
#include "base/fd.h"
#include "base/secret.h"
#include "base/timeouts.h"
#include "disk/nbd-proto.h"
#include "lun-server.h"

#define COMMAND_TIME (60 * QM_S)
#define OUTAGE_TIME  (180 * QM_S) /* for one request, with new logins */
#define LOGIN_TIME   (10 * QM_S)
#define AGAIN_MS     1000
#define ZERO_PIECE   (UINT32_C(64) << 20) /* bytes within COMMAND_TIME */

struct qm_lun_server {
    qm_url *url;
    char *secret, *name;
    qm_lun *lun; /* NULL: its session was lost */
    qm_lun_info first;
    nbd_export export;
    int listener, client;
    int stop; /* an eventfd */
    GThread *thread;
    GError *_Atomic error;
};

/* False: the server is to stop. */
static bool
await(const qm_lun_server *s, int fd, short events, int timeout_ms)
{
    struct pollfd p[2] = {{.fd = s->stop, .events = POLLIN},
                          {.fd = fd, .events = events}};

    return TEMP_FAILURE_RETRY(poll(p, 2, timeout_ms)) >= 0 && p[0].revents == 0;
}

/* --- the LUN ------------------------------------------------------------- */

static bool
log_in(qm_lun_server *s, int64_t deadline, GError **error)
{
    const qm_lun_params params = {.url = s->url,
                                  .chap_secret = s->secret,
                                  .nexus = QM_NEXUS_READER,
                                  .bulk_writes = true};
    g_autoptr(qm_lun) lun = NULL;
    const qm_lun_info *info;

    if (!qm__lun_open(&params, deadline, &lun, error))
        return false;
    info = qm__lun_info(lun);
    if (s->first.block_size == 0)
        s->first = *info;
    if (!qm__lun_same(s->first.serial, s->first.size, info->serial, info->size))
        return qm__fail(error, QM_ERROR_MISMATCH, "%s is another LUN now",
                        s->url->text);
    s->lun = g_steal_pointer(&lun);
    return true;
}

static bool
write_zeroes(qm_lun *lun, const nbd_command_header *r, GError **error)
{
    for (uint64_t done = 0; done < r->length; done += ZERO_PIECE)
        if (!qm__lun_zero(lun, r->offset + done,
                          MIN(r->length - done, ZERO_PIECE),
                          r->flags & NBD_CMD_FLAG_NO_HOLE,
                          qm__deadline_in(COMMAND_TIME), error))
            return false;
    return true;
}

static bool
attempt(qm_lun *lun, const nbd_command_header *r, void *data, GError **error)
{
    int64_t deadline = qm__deadline_in(COMMAND_TIME);

    if (r->command == NBD_CMD_READ)
        return qm__lun_read(lun, r->offset, data, r->length, deadline, error);
    return (r->command == NBD_CMD_WRITE
                ? qm__lun_write(lun, r->offset, data, r->length, deadline,
                                error)
                : write_zeroes(lun, r, error)) &&
           qm__lun_flush(lun, qm__deadline_in(COMMAND_TIME), error);
}

/* A target may restart during a copy of hours, or drop an idle session. */
static bool
carry_out(qm_lun_server *s, const nbd_command_header *r, void *data,
          GError **error)
{
    int64_t until = qm__deadline_in(OUTAGE_TIME);

    for (int pause_ms = 0;; pause_ms = AGAIN_MS) {
        g_autoptr(GError) why = NULL;

        if ((s->lun != NULL || log_in(s, qm__deadline_in(LOGIN_TIME), &why)) &&
            attempt(s->lun, r, data, &why))
            return true;
        if (s->lun != NULL && qm__lun_lost(s->lun))
            g_clear_pointer(&s->lun, qm__lun_drop);
        if (s->lun != NULL || why->code == QM_ERROR_MISMATCH ||
            qm__passed(until) || !await(s, -1, 0, pause_ms))
            return qm__propagate(error, &why);
    }
}

/* --- the client ---------------------------------------------------------- */

/* @events: POLLIN receives, POLLOUT sends. */
static bool
exchange(const qm_lun_server *s, short events, void *buf, size_t length)
{
    for (size_t done = 0; done < length;) {
        uint8_t *at = (uint8_t *) buf + done;
        ssize_t n = events == POLLIN
                        ? recv(s->client, at, length - done, 0)
                        : send(s->client, at, length - done, MSG_NOSIGNAL);

        if (n > 0)
            done += (size_t) n;
        else if (n == 0 || errno != EAGAIN || !await(s, s->client, events, -1))
            return false;
    }
    return true;
}

static bool
negotiate(const qm_lun_server *s)
{
    uint8_t buf[NBD_OPTION_MAX];
    nbd_option o = {0};
    bool no_zeroes;

    nbd_greeting_out(buf);
    if (!exchange(s, POLLOUT, buf, NBD_GREETING_SIZE) ||
        !exchange(s, POLLIN, buf, NBD_CLIENT_FLAGS) ||
        !nbd_client_flags_in(buf, &no_zeroes))
        return false;
    while (o.code != NBD_OPT_GO)
        if (!exchange(s, POLLIN, buf, NBD_OPTION_SIZE) ||
            !nbd_option_in(buf, &o) || o.length > sizeof buf ||
            !exchange(s, POLLIN, buf, o.length) ||
            !exchange(
                s, POLLOUT, buf,
                o.code == NBD_OPT_GO
                    ? nbd_info_reply_out(buf, o.code, &s->export)
                    : nbd_option_reply_out(buf, o.code, NBD_REP_ERR_UNSUP, 0)))
            return false;
    return true;
}

static uint32_t
execute(qm_lun_server *s, const nbd_command_header *r, void *data)
{
    uint32_t wrong = nbd_request_check(r, &s->export);
    g_autoptr(GError) why = NULL;

    if (wrong != NBD_OK || r->command == NBD_CMD_FLUSH)
        return wrong;
    /* The client has more in flight, and each could take OUTAGE_TIME. */
    if (s->error == NULL && !carry_out(s, r, data, &why))
        s->error = g_steal_pointer(&why);
    return s->error == NULL ? NBD_OK : NBD_EIO;
}

static bool
serve_request(qm_lun_server *s)
{
    uint8_t head[NBD_REQUEST_SIZE];
    g_autofree void *data = NULL;
    nbd_command_header r;
    uint32_t result, length;

    if (!exchange(s, POLLIN, head, sizeof head) || !nbd_request_in(head, &r) ||
        r.command == NBD_CMD_DISC)
        return false;
    length = nbd_has_payload(r.command) ? r.length : 0;
    if (length > NBD_MAX_PAYLOAD)
        return false;
    data = g_malloc(length);
    if (r.command == NBD_CMD_WRITE && !exchange(s, POLLIN, data, length))
        return false;
    result = execute(s, &r, data);
    nbd_reply_out(head, result, r.cookie);
    return exchange(s, POLLOUT, head, NBD_REPLY_SIZE) &&
           (r.command != NBD_CMD_READ || result != NBD_OK ||
            exchange(s, POLLOUT, data, length));
}

/* An abstract socket leaves nothing behind, but has no permissions. */
static bool
is_own_user(int fd)
{
    struct ucred peer;
    socklen_t size = sizeof peer;

    return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 &&
           peer.uid == geteuid();
}

static gpointer
serve(gpointer data)
{
    qm_lun_server *s = data;

    while (await(s, s->listener, POLLIN, -1)) {
        g_auto(qm_fd) client =
            accept4(s->listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

        s->client = client;
        if (client >= 0 && is_own_user(client) && negotiate(s))
            while (await(s, -1, 0, 0) && serve_request(s))
                continue;
        g_clear_pointer(&s->lun, qm__lun_close);
    }
    return NULL;
}

/* --- the server ---------------------------------------------------------- */

static bool
start_listening(qm_lun_server *s, GError **error)
{
    g_autofree char *random = g_uuid_string_random();
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    size_t size = offsetof(struct sockaddr_un, sun_path) + 1;

    s->name = g_strconcat("quickmig-", random, NULL);
    size +=
        g_strlcpy(address.sun_path + 1, s->name, sizeof address.sun_path - 1);
    s->stop = qm__event_new();
    s->listener =
        socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    return (s->stop >= 0 && s->listener >= 0 &&
            bind(s->listener, (struct sockaddr *) &address, (socklen_t) size) ==
                0 &&
            listen(s->listener, SOMAXCONN) == 0) ||
           qm__fail(error, QM_ERROR_IO, "cannot serve %s: %s", s->url->text,
                    g_strerror(errno));
}

bool
qm__lun_server_start(const qm_url *url, const char *secret, int64_t deadline,
                     qm_lun_server **ret, GError **error)
{
    g_autoptr(qm_lun_server) s = g_new0(qm_lun_server, 1);

    s->listener = s->stop = -1;
    s->secret = g_strdup(secret);
    if (!qm_url_parse(url->text, &s->url, error))
        return false;
    g_free(s->url->user); /* a disk's is not in the text */
    s->url->user = g_strdup(url->user);
    if (!log_in(s, deadline, error) || !start_listening(s, error))
        return false;
    /* A target may allow few sessions, and the copy may begin much later. */
    g_clear_pointer(&s->lun, qm__lun_close);
    s->export = (nbd_export){.size = s->first.size,
                             .block_size = s->first.block_size,
                             .preferred = s->first.best_size,
                             .read_only = s->first.read_only};
    s->thread = qm__thread_new("qm-lun-server", serve, s, error);
    if (s->thread == NULL)
        return false;
    *ret = g_steal_pointer(&s);
    return true;
}

const char *
qm__lun_server_name(const qm_lun_server *s)
{
    return s->name;
}

const GError *
qm__lun_server_error(qm_lun_server *s)
{
    return s->error;
}

void
qm__lun_server_free(qm_lun_server *s)
{
    if (s == NULL)
        return;
    if (s->thread != NULL) {
        qm__event_set(s->stop);
        g_thread_join(s->thread);
    }
    qm__lun_close(s->lun);
    qm__fd_close(s->listener);
    qm__fd_close(s->stop);
    if (s->error != NULL)
        g_error_free(s->error);
    qm__secret_free(s->secret);
    g_free(s->name);
    qm_url_free(s->url);
    g_free(s);
}
