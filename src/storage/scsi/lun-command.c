/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Commands in flight on one nexus.  They are kept in a list here, whatever
 * carries them: each one ends exactly once, with the target's answer or, when
 * the session is torn down, with LOST.  What the target puts off (BUSY, unit
 * attentions) is sent again from the service call, unseen by the caller.
 */
#include "config.h"
#include <limits.h>
#include <poll.h>
#include "storage/iov.h"
#include "lun-internal.h"

#define INVALID_OPCODE 0x2000 /* ASC << 8 | ASCQ */

#define TRIES_MAX 16           /* of answers in a row that say "again" */
#define UA_MAX    1000         /* of unit attentions: a target queues them */
#define PAUSE_MIN (10 * QM_MS) /* before a command put off goes out again */
#define PAUSE_MAX (100 * QM_MS)
/* A LUN that is not ready, for all commands that wait for it: */
#define PAUSE_READY (500 * QM_MS)

typedef struct {
    qm_link_command sent; /* first: its address is the command's */
    GList link;           /* in lun->commands */
    qm_lun *lun;
    qm_scsi_request request;
    bool waits;        /* put off: not with the link */
    int64_t submitted; /* first, µs */
    int64_t due;       /* put off until, µs */
    unsigned tries;
    unsigned again; /* the last of these, because the answer said so */
    qm_scsi_cb cb;
    void *opaque;
} command;

/* @moved: bytes.  The link has let go of @c. */
static void
end(command *c, const qm_scsi_status *status, uint32_t moved)
{
    g_queue_unlink(&c->lun->commands, &c->link);
    c->cb(c->opaque, status, moved);
    g_free(c);
}

static void
defer(command *c, int64_t due)
{
    c->waits = true;
    c->due = due;
    c->lun->deferred++;
    c->lun->n_alone += c->request.alone;
}

static void
put_off(command *c, int64_t pause)
{
    c->lun->link->ops->forget(&c->sent);
    c->tries++;
    defer(c, qm__now() + pause);
}

/* Longer each time. */
static int64_t
pause_after(const command *c, const qm_scsi_status *status)
{
    int64_t most =
        status->key == SCSI_SENSE_NOT_READY ? PAUSE_READY : PAUSE_MAX;

    return MIN(PAUSE_MIN << MIN(c->tries, 8), most);
}

/* Of a write that was answered long ago: the next flush tells. */
static void
note_deferred(qm_lun *lun, const qm_link_answer *answer)
{
    const struct scsi_sense *sense = &answer->sense;

    if (answer->status == SCSI_STATUS_CHECK_CONDITION &&
        qm__sense_is_deferred(sense) && sense->key > SCSI_SENSE_RECOVERED_ERROR)
        lun->loss =
            (qm_scsi_status){QM_SCSI_ERROR, (int) sense->key, sense->ascq};
}

/* A target that says GOOD but moved less than asked for has not done it. */
static bool
is_short(const command *c, uint32_t moved)
{
    return moved < c->request.length && !c->request.short_ok;
}

static void
on_answer(qm_link_command *sent, const qm_link_answer *answer)
{
    command *c = (command *) sent;
    qm_lun *lun = c->lun;
    uint32_t moved = answer->moved;
    bool armed = lun->key != 0 && !c->request.disarmed;
    const qm_scsi_status lost = {.result = QM_SCSI_LOST};
    qm_scsi_status status;

    lun->under_way--;
    if (c->request.alone)
        lun->alone = false;
    note_deferred(lun, answer);
    if (lun->parting) {
        lun->link->ops->forget(sent);
        end(c, &lost, 0);
        return;
    }
    switch (qm__scsi_judge(answer->status, &answer->sense, armed, &status)) {
    case QM_VERDICT_LATER:
        if (qm__scsi_is_shut(&status)) {
            lun->shut = lun->shut != 0 ? lun->shut : qm__now();
            if (lun->choosy)
                break;
        }
        lun->unready = status;
        c->again = 0;
        put_off(c, pause_after(c, &status));
        return;
    case QM_VERDICT_AGAIN:
        if (status.key == SCSI_SENSE_UNIT_ATTENTION ? c->tries < UA_MAX
                                                    : c->again++ < TRIES_MAX) {
            put_off(c, c->again > 1 ? pause_after(c, &status) : 0);
            return;
        }
        break;
    case QM_VERDICT_DONE:
        break;
    }
    if (status.result == QM_SCSI_LOST) {
        qm__lun_link_lost(lun);
        return;
    }
    if (armed &&
        (status.result == QM_SCSI_FENCED || status.result == QM_SCSI_RESET))
        lun->shaken = true;
    if (status.result == QM_SCSI_GOOD && is_short(c, moved))
        status.result = QM_SCSI_ERROR;
    lun->unready.key = 0;
    if (c->tries > 0 && !qm__scsi_is_shut(&status))
        lun->shut = 0; /* what had waited for it is done */
    lun->link->ops->forget(sent);
    end(c, &status, moved);
}

