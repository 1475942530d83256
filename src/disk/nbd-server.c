/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Serves one request at a time, for qemu-img or a QEMU that runs no guest.  A
 * guest's disks are served by gates.
 */
#include "config.h"
#include <poll.h>
#include <sys/socket.h>
#include "base/bounded.h"
#include "base/fail.h"
#include "base/fd.h"
#include "nbd-server.h"

/* False: the server is to stop. */
static bool
await(const qm_nbd_server *s, int fd, short events, int timeout_ms)
{
    struct pollfd p[2] = {{.fd = s->stop, .events = POLLIN},
                          {.fd = fd, .events = events}};

    return TEMP_FAILURE_RETRY(poll(p, 2, timeout_ms)) >= 0 && p[0].revents == 0;
}

/* @events: POLLIN receives, POLLOUT sends. */
static bool
exchange(const qm_nbd_server *s, short events, void *buf, size_t length)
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
negotiate(const qm_nbd_server *s)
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
execute(qm_nbd_server *s, const nbd_command_header *r, void *data)
{
    uint32_t wrong = nbd_request_check(r, &s->export);
    g_autoptr(GError) why = NULL;

    if (wrong != NBD_OK || r->command == NBD_CMD_FLUSH)
        return wrong;
    /* The client has more in flight, and each could take minutes. */
    if (s->error == NULL && !s->execute(s, r, data, &why))
        s->error = g_steal_pointer(&why);
    return s->error == NULL ? NBD_OK : NBD_EIO;
}

static bool
serve_request(qm_nbd_server *s)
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
    qm_nbd_server *s = data;

    while (await(s, s->listener, POLLIN, -1)) {
        g_auto(qm_fd) client =
            accept4(s->listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

        s->client = client;
        if (client >= 0 && (!s->own_user_only || is_own_user(client)) &&
            negotiate(s))
            while (await(s, -1, 0, 0) && serve_request(s))
                continue;
        if (s->client_left != NULL)
            s->client_left(s);
    }
    return NULL;
}

bool
qm__nbd_server_start(qm_nbd_server *s, GError **error)
{
    s->stop = qm__event_new();
    if (s->stop < 0)
        return qm__fail(error, QM_ERROR_IO, "cannot serve a disk: %s",
                        g_strerror(errno));
    s->thread = qm__thread_new("qm-nbd-server", serve, s, error);
    if (s->thread == NULL)
        qm__fd_close(s->stop);
    return s->thread != NULL;
}

bool
qm__nbd_server_pause(const qm_nbd_server *s, int ms)
{
    return await(s, -1, 0, ms);
}

void
qm__nbd_server_stop(qm_nbd_server *s)
{
    if (s->thread == NULL)
        return;
    qm__event_set(s->stop);
    g_thread_join(s->thread);
    qm__fd_close(s->stop);
    if (s->error != NULL)
        g_error_free(s->error);
}
