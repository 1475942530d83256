/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * One path of a LUN that this host's kernel has attached, as a link: commands
 * go through its SCSI generic driver (/dev/sgN), past block layer and caches.
 * The nexus is the kernel's own: it is there before the link and after it, and
 * shared by all processes of this host.
 *
 * The driver copies data while an answer is read, into the reader's buffers.
 * So nothing reaches them any more when the link was freed, whatever the kernel
 * still has under way.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <scsi/sg.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/bounded.h"
#include "base/fd.h"
#include "lun-link.h"

/* Commands that the driver takes at a time, but for a ping. */
#define DEPTH          (SG_MAX_QUEUE - 1)
#define LIMIT_MS       60000 /* for one; then the kernel aborts it, or resets */
#define SENSE          32    /* bytes */
#define RESET_RETRY_US 5000  /* at most, while the adapter is busy */
#define RESET_TRIES    5

#ifndef SG_SCSI_RESET_NO_ESCALATE
#define SG_SCSI_RESET_NO_ESCALATE 0x100 /* to bus and adapter */
#endif

enum { /* host_status: what the kernel's own driver says (scsi_status.h) */
       DID_OK = 0x00,
       DID_BUS_BUSY = 0x02,
       DID_ABORT = 0x05,
       DID_RESET = 0x08,
       DID_SOFT_ERROR = 0x0b,
       DID_IMM_RETRY = 0x0c,
       DID_REQUEUE = 0x0d
};

struct qm_sg_task {
    GList entry;              /* in waiting; data: itself */
    qm_link_command *command; /* NULL: a ping */
    sg_io_hdr_t header;
    uint8_t sense[SENSE];
};

/* A LUN RESET under way, on a thread that may outlive the link. */
typedef struct {
    int fd;        /* the device */
    int told;      /* gets 1 when it is over */
    int over;      /* atomic … */
    int code;      /* … and then errno, or 0 */
    int abandoned; /* atomic: nobody waits for it any more */
} reset;

typedef struct {
    reset *reset;
    qm_link_done done;
    void *opaque;
} reset_call;

typedef struct {
    qm_link link;
    int fd;   /* /dev/sgN */
    int told; /* readable: a reset is over */
    int both; /* epoll: one of them is readable */
    unsigned under_way;
    GQueue waiting;          /* qm_sg_task: the driver has no room */
    GArray *resets;          /* reset_call */
    struct qm_sg_task *ping; /* NULL: none */
    qm_link_done pong;
    void *ping_opaque;
    char why[96];
} sg_link;

static sg_link *
self(const qm_link *link)
{
    return (sg_link *) link;
}

/* --- commands ------------------------------------------------------------ */

/* @ret_full: not now. */
static bool
hand_over(sg_link *l, struct qm_sg_task *t, bool *ret_full)
{
    ssize_t n = write(l->fd, &t->header, sizeof t->header);

    *ret_full = n < 0 && l->under_way > 0 &&
                (errno == EDOM || errno == EAGAIN || errno == ENOMEM);
    if (n >= 0)
        l->under_way++;
    else if (!*ret_full)
        g_snprintf(l->why, sizeof l->why, "the kernel rejected the command: %s",
                   g_strerror(errno));
    return n >= 0;
}

static bool
send_waiting(sg_link *l)
{
    while (l->under_way < DEPTH && l->waiting.length > 0) {
        struct qm_sg_task *t = g_queue_peek_head(&l->waiting);
        bool full;

        if (!hand_over(l, t, &full))
            return full;
        g_queue_unlink(&l->waiting, &t->entry);
    }
    return true;
}

static struct qm_sg_task *
new_task(const uint8_t *cdb, size_t length)
{
    struct qm_sg_task *t = g_new0(struct qm_sg_task, 1);

    t->entry.data = t;
    t->header = (sg_io_hdr_t){.interface_id = 'S',
                              .dxfer_direction = SG_DXFER_NONE,
                              .cmd_len = (unsigned char) length,
                              .cmdp = (unsigned char *) cdb,
                              .mx_sb_len = SENSE,
                              .sbp = t->sense,
                              .timeout = LIMIT_MS,
                              .usr_ptr = t};
    return t;
}

static void
add_data(sg_io_hdr_t *h, const qm_link_command *c)
{
    if (c->request->length == 0 || c->request->direction == SCSI_XFER_NONE)
        return;
    h->dxfer_direction = c->request->direction == SCSI_XFER_READ
                             ? SG_DXFER_FROM_DEV
                             : SG_DXFER_TO_DEV;
    h->dxfer_len = c->request->length;
    h->iovec_count = (unsigned short) (c->n_iov > 1 ? c->n_iov : 0);
    h->dxferp = c->n_iov > 1 ? (void *) c->iov : c->iov->iov_base;
}