/* --- turns --------------------------------------------------------------- */

static bool
one_wants_to_be_alone(const qm_lun *lun)
{
    int64_t now = qm__now();

    for (GList *l = lun->commands.head; l != NULL; l = l->next) {
        const command *c = l->data;

        if (c->waits && c->request.alone && c->due <= now)
            return true;
    }
    return false;
}

/* The others follow one that has to be alone at once, and make way for the next
 * when it has ended. */
static bool
has_turn(const command *c)
{
    const qm_lun *lun = c->lun;

    if (c->request.alone)
        return lun->under_way == 0 && !lun->shaken;
    if (lun->alone)
        return !lun->alone_for_all;
    return lun->n_alone == 0 || lun->shaken || !one_wants_to_be_alone(lun);
}

/* false: the link takes no more, the session is lost. */
static bool
send_command(command *c)
{
    qm_lun *lun = c->lun;

    c->waits = false;
    lun->under_way++;
    if (c->request.alone) {
        lun->alone = true;
        lun->alone_for_all = c->request.length > lun->link->immediate;
    }
    return lun->link->ops->submit(lun->link, &c->sent);
}

bool
qm__scsi_submit(qm_lun *lun, const qm_scsi_request *request, struct iovec *iov,
                int n_iov, qm_scsi_cb cb, void *opaque)
{
    command *c;

    /* Writes, discards, reservations: all of them bring data. */
    if (lun->reads_only && request->direction == SCSI_XFER_WRITE)
        qm__lun_lose(lun, "it is read-only");
    if (lun->lost || lun->parting)
        return false;
    c = g_new0(command, 1);
    c->link.data = c;
    c->lun = lun;
    c->request = *request;
    c->sent.request = &c->request;
    c->sent.iov = iov;
    c->sent.n_iov = n_iov;
    c->sent.answered = on_answer;
    c->submitted = qm__now();
    c->cb = cb;
    c->opaque = opaque;
    if (!has_turn(c)) {
        defer(c, 0);
    } else if (!send_command(c)) {
        qm__lun_link_lost(lun);
        g_free(c);
        return false;
    }
    g_queue_push_tail_link(&lun->commands, &c->link);
    return true;
}

/* --- flushes ------------------------------------------------------------- */

typedef struct {
    qm_lun *lun;
    bool old_form; /* it was sent in */
    qm_lun_cb cb;
    void *opaque;
} flush;

static void on_flush(void *opaque, const qm_scsi_status *status, uint32_t n);

/* Blocks 0, count 0: all of it. */
static bool
send_flush(flush *f)
{
    qm_scsi_request r = {.cdb = {SCSI_OPCODE_SYNCHRONIZECACHE16},
                         .cdb_length = 16,
                         .direction = SCSI_XFER_NONE};

    f->old_form = f->lun->old_flush;
    if (f->old_form) {
        r.cdb[0] = SCSI_OPCODE_SYNCHRONIZECACHE10;
        r.cdb_length = 10;
    }
    return qm__scsi_submit(f->lun, &r, NULL, 0, on_flush, f);
}

static bool
is_unknown(const qm_scsi_status *s)
{
    return s->result == QM_SCSI_ERROR && s->key == SCSI_SENSE_ILLEGAL_REQUEST &&
           s->ascq == INVALID_OPCODE;
}

static void
on_flush(void *opaque, const qm_scsi_status *status, uint32_t n)
{
    flush *f = opaque;
    qm_lun *lun = f->lun;
    qm_scsi_status s = *status;

    if (is_unknown(&s) && !f->old_form) {
        lun->old_flush = true;
        if (send_flush(f))
            return;
        s = (qm_scsi_status){.result = QM_SCSI_LOST};
    } else if (is_unknown(&s) && !lun->info.cached) {
        s = (qm_scsi_status){.result = QM_SCSI_GOOD}; /* nothing to flush */
    }
    if (s.result == QM_SCSI_GOOD && lun->loss.result != QM_SCSI_GOOD) {
        s = lun->loss;
        lun->loss = (qm_scsi_status){.result = QM_SCSI_GOOD};
    }
    f->cb(f->opaque, &s);
    g_free(f);
}

