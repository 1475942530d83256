/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libiscsi as a link.  It forgets callbacks on some of its error paths and
 * promises little on others: a command that is not answered is ended by
 * whoever submitted it, after the link is gone.
 *
 * The invariants: after the first failure nothing more is sent, and libiscsi
 * never touches the buffers of a command that was answered.
 */
#include "config.h"
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include "libiscsi-tap.h"
#include "storage/scsi/lun-link.h"

#define SENSE_LENGTH 2  /* bytes before the sense data in a SCSI Response */
#define SENSE_USED   14 /* bytes */

typedef struct {
    qm_link link;
    struct iscsi_context *iscsi;
    qm_tap tap;
    int lun;
    bool ending;      /* its callbacks mean nothing any more */
    bool broken;      /* libiscsi has failed a request */
    unsigned unsent;  /* PDUs that go out with the next send, at least */
    char *why;        /* libiscsi failed; NULL: it has not */
    GPtrArray *calls; /* call; not answered yet */
    uint64_t serial;  /* of the last command; it starts at random */
    /* Tasks that were answered, see retire(). */
    GPtrArray *retired;  /* before the command after mark was submitted */
    GPtrArray *retiring; /* since then */
    uint64_t mark;       /* a serial */
} libiscsi_link;

typedef struct {
    libiscsi_link *link;
    qm_link_done done;
    void *opaque;
    bool waited_for; /* who asked is gone when the link is */
} call;

static_assert(sizeof(struct scsi_iovec) == sizeof(struct iovec));
static_assert(offsetof(struct scsi_iovec, iov_len) ==
              offsetof(struct iovec, iov_len));

static libiscsi_link *
self(const qm_link *link)
{
    return (libiscsi_link *) link;
}

/* --- commands ------------------------------------------------------------ */

/* libiscsi does not count the data that arrive, and reports a read as complete
 * even if there were none.  So a read's buffer ends in its serial number until
 * the data overwrite it.  NULL: this command has none. */
static void *
canary_of(const qm_link_command *c)
{
    const struct iovec *last;

    if (c->request->direction != SCSI_XFER_READ || c->request->short_ok)
        return NULL;
    last = &c->iov[c->n_iov - 1];
    return last->iov_len < sizeof c->serial
               ? NULL
               : (char *) last->iov_base + last->iov_len - sizeof c->serial;
}

static uint32_t
moved(const qm_link_command *c)
{
    const void *canary = canary_of(c);
    uint32_t length = c->request->length;
    size_t rest = c->task->residual_status == SCSI_RESIDUAL_UNDERFLOW
                      ? c->task->residual
                      : 0;

    if (canary != NULL && memcmp(canary, &c->serial, sizeof c->serial) == 0)
        return 0;
    return rest < length ? length - (uint32_t) rest : 0;
}

/* libiscsi's own result is garbage if the sense data are short or missing. */
static void
read_sense(const struct scsi_data *in, struct scsi_sense *sense)
{
    uint8_t data[SENSE_USED] = {0};

    if (in->size > SENSE_LENGTH)
        memcpy(data, in->data + SENSE_LENGTH,
               MIN((size_t) in->size - SENSE_LENGTH, sizeof data));
    qm__link_sense(data, sense);
}

/* Gives the task a copy of the command's data, freed with the task. */
static void
copy_data(qm_link_command *c)
{
    struct scsi_iovec *iov =
        scsi_malloc(c->task, sizeof *iov + c->request->length);
    size_t at = 0;

    if (iov == NULL)
        return; /* costs the session if the data are needed */
    *iov = (struct scsi_iovec){iov + 1, c->request->length};
    for (int i = 0; i < c->n_iov && at < iov->iov_len; i++) {
        size_t n = MIN(c->iov[i].iov_len, iov->iov_len - at);

        memcpy((char *) iov->iov_base + at, c->iov[i].iov_base, n);
        at += n;
    }
    scsi_task_set_iov_out(c->task, iov, 1);
}

/* A target can answer a write while data for its R2T are still queued, as after
 * a LUN RESET, and libiscsi then goes on sending them from the task's buffers.
 * So the task is detached from the caller's memory, and is kept until a command
 * that was queued behind those data has been answered. */
static void
retire(libiscsi_link *l, qm_link_command *c, int status)
{
    c->task->iovector_out = (struct scsi_iovector){0};
    if (status != SCSI_STATUS_GOOD && !l->broken &&
        c->request->direction == SCSI_XFER_WRITE &&
        c->request->length > l->link.immediate)
        copy_data(c);
    if (!l->broken && (int64_t) (c->serial - l->mark) > 0) {
        GPtrArray *emptied = l->retired;

        g_ptr_array_set_size(emptied, 0);
        l->retired = l->retiring;
        l->retiring = emptied;
        l->mark = l->serial;
    }
    g_ptr_array_add(l->retiring, g_steal_pointer(&c->task));
}