static bool
submit(qm_link *link, qm_link_command *c)
{
    sg_link *l = self(link);
    struct qm_sg_task *t = new_task(c->request->cdb, c->request->cdb_length);

    c->link = link;
    t->command = c;
    add_data(&t->header, c);
    g_queue_push_tail_link(&l->waiting, &t->entry);
    if (send_waiting(l)) {
        c->sg = t;
        return true;
    }
    g_queue_unlink(&l->waiting, &t->entry);
    g_free(t);
    return false;
}

static void
forget(qm_link_command *c)
{
    g_clear_pointer(&c->sg, g_free);
}

/* Of a path that does not carry commands nobody knows what became of them. */
static int
status_of(sg_link *l, const sg_io_hdr_t *h)
{
    switch (h->host_status) {
    case DID_OK:
        return h->status;
    case DID_ABORT:
    case DID_RESET:
        return SCSI_STATUS_TASK_ABORTED;
    case DID_BUS_BUSY:
    case DID_SOFT_ERROR:
    case DID_IMM_RETRY:
    case DID_REQUEUE:
        return SCSI_STATUS_BUSY;
    default: /* the kernel's opinion of an answer, if there was one */
        if (h->status != SCSI_STATUS_GOOD)
            return h->status;
        g_snprintf(l->why, sizeof l->why,
                   "the path has failed (host status %#x)", h->host_status);
        return SCSI_STATUS_ERROR;
    }
}

static void
take_answer(sg_link *l, const sg_io_hdr_t *h)
{
    struct qm_sg_task *t = h->usr_ptr;
    qm_link_answer answer = {.status = status_of(l, h)};

    l->under_way--;
    if (t == l->ping) {
        l->ping = NULL;
        g_free(t);
        l->pong(l->ping_opaque, true, 0);
        return;
    }
    if (answer.status == SCSI_STATUS_CHECK_CONDITION)
        qm__link_sense(t->sense, &answer.sense);
    if (h->resid >= 0 && (unsigned) h->resid <= h->dxfer_len)
        answer.moved = h->dxfer_len - (unsigned) h->resid;
    t->command->answered(t->command, &answer);
}

static bool
take_answers(sg_link *l)
{
    for (;;) {
        sg_io_hdr_t h = {.interface_id = 'S'};

        if (read(l->fd, &h, sizeof h) >= 0)
            take_answer(l, &h);
        else if (errno == EAGAIN)
            return true;
        else if (errno != EINTR)
            break;
    }
    g_snprintf(l->why, sizeof l->why, "the path is gone: %s",
               g_strerror(errno));
    return false;
}

/* TEST UNIT READY. */
static bool
ping(qm_link *link, qm_link_done done, void *opaque)
{
    static const uint8_t cdb[6];
    sg_link *l = self(link);
    bool full;

    l->ping = new_task(cdb, sizeof cdb);
    l->pong = done;
    l->ping_opaque = opaque;
    if (hand_over(l, l->ping, &full))
        return true;
    g_clear_pointer(&l->ping, g_free);
    return false;
}

/* --- LUN RESET ----------------------------------------------------------- */

static void
reset_clear(void *data)
{
    reset *r = data;

    (void) close(r->fd); /* nothing was written by them */
    (void) close(r->told);
}

/* EAGAIN: the adapter is resetting or recovering any of its LUNs, and nothing
 * was sent.  An abandoned reset is not retried: it could hit the next holder.
 */
static gpointer
run_reset(gpointer data)
{
    reset *r = data;
    int what = SG_SCSI_RESET_DEVICE | SG_SCSI_RESET_NO_ESCALATE;
    int failures = 0;

    while (!g_atomic_int_get(&r->abandoned)) {
        r->code = ioctl(r->fd, SG_SCSI_RESET, &what) < 0 ? errno : 0;
        /* iSCSI fails one that begins together with another of its session. */
        if (r->code != EAGAIN && (r->code != EIO || ++failures == RESET_TRIES))
            break;
        g_usleep((gulong) g_random_int_range(1, RESET_RETRY_US));
    }
    g_atomic_int_set(&r->over, 1);
    qm__event_set(r->told);
    g_atomic_rc_box_release_full(r, reset_clear);
    return NULL;
}