static bool
submit_flush(qm_lun *lun, qm_lun_cb cb, void *opaque)
{
    flush *f = g_new(flush, 1);

    *f = (flush){.lun = lun, .cb = cb, .opaque = opaque};
    if (send_flush(f))
        return true;
    g_free(f);
    return false;
}

qm_scsi_status
qm__lun_loss(const qm_lun *lun)
{
    return lun->loss;
}

void
qm__lun_set_loss(qm_lun *lun, const qm_scsi_status *loss)
{
    lun->loss = *loss;
}

/* --- reads and writes ---------------------------------------------------- */

typedef struct {
    qm_lun_cb cb;
    void *opaque;
} io;

static void
on_io(void *opaque, const qm_scsi_status *status, uint32_t length)
{
    io *p = opaque;

    p->cb(p->opaque, status);
    g_free(p);
}

static void
fill_request(const qm_lun *lun, qm_lun_op op, uint64_t offset, uint64_t length,
             bool fua, qm_scsi_request *r)
{
    static const uint8_t opcode[] = {
        [QM_LUN_READ] = SCSI_OPCODE_READ16,
        [QM_LUN_WRITE] = SCSI_OPCODE_WRITE16,
    };

    *r = (qm_scsi_request){.cdb_length = 16};
    r->cdb[0] = opcode[op];
    r->direction = op == QM_LUN_READ ? SCSI_XFER_READ : SCSI_XFER_WRITE;
    r->length = (uint32_t) length;
    if (fua && op == QM_LUN_WRITE)
        r->cdb[1] = 0x08;
    qm__put_be64(r->cdb + 2, offset / lun->info.block_size);
    qm__put_be32(r->cdb + 10, r->length / lun->info.block_size);
}

static bool
in_bounds(const qm_lun *lun, uint64_t offset, uint64_t length, int n_iov)
{
    uint32_t mask = lun->info.block_size - 1;

    return ((offset | length) & mask) == 0 && length > 0 &&
           length <= lun->info.max_transfer && offset <= lun->info.size &&
           length <= lun->info.size - offset && n_iov > 0 && n_iov <= IOV_MAX;
}

bool
qm__lun_submit(qm_lun *lun, qm_lun_op op, uint64_t offset, struct iovec *iov,
               int n_iov, bool fua, qm_lun_cb cb, void *opaque)
{
    qm_scsi_request request;
    uint64_t length;
    io *p;

    if (lun->lost)
        return false;
    if (op == QM_LUN_FLUSH)
        return submit_flush(lun, cb, opaque);
    if (op >= QM_LUN_UNMAP)
        return qm__lun_submit_range(lun, op, offset, iov->iov_len, cb, opaque);
    length = qm__iov_size(iov, n_iov);
    g_return_val_if_fail(in_bounds(lun, offset, length, n_iov), false);
    p = g_new(io, 1);
    *p = (io){.cb = cb, .opaque = opaque};
    fill_request(lun, op, offset, length, fua, &request);
    if (qm__scsi_submit(lun, &request, iov, n_iov, on_io, p))
        return true;
    g_free(p);
    return false;
}

/* --- the session --------------------------------------------------------- */

static void
tear_down(qm_lun *lun)
{
    qm_link *link = g_steal_pointer(&lun->link);
    const qm_scsi_status lost = {.result = QM_SCSI_LOST};
    const qm_link_ops *ops = link->ops;
    command *c;

    lun->deferred = lun->under_way = lun->n_alone = 0;
    lun->alone = false;
    lun->pinged = 0;
    lun->key = 0;
    ops->free(link); /* closes the connection */
    while ((c = g_queue_peek_head(&lun->commands)) != NULL) {
        if (!c->waits)
            ops->forget(&c->sent);
        end(c, &lost, 0);
    }
}

void
qm__lun_lose(qm_lun *lun, const char *why)
{
    if (lun->lost)
        return;
    lun->lost = true;
    lun->why = g_strdup(why != NULL && *why != '\0' ? why : NULL);
}

void
qm__lun_link_lost(qm_lun *lun)
{
    qm__lun_lose(lun, lun->link->ops->why(lun->link));
}

