/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * RHEL's qemu-img has no iSCSI driver, so it reaches a LUN through our own
 * initiator.  A gate is of no use for that: it serves only the VM's owner.
 *
 * Invariant: the session never registers, so a reservation keeps its writes
 * out.  A write is durable before it is answered, so a new session needs to
 * repeat only the current request.
 */
#include "config.h"
#include <sys/socket.h>
#include <sys/un.h>
#include "base/fail.h"
#include "base/fd.h"
#include "base/secret.h"
#include "base/timeouts.h"
#include "disk/nbd-server.h"
#include "lun-server.h"

#define COMMAND_TIME (60 * QM_S)
#define OUTAGE_TIME  (180 * QM_S) /* for one request, with new logins */
#define LOGIN_TIME   (10 * QM_S)
#define AGAIN_MS     1000
#define ZERO_PIECE   (UINT32_C(64) << 20) /* bytes within COMMAND_TIME */

struct qm_lun_server {
    qm_nbd_server nbd;
    qm_url *url;
    char *secret, *name;
    qm_lun *lun; /* NULL: its session was lost */
    qm_lun_info first;
};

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
carry_out(qm_nbd_server *nbd, const nbd_command_header *r, void *data,
          GError **error)
{
    qm_lun_server *s = (qm_lun_server *) nbd;
    int64_t until = qm__deadline_in(OUTAGE_TIME);

    for (int pause_ms = 0;; pause_ms = AGAIN_MS) {
        g_autoptr(GError) why = NULL;

        if ((s->lun != NULL || log_in(s, qm__deadline_in(LOGIN_TIME), &why)) &&
            attempt(s->lun, r, data, &why))
            return true;
        if (s->lun != NULL && qm__lun_lost(s->lun))
            g_clear_pointer(&s->lun, qm__lun_drop);
        if (s->lun != NULL || why->code == QM_ERROR_MISMATCH ||
            qm__passed(until) || !qm__nbd_server_pause(nbd, pause_ms))
            return qm__propagate(error, &why);
    }
}

static void
log_out(qm_nbd_server *nbd)
{
    g_clear_pointer(&((qm_lun_server *) nbd)->lun, qm__lun_close);
}

/* --- the server ---------------------------------------------------------- */

/* An abstract socket leaves nothing behind. */
static bool
start_listening(qm_lun_server *s, GError **error)
{
    g_autofree char *random = g_uuid_string_random();
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    size_t size = offsetof(struct sockaddr_un, sun_path) + 1;

    s->name = g_strconcat("quickmig-", random, NULL);
    size +=
        g_strlcpy(address.sun_path + 1, s->name, sizeof address.sun_path - 1);
    s->nbd.listener =
        socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    return (s->nbd.listener >= 0 &&
            bind(s->nbd.listener, (struct sockaddr *) &address,
                 (socklen_t) size) == 0 &&
            listen(s->nbd.listener, SOMAXCONN) == 0) ||
           qm__fail(error, QM_ERROR_IO, "cannot serve %s: %s", s->url->text,
                    g_strerror(errno));
}

bool
qm__lun_server_start(const qm_url *url, const char *secret, int64_t deadline,
                     qm_lun_server **ret, GError **error)
{
    g_autoptr(qm_lun_server) s = g_new0(qm_lun_server, 1);

    s->nbd = (qm_nbd_server){.listener = -1,
                             .own_user_only = true,
                             .execute = carry_out,
                             .client_left = log_out};
    s->secret = g_strdup(secret);
    if (!qm_url_parse(url->text, &s->url, error))
        return false;
    g_free(s->url->user); /* a disk's is not in the text */
    s->url->user = g_strdup(url->user);
    if (!log_in(s, deadline, error) || !start_listening(s, error))
        return false;
    /* A target may allow few sessions, and the copy may begin much later. */
    log_out(&s->nbd);
    s->nbd.export = (nbd_export){.size = s->first.size,
                                 .block_size = s->first.block_size,
                                 .preferred = s->first.best_size,
                                 .read_only = s->first.read_only};
    if (!qm__nbd_server_start(&s->nbd, error))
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
    return s->nbd.error;
}

void
qm__lun_server_free(qm_lun_server *s)
{
    if (s == NULL)
        return;
    qm__nbd_server_stop(&s->nbd);
    qm__lun_close(s->lun);
    qm__fd_close(s->nbd.listener);
    qm__secret_free(s->secret);
    g_free(s->name);
    qm_url_free(s->url);
    g_free(s);
}