static bool
reset_lun(qm_link *link, qm_link_done done, void *opaque)
{
    sg_link *l = self(link);
    reset_call call = {g_atomic_rc_box_new0(reset), done, opaque};
    GThread *thread;

    call.reset->fd = fcntl(l->fd, F_DUPFD_CLOEXEC, 0);
    call.reset->told = fcntl(l->told, F_DUPFD_CLOEXEC, 0);
    g_atomic_rc_box_acquire(call.reset);
    thread = qm__thread_new("reset", run_reset, call.reset, NULL);
    if (thread != NULL) {
        g_thread_unref(thread); /* detached */
        g_array_append_val(l->resets, call);
        return true;
    }
    g_atomic_rc_box_release(call.reset);
    g_atomic_rc_box_release_full(call.reset, reset_clear);
    return false;
}

static void
end_reset(sg_link *l, guint i, bool ok)
{
    reset_call call = g_array_index(l->resets, reset_call, i);
    int response = ok && call.reset->code == 0 ? ISCSI_TMR_FUNC_COMPLETE
                                               : ISCSI_TMR_FUNC_REJECTED;

    g_atomic_int_set(&call.reset->abandoned, 1);
    g_array_remove_index(l->resets, i);
    g_atomic_rc_box_release_full(call.reset, reset_clear);
    call.done(call.opaque, ok, response);
}

static void
end_resets(sg_link *l)
{
    qm__event_clear(l->told);
    for (guint i = l->resets->len; i-- > 0;)
        if (g_atomic_int_get(
                &g_array_index(l->resets, reset_call, i).reset->over))
            end_reset(l, i, true);
}

/* --- the link ------------------------------------------------------------ */

/* The kernel stays logged in. */
static bool
log_out(qm_link *link, qm_link_done done, void *opaque)
{
    return false;
}

static int
fd_of(const qm_link *link)
{
    return self(link)->both;
}

static short
events(const qm_link *link)
{
    return POLLIN;
}

static bool
service(qm_link *link, short revents)
{
    sg_link *l = self(link);

    if (l->resets->len > 0)
        end_resets(l);
    return take_answers(l) && send_waiting(l);
}

static const char *
why(const qm_link *link)
{
    return self(link)->why;
}

static void
free_link(qm_link *link)
{
    sg_link *l = self(link);

    (void) close(l->both);
    (void) close(l->fd);
    while (l->resets->len > 0)
        end_reset(l, 0, false);
    (void) close(l->told);
    if (l->ping != NULL)
        l->pong(l->ping_opaque, false, 0);
    g_free(l->ping);
    g_array_unref(l->resets);
    g_free(l);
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

/* "/dev/sg3"; NULL: the driver is not there. */
static char *
generic_name(const char *disk)
{
    g_autofree char *path =
        g_strdup_printf("/sys/class/block/%s/device/scsi_generic", disk);
    g_autoptr(GDir) dir = g_dir_open(path, 0, NULL);
    const char *name = dir != NULL ? g_dir_read_name(dir) : NULL;

    return name != NULL ? g_build_filename("/dev", name, NULL) : NULL;
}

static int
watch_both(const sg_link *l)
{
    struct epoll_event in = {.events = EPOLLIN};
    int fd = epoll_create1(EPOLL_CLOEXEC);

    if (fd < 0 || (epoll_ctl(fd, EPOLL_CTL_ADD, l->fd, &in) == 0 &&
                   epoll_ctl(fd, EPOLL_CTL_ADD, l->told, &in) == 0))
        return fd;
    (void) close(fd);
    return -1;
}

bool
qm__link_sg(const char *disk, qm_link **ret, GError **error)
{
    g_autofree char *name = generic_name(disk);
    sg_link *l;

    if (name == NULL)
        return qm__fail(
            error, QM_ERROR_IO,
            "%s has no SCSI generic device on this host: modprobe sg", disk);
    l = g_new0(sg_link, 1);
    l->link.ops = &ops;
    l->fd = open(name, O_RDWR | O_NONBLOCK | O_CLOEXEC);
    l->told = qm__event_new();
    l->both = l->fd >= 0 && l->told >= 0 ? watch_both(l) : -1;
    if (l->both >= 0) {
        l->resets = g_array_new(FALSE, FALSE, sizeof(reset_call));
        *ret = &l->link;
        return true;
    }
    g_set_error(error, QM_ERROR, QM_ERROR_IO, "opening %s, of %s: %s", name,
                disk, g_strerror(errno));
    if (l->fd >= 0)
        (void) close(l->fd);
    if (l->told >= 0)
        (void) close(l->told);
    g_free(l);
    return false;
}
