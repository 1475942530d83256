/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The requests between clients and LUN: which go out, which wait, and what
 * becomes of their results.
 *
 * A client is told of success only when the target said so on a session that
 * was ours.  A request whose outcome is unknown goes back to where it stood
 * in the order of arrival and is sent again; nobody was told of it, so that
 * is what the client asked for.  Nothing of a new connection is sent while
 * something of an old one is in flight: it could land on top.
 */
#include "config.h"
#include <string.h>
#include "base/crash.h"
#include "gate.h"
#include "base/log.h"
#include "base/timeouts.h"

#define SENSE_ILLEGAL_REQUEST 5
#define SENSE_UNIT_ATTENTION  6

static void start(gate *g, request *r);

void
queue_init(gate *g)
{
    g->waiting_end = &g->waiting;
}

static bool
writes(const request *r)
{
    return r->command != NBD_CMD_READ;
}

static void
reply(request *r, uint32_t error)
{
    if (r->answer != NULL)
        r->answer(r, error);
    else
        nbd_reply(r, error);
}

/* --- waiting ------------------------------------------------------------- */

static void
wait_at_end(gate *g, request *r)
{
    r->next = NULL;
    *g->waiting_end = r;
    g->waiting_end = &r->next;
    g->n_waiting++;
}

/* Back to its place in the order of arrival. */
static void
wait_again(gate *g, request *r)
{
    request **at = &g->waiting;

    while (*at != NULL && (*at)->sequence < r->sequence)
        at = &(*at)->next;
    r->next = *at;
    *at = r;
    if (r->next == NULL)
        g->waiting_end = &r->next;
    g->n_waiting++;
}

/* What was sent before has to be settled before the state can go on: it may
 * pass wherever the reservation is ours, and the disk is not drained yet. */
static gate_policy
policy_for(const gate *g, const request *r)
{
    gate_policy policy = gate_policy_for(g->state, r->command);

    if (policy == GATE_WAIT && r->tries > 0 && gate_state_owns(g->state) &&
        g->state != QM_GATE_DRAINED)
        policy = GATE_PASS;
    if (policy == GATE_PASS &&
        (g->lun == NULL || g->lost || g->doubt || g->n_orphans > 0 || r->held ||
         g->unflushed.repeating || g->fence_reason != NULL ||
         (g->sealed && request_modifies(r))))
        policy = GATE_WAIT;
    return policy;
}

bool
queue_wants_to_write(const gate *g)
{
    for (const request *r = g->waiting; r != NULL; r = r->next)
        if (request_modifies(r))
            return true;
    return false;
}

void
queue_try_held(gate *g)
{
    bool any = false;

    for (request *r = g->waiting; r != NULL; r = r->next) {
        any |= r->held;
        r->held = false;
    }
    if (any)
        queue_pump(g);
}

void
queue_submit(void *opaque, request *r)
{
    gate *g = opaque;
    gate_policy policy = policy_for(g, r);

    r->sequence = ++g->sequence;
    r->arrived = qm__now();
    if (r->fast && (r->no_hole || !g->export.fast_zero) && policy != GATE_NEVER)
        reply(r, NBD_ENOTSUP);
    else if (policy == GATE_PASS)
        start(g, r);
    else if (policy == GATE_DONE)
        reply(r, NBD_OK);
    else
        wait_at_end(g, r);
}

void
queue_pump(gate *g)
{
    request **at = &g->waiting;

    while (*at != NULL) {
        request *r = *at;
        gate_policy policy = policy_for(g, r);

        if (policy != GATE_PASS && policy != GATE_DONE) {
            at = &r->next;
            continue;
        }
        *at = r->next;
        if (*at == NULL)
            g->waiting_end = at;
        g->n_waiting--;
        if (policy == GATE_PASS)
            start(g, r);
        else
            reply(r, NBD_OK);
    }
    merge_send(g);
}

/* --- in flight ----------------------------------------------------------- */

static void
link_in_flight(gate *g, request *r)
{
    r->prev = NULL;
    r->next = g->in_flight;
    if (r->next != NULL)
        r->next->prev = r;
    g->in_flight = r;
    g->n_in_flight++;
    if (writes(r))
        g->n_writing++;
}

static void
unlink_in_flight(gate *g, request *r)
{
    if (r->prev != NULL)
        r->prev->next = r->next;
    else
        g->in_flight = r->next;
    if (r->next != NULL)
        r->next->prev = r->prev;
    g->n_in_flight--;
    if (writes(r))
        g->n_writing--;
}

void
queue_orphan(gate *g, const void *conn)
{
    request **at = &g->waiting;

    while (*at != NULL) {
        request *r = *at;

        if (r->conn != conn) {
            at = &r->next;
            continue;
        }
        *at = r->next;
        g->n_waiting--;
        request_put(g->pool, r);
    }
    g->waiting_end = at;
    for (request *r = g->in_flight; r != NULL; r = r->next)
        if (r->conn == conn) {
            r->conn = NULL;
            g->n_orphans++;
        }
}