/* A status is valid only if the response is 0 (RFC 7143, 11.4), which libiscsi
 * does not check.  NULL: it is valid. */
static char *
invalid_status(const libiscsi_link *l, const qm_link_command *c)
{
    const uint8_t *header = qm__tap_header(&l->tap);

    if (header == NULL || qm__get_be32(header + QM_AT_TAG) != c->task->itt)
        return g_strdup("libiscsi completed a command without its response");
    if ((header[0] & QM_OP_MASK) == QM_OP_RESPONSE &&
        header[QM_AT_RESPONSE] != 0)
        return g_strdup_printf(
            "the target could not carry out a command (response %#x)",
            header[QM_AT_RESPONSE]);
    return NULL;
}

static void
on_answer(struct iscsi_context *iscsi, int status, void *data, void *opaque)
{
    qm_link_command *c = opaque;
    libiscsi_link *l = self(c->link);
    qm_link_answer answer = {.status = status};

    if (l->ending)
        return;
    if (status <= UINT8_MAX && l->why == NULL)
        l->why = invalid_status(l, c);
    if (l->why != NULL)
        answer.status = status = SCSI_STATUS_ERROR;
    if (status > UINT8_MAX) /* not a SCSI status, but one of libiscsi's */
        l->broken = true;
    if (status == SCSI_STATUS_CHECK_CONDITION)
        read_sense(&c->task->datain, &answer.sense);
    answer.moved = moved(c);
    retire(l, c, status);
    c->answered(c, &answer);
}

static void
free_task(void *task)
{
    scsi_free_scsi_task(task);
}

static void
forget(qm_link_command *c)
{
    g_clear_pointer(&c->task, free_task);
}

static bool
submit(qm_link *link, qm_link_command *c)
{
    libiscsi_link *l = self(link);
    const qm_scsi_request *r = c->request;
    struct scsi_iovec *iov = (struct scsi_iovec *) c->iov;
    void *canary = canary_of(c);

    c->link = link;
    c->task = scsi_create_task((int) r->cdb_length, (unsigned char *) r->cdb,
                               r->direction, (int) r->length);
    if (c->task == NULL)
        return false;
    c->serial = ++l->serial;
    if (canary != NULL)
        memcpy(canary, &c->serial, sizeof c->serial);
    if (r->direction == SCSI_XFER_READ)
        scsi_task_set_iov_in(c->task, iov, c->n_iov);
    else if (r->direction == SCSI_XFER_WRITE)
        scsi_task_set_iov_out(c->task, iov, c->n_iov);
    if (iscsi_scsi_command_async(l->iscsi, l->lun, c->task, on_answer, NULL,
                                 c) != 0) {
        forget(c);
        return false;
    }
    /* A write is two pieces for libiscsi: header and data. */
    l->unsent += r->direction == SCSI_XFER_WRITE ? 2 : 1;
    return true;
}

/* --- calls --------------------------------------------------------------- */

static call *
new_call(qm_link *link, qm_link_done done, void *opaque)
{
    call *c = g_new(call, 1);

    *c = (call){.link = self(link), .done = done, .opaque = opaque};
    g_ptr_array_add(c->link->calls, c);
    return c;
}

static void
end_call(call *c, bool ok, int response)
{
    g_ptr_array_remove_fast(c->link->calls, c);
    c->link->broken |= !ok;
    c->done(c->opaque, ok && !c->link->ending, response);
    g_free(c);
}

/* Of a session that has logged out, libiscsi forgets what was not answered. */
static void
end_forgotten(libiscsi_link *l)
{
    while (l->calls->len > 0) {
        call *c = g_ptr_array_index(l->calls, 0);

        if (!c->waited_for) {
            end_call(c, false, 0);
            continue;
        }
        g_ptr_array_remove_index_fast(l->calls, 0);
        g_free(c);
    }
    g_ptr_array_free(l->calls, TRUE);
}

static bool
called(call *c, int result)
{
    if (result == 0)
        return true;
    g_ptr_array_remove_fast(c->link->calls, c);
    g_free(c);
    return false;
}

static void
on_done(struct iscsi_context *iscsi, int status, void *data, void *opaque)
{
    end_call(opaque, status == SCSI_STATUS_GOOD, 0);
}

static bool
ping(qm_link *link, qm_link_done done, void *opaque)
{
    call *c = new_call(link, done, opaque);

    return called(c,
                  iscsi_nop_out_async(self(link)->iscsi, on_done, NULL, 0, c));
}

static void
on_reset(struct iscsi_context *iscsi, int status, void *data, void *opaque)
{
    bool ok = status == SCSI_STATUS_GOOD && data != NULL;

    end_call(opaque, ok, ok ? (int) *(const uint32_t *) data : 0);
}