void
qm__lun_fail(qm_lun *lun)
{
    qm__lun_lose(lun, "aborted");
    if (!lun->in_service && lun->link != NULL)
        tear_down(lun);
}

static void
end_deferred(qm_lun *lun)
{
    const qm_scsi_status lost = {.result = QM_SCSI_LOST};
    GList *next;

    for (GList *l = lun->commands.head; l != NULL; l = next) {
        command *c = l->data;

        next = l->next;
        if (!c->waits)
            continue;
        lun->deferred--;
        lun->n_alone -= c->request.alone;
        end(c, &lost, 0);
    }
}

bool
qm__lun_part(qm_lun *lun)
{
    if (!lun->parting) {
        lun->parting = true;
        end_deferred(lun);
    }
    if (lun->lost || lun->commands.length > 0)
        return !lun->lost;
    if (!lun->settled && lun->pinged == 0) {
        lun->settled = true;
        qm__lun_ping(lun); /* it says what has arrived */
    }
    return lun->pinged != 0;
}

static void
send_deferred(qm_lun *lun)
{
    int64_t now = qm__now();

    for (GList *l = lun->commands.head; l != NULL && lun->deferred > 0;
         l = l->next) {
        command *c = l->data;

        if (!c->waits || c->due > now || !has_turn(c))
            continue;
        lun->deferred--;
        lun->n_alone -= c->request.alone;
        if (!send_command(c)) {
            qm__lun_link_lost(lun);
            return;
        }
    }
}

static void
drive(qm_lun *lun, short revents)
{
    if (!lun->link->ops->service(lun->link, revents))
        qm__lun_link_lost(lun);
    else if ((revents & POLLIN) != 0)
        lun->heard = qm__now();
}

static bool
has_to_send(const qm_lun *lun)
{
    return (lun->link->ops->events(lun->link) & POLLOUT) != 0;
}

bool
qm__lun_service(qm_lun *lun, short revents)
{
    if (lun->link == NULL)
        return false;
    lun->in_service = true;
    if (!lun->lost)
        drive(lun, revents);
    if (!lun->lost && lun->deferred > 0)
        send_deferred(lun);
    /* What the callbacks queued goes out now, not after another poll. */
    if (!lun->lost && has_to_send(lun))
        drive(lun, POLLOUT);
    lun->in_service = false;
    if (lun->lost)
        tear_down(lun);
    return !lun->lost;
}

int
qm__lun_fd(const qm_lun *lun)
{
    return lun->link != NULL ? lun->link->ops->fd(lun->link) : -1;
}

/* INT64_MAX: not before another one has ended. */
static int64_t
next_due(const qm_lun *lun)
{
    int64_t due = INT64_MAX, now = qm__now();

    for (GList *l = lun->commands.head; l != NULL; l = l->next) {
        const command *c = l->data;

        if (c->waits && (c->due > now || has_turn(c)))
            due = MIN(due, c->due);
    }
    return due;
}

int
qm__lun_timeout(const qm_lun *lun)
{
    int64_t due;

    if (lun->link == NULL)
        return -1;
    if (lun->lost)
        return 0;
    due = lun->deferred > 0 ? next_due(lun) : INT64_MAX;
    return due < INT64_MAX ? qm__remaining_ms(due) : -1;
}

short
qm__lun_events(const qm_lun *lun)
{
    short events;

    if (lun->link == NULL)
        return 0;
    events = lun->link->ops->events(lun->link);
    return qm__lun_timeout(lun) == 0 ? events | POLLOUT /* at once */ : events;
}

unsigned
qm__lun_in_flight(const qm_lun *lun)
{
    return lun->commands.length;
}

int64_t
qm__lun_oldest(const qm_lun *lun)
{
    const command *c = g_queue_peek_head(&((qm_lun *) lun)->commands);
    int64_t since = c != NULL ? c->submitted : 0;

    if (lun->pinged != 0 && (since == 0 || lun->pinged < since))
        since = lun->pinged;
    return since != 0 ? MAX(qm__now() - since, 1) : 0;
}

bool
qm__lun_lost(const qm_lun *lun)
{
    return lun->lost;
}

static void
on_pong(void *opaque, bool ok, int response)
{
    ((qm_lun *) opaque)->pinged = 0;
}

void
qm__lun_ping(qm_lun *lun)
{
    if (lun->lost || lun->pinged != 0)
        return;
    if (lun->link->ops->ping(lun->link, on_pong, lun))
        lun->pinged = qm__now();
    else
        qm__lun_link_lost(lun);
}