request *
queue_recall(void *opaque, const vhost *v, unsigned queue)
{
    gate *g = opaque;
    request **at = &g->waiting, *taken = NULL, **end = &taken;

    if (g->state == QM_GATE_FENCED || g->fence_reason != NULL)
        return NULL;
    while (*at != NULL) {
        request *r = *at;

        if (r->conn != v || r->cookie >> 16 != queue) {
            at = &r->next;
            continue;
        }
        *at = r->next;
        g->n_waiting--;
        r->next = NULL;
        *end = r;
        end = &r->next;
    }
    g->waiting_end = at;
    return taken;
}

static void
count(gate *g, const request *r)
{
    uint64_t took = (uint64_t) (qm__now() - r->arrived);

    if (r->error != NBD_OK) {
        g->counters.errors++;
        return;
    }
    switch (r->command) {
    case NBD_CMD_READ:
        g->counters.reads++;
        g->counters.read_us += took;
        g->counters.read_bytes += r->length;
        break;
    case NBD_CMD_TRIM:
        g->counters.discards++;
        g->counters.discarded_bytes += r->length;
        break;
    case NBD_CMD_WRITE:
    case NBD_CMD_WRITE_ZEROES:
        g->counters.writes++;
        g->counters.write_us += took;
        g->counters.written_bytes += r->length;
        qm__recent_add(&g->recent, r->offset, r->length);
        break;
    default:
        g->counters.flushes++;
        g->counters.flush_us += took;
        break;
    }
}

/* The write of a FUA request is done; what is left is to flush it.  Only WRITE
 * has such a flag at the target, too. */
static bool
wants_flush_next(const gate *g, const request *r)
{
    return request_modifies(r) && r->fua &&
           !(r->command == NBD_CMD_WRITE && g->info.fua) && !r->flushing &&
           r->error == NBD_OK;
}

/* At once, or when the state allows it. */
static void
resend(gate *g, request *r)
{
    if (policy_for(g, r) == GATE_PASS)
        start(g, r);
    else
        wait_again(g, r);
}

/* It is on the disk, but for a power cut.  After a flush of its own it needs no
 * help: what was written before it is flushed, too. */
static void
keep_written(gate *g, request *r)
{
    if (request_modifies(r) && r->error == NBD_OK && !r->lost && !r->again &&
        !r->flushing)
        unflushed_keep(g, r);
}

/* All of its commands came back. */
static void
finish(gate *g, request *r)
{
    unlink_in_flight(g, r);
    if (r->conn == NULL) {
        g->n_orphans--;
        keep_written(g, r);
        request_put(g->pool, r);
        if (g->n_orphans == 0)
            queue_pump(g);
    } else if (g->state == QM_GATE_FENCED || g->fence_reason != NULL) {
        wait_again(g, r); /* for good: its client is about to be killed */
    } else if (r->lost) {
        r->flushing = false;
        wait_again(g, r);
    } else if (r->again) {
        r->again = false;
        resend(g, r);
    } else if (wants_flush_next(g, r)) {
        r->flushing = true;
        resend(g, r);
    } else if (r->held) {
        count(g, r);
        g->held_at = qm__now();
        wait_again(g, r);
    } else {
        if (request_modifies(r))
            QM_CRASH_POINT("gate-written");
        count(g, r);
        keep_written(g, r);
        reply(r, r->error);
    }
}

/* --- results ------------------------------------------------------------- */

static void
fenced_by(gate *g, const qm_scsi_status *status)
{
    g_autofree char *why =
        status->key == SENSE_UNIT_ATTENTION
            ? g_strdup_printf("unit attention %02x/%02x", status->ascq >> 8,
                              status->ascq & 0xff)
            : g_strdup("reservation conflict");

    gate_must_fence(g, why);
}

bool
queue_interrupted(gate *g, const qm_scsi_status *status)
{
    switch (status->result) {
    case QM_SCSI_FENCED:
        fenced_by(g, status);
        return true;
    case QM_SCSI_RESET:
        g->doubt = true;
        return true;
    case QM_SCSI_LOST:
        g->lost = true;
        return true;
    default:
        return false;
    }
}

/* All that nbd_request_check() accepts. */
static const struct {
    const char *name;
    qm_lun_op op;
} commands[] = {
    [NBD_CMD_READ] = {"read", QM_LUN_READ},
    [NBD_CMD_WRITE] = {"write", QM_LUN_WRITE},
    [NBD_CMD_FLUSH] = {"flush", QM_LUN_FLUSH},
    [NBD_CMD_TRIM] = {"discard", QM_LUN_UNMAP},
    [NBD_CMD_WRITE_ZEROES] = {"write of zeroes", QM_LUN_ZERO},
};

qm_lun_op
queue_op(const request *r)
{
    qm_lun_op op = r->flushing ? QM_LUN_FLUSH : commands[r->command].op;

    return op == QM_LUN_ZERO && r->no_hole ? QM_LUN_ZERO_KEEP : op;
}