static bool
reset_lun(qm_link *link, qm_link_done done, void *opaque)
{
    call *c = new_call(link, done, opaque);

    return called(c, iscsi_task_mgmt_async(self(link)->iscsi, self(link)->lun,
                                           ISCSI_TM_LUN_RESET, UINT32_MAX, 0,
                                           on_reset, c));
}

static bool
log_out(qm_link *link, qm_link_done done, void *opaque)
{
    call *c = new_call(link, done, opaque);

    c->waited_for = true;
    return called(c, iscsi_logout_async(self(link)->iscsi, on_done, c));
}

/* --- the session --------------------------------------------------------- */

static int
fd_of(const qm_link *link)
{
    return iscsi_get_fd(self(link)->iscsi);
}

static short
events(const qm_link *link)
{
    return (short) (POLLIN | iscsi_which_events(self(link)->iscsi));
}

/* libiscsi sends each header and each piece of data with a system call of its
 * own, and each would be a packet that wakes the target.  Only a faster way:
 * failure is fine. */
static void
hold_packets(const qm_link *link, int on)
{
    (void) setsockopt(fd_of(link), IPPROTO_TCP, TCP_CORK, &on, sizeof on);
}

/* libiscsi's last error is that it cannot reconnect; the cause is the one
 * before.  Its log function has no context. */
static thread_local char last_error[256], cause[sizeof last_error];

static void
note_error(int level, const char *message)
{
    memcpy(cause, last_error, sizeof cause);
    g_strlcpy(last_error, message, sizeof last_error);
}

static bool
run(libiscsi_link *l, int revents)
{
    char byte;

    last_error[0] = '\0';
    if (qm__tap_service(&l->tap, l->iscsi, revents) >= 0)
        return !l->broken;
    if (l->why != NULL)
        return false;
    if (recv(fd_of(&l->link), &byte, 1, MSG_PEEK | MSG_DONTWAIT) == 0)
        l->why = g_strdup("the target closed the connection");
    else
        l->why = g_strdup(cause);
    return false;
}

static bool
send_queued(libiscsi_link *l)
{
    /* One piece alone gains nothing; none of ours: data for an R2T. */
    bool hold = l->unsent != 1;
    bool ok;

    if (hold)
        hold_packets(&l->link, 1);
    ok = run(l, POLLOUT);
    if (hold)
        hold_packets(&l->link, 0);
    l->unsent = 0;
    return ok;
}

/* libiscsi logs out by itself if the target asks for that. */
static bool
service(qm_link *link, short revents)
{
    libiscsi_link *l = self(link);

    return ((revents & ~POLLOUT) == 0 || run(l, revents & ~POLLOUT)) &&
           ((revents & events(link) & POLLOUT) == 0 || send_queued(l)) &&
           iscsi_is_logged_in(l->iscsi);
}

static const char *
why(const qm_link *link)
{
    const libiscsi_link *l = self(link);

    if (!iscsi_is_logged_in(l->iscsi))
        return "the target ends the session";
    return l->why != NULL ? l->why : iscsi_get_error(l->iscsi);
}

static void
free_link(qm_link *link)
{
    self(link)->ending = true;
    (void) iscsi_destroy_context(self(link)->iscsi); /* closes it */
    end_forgotten(self(link));
    g_ptr_array_unref(self(link)->retired);
    g_ptr_array_unref(self(link)->retiring);
    g_free(self(link)->why);
    g_free(link);
}

static const qm_link_ops ops = {
    .submit = submit,
    .forget = forget,
    .ping = ping,
    .reset_lun = reset_lun,
    .log_out = log_out,
    .fd = fd_of,
    .events = events,
    .service = service,
    .why = why,
    .free = free_link,
};

qm_link *
qm__link_libiscsi(struct iscsi_context *iscsi, const qm_login_terms *terms,
                  int lun)
{
    libiscsi_link *l = g_new0(libiscsi_link, 1);

    l->link.ops = &ops;
    l->link.initiator = "libiscsi";
    l->link.immediate = qm__login_immediate(terms);
    l->link.digests = terms->data_digest;
    l->calls = g_ptr_array_new();
    l->retired = g_ptr_array_new_with_free_func(free_task);
    l->retiring = g_ptr_array_new_with_free_func(free_task);
    l->mark = l->serial = (uint64_t) g_random_int() << 32 | g_random_int();
    /* With automatic reconnects off, the first attempt only cancels what is
     * pending, and all later ones fail.  So a failure from now on is reported
     * by iscsi_service() and makes no callbacks, not even where libiscsi 1.20.3
     * sends from within a submit. */
    iscsi_set_noautoreconnect(iscsi, 1);
    (void) iscsi_reconnect(iscsi); /* always 0 */
    iscsi_set_log_fn(iscsi, note_error);
    iscsi_set_log_level(iscsi, 1); /* errors */
    l->iscsi = iscsi;
    l->lun = qm__lun_address(lun);
    return &l->link;
}