static void
failed(gate *g, request *r, const qm_scsi_status *status)
{
    bool may_pass = status->key != SENSE_ILLEGAL_REQUEST;
    g_autofree char *why = NULL;

    if (queue_op(r) == QM_LUN_FLUSH) {
        if (!r->repaired && unflushed_can_repair(g, status)) {
            r->repaired = r->lost = g->lost = true;
            return;
        }
        may_pass &= unflushed_flush_failed(g, status);
        r->repaired = false;
    }
    /* QEMU pauses a guest whose request fails.  One whose own queue is served
     * it cannot: the request waits instead. */
    r->held = r->answer != NULL && may_pass;
    r->error = status->result == QM_SCSI_NO_SPACE ? NBD_ENOSPC : NBD_EIO;
    why = g_strdup_printf(
        "%s of %u bytes at %" G_GUINT64_FORMAT
        " failed: %s (sense %x/%02x/%02x)",
        commands[r->command].name, r->length, r->offset,
        r->error == NBD_ENOSPC ? "the target has no space left" : "I/O error",
        (unsigned) status->key, (unsigned) status->ascq >> 8,
        (unsigned) status->ascq & 0xff);
    gate_set_reason(g, why);
    chatter_say(g->chatter, CHATTER_FAILED, QM_LOG_WARNING, "disk %s: %s",
                g->settings->disk, why);
}

/* While we are not the owner: a reservation that shuts out readers too. */
static void
conflict(gate *g, request *r, const qm_scsi_status *status)
{
    if (gate_state_owns(g->state) && !g->settings->read_only)
        fenced_by(g, status);
    else
        failed(g, r, status);
}

void
queue_answered(gate *g, request *r, const qm_scsi_status *status)
{
    switch (status->result) {
    case QM_SCSI_GOOD:
        if (queue_op(r) == QM_LUN_FLUSH)
            unflushed_flushed(g, r->covers);
        break;
    case QM_SCSI_FENCED:
        conflict(g, r, status);
        break;
    case QM_SCSI_RESET: /* not done */
        r->lost = g->doubt = true;
        break;
    case QM_SCSI_LOST:
        r->lost = g->lost = true;
        break;
    case QM_SCSI_NO_SPACE:
    case QM_SCSI_ERROR:
        failed(g, r, status);
        break;
    }
    if (--r->parts_left == 0)
        finish(g, r);
}

void
queue_send_again(gate *g, request *r)
{
    r->parts_left = 0;
    r->again = true;
    finish(g, r);
}

static void
part_done(void *opaque, const qm_scsi_status *status)
{
    request_part *part = opaque;

    queue_answered(part->gate, part->request, status);
}

/* --- sending ------------------------------------------------------------- */

void
queue_sent(gate *g, request *r, unsigned n)
{
    r->tries++;
    r->lost = false;
    r->error = NBD_OK;
    r->parts_left = n;
    link_in_flight(g, r);
}

void
queue_send(gate *g, request *r)
{
    qm_lun_op op = queue_op(r);
    unsigned n = op == QM_LUN_FLUSH ? 1 : parts_needed(g, r);
    bool fua = r->fua && op == QM_LUN_WRITE && g->info.fua;

    r->covers = unflushed_covered(g);
    parts_make(g, r, n);
    queue_sent(g, r, n);
    for (unsigned i = 0; i < n; i++) {
        request_part *p = &r->parts[i];

        if (!qm__lun_submit(g->lun, op, p->offset, p->iov,
                            op == QM_LUN_FLUSH ? 0 : p->n_iov, fua, part_done,
                            p)) {
            r->lost = g->lost = true;
            r->parts_left -= n - i;
            break;
        }
    }
    if (r->parts_left == 0)
        finish(g, r);
}

static void
start(gate *g, request *r)
{
    if (!merge_add(g, r))
        queue_send(g, r);
}

/* --- drain --------------------------------------------------------------- */

static void
drain_flushed(void *opaque, const qm_scsi_status *status)
{
    gate *g = opaque;

    g->flushing = false;
    if (status->result == QM_SCSI_GOOD) {
        g->flushed = GATE_FLUSHED;
        g->repaired = false;
        unflushed_flushed(g, g->covers);
    } else if (queue_interrupted(g, status)) {
        /* again, if the disk is ours then */
    } else if (!g->repaired && unflushed_can_repair(g, status)) {
        g->repaired = g->lost = true;
    } else {
        g->repaired = g->unflushed.hopeless = false;
        g->flushed = GATE_FLUSH_FAILED;
    }
    if (g->outdated) /* if there is another drain by now, it flushes again */
        g->flushed = GATE_FLUSH_NONE;
}

void
queue_drain(gate *g)
{
    if (g->flushing || g->flushed != GATE_FLUSH_NONE || g->n_writing > 0 ||
        g->lun == NULL || g->lost || g->doubt || g->fence_reason != NULL ||
        g->unflushed.repeating)
        return;
    g->covers = unflushed_covered(g);
    g->flushing = qm__lun_submit(g->lun, QM_LUN_FLUSH, 0, NULL, 0, false,
                                 drain_flushed, g);
    g->lost = !g->flushing;
    g->outdated = false;
}
