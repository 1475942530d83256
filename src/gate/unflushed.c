/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A disk may lose what it has not flushed when its power fails; but then the
 * guest's power has failed, too.  A target restarts beneath a guest that runs
 * on: what it has acknowledged has to be there, flushed or not.
 *
 * The invariant: every write that was done is kept in the order of the answers,
 * also one with FUA, until a flush covers it.  So what is written again ends
 * with the newest data everywhere, whatever the target still had.  That happens
 * only under the right to the disk, for the generation that wrote it, and
 * before anything else is sent.
 *
 * No data are copied: a request gives its buffer away.  The pool counts it, so
 * that a guest which never flushes waits for the flushes that are made here.
 *
 * Blocks that were zeroed or given back are writes like others: left out, older
 * data would come back over them, or take their place on thin storage again.
 */
#include "config.h"
#include <string.h>
#include "base/timeouts.h"
#include "gate.h"

#define SENSE_ILLEGAL_REQUEST 5

/* Bytes kept.  With 32 MiB a write of 1 MiB took the gate a sixth more time:
 * its buffers were not in the processor's cache any more. */
#define FLUSH_AT  (16u * 1024 * 1024)
#define COUNTS_AS 4096u /* what has no data */

#define FLUSH_AGAIN QM_S /* after a repair that has not helped */

void
unflushed_init(unflushed *u)
{
    u->end = &u->first;
}

static size_t
bytes_of(const request *r)
{
    return MAX(request_room(r), COUNTS_AS);
}

static void
drop_first(gate *g)
{
    unflushed *u = &g->unflushed;
    request *r = u->first;

    u->first = r->next;
    if (u->first == NULL)
        u->end = &u->first;
    u->bytes -= bytes_of(r);
    request_put(g->pool, r);
}

void
unflushed_forget(gate *g)
{
    while (g->unflushed.first != NULL)
        drop_first(g);
}

static bool
is_interrupted(const gate *g)
{
    return g->lun == NULL || g->lost || g->doubt || g->fence_reason != NULL ||
           g->state == QM_GATE_FENCED;
}

/* --- flushes ------------------------------------------------------------- */

uint64_t
unflushed_covered(const gate *g)
{
    return g->unflushed.number;
}

void
unflushed_flushed(gate *g, uint64_t covered)
{
    unflushed *u = &g->unflushed;

    while (u->first != NULL && u->first->sequence <= covered)
        drop_first(g);
}

/* Which writes a failed flush has lost nobody knows. */
bool
unflushed_can_repair(const gate *g, const qm_scsi_status *status)
{
    return g->unflushed.first != NULL && !g->unflushed.hopeless &&
           status->key != SENSE_ILLEGAL_REQUEST;
}

/* A flush that is repeated must not succeed before the kept writes have. */
bool
unflushed_flush_failed(gate *g, const qm_scsi_status *status)
{
    unflushed *u = &g->unflushed;
    bool complete = !u->dropped;

    u->hopeless = u->dropped = false;
    if (unflushed_can_repair(g, status))
        qm__lun_set_loss(g->lun, status);
    return complete;
}

/* The guest's next flush tells it. */
static void
lose(gate *g, const qm_scsi_status *status)
{
    g->unflushed.hopeless = true;
    qm__lun_set_loss(g->lun, status);
}

static void
own_flush_ended(void *opaque, const qm_scsi_status *status)
{
    gate *g = opaque;
    unflushed *u = &g->unflushed;

    u->flushing = false;
    if (status->result == QM_SCSI_GOOD) {
        u->failed = false;
        unflushed_flushed(g, u->covers);
    } else if (queue_interrupted(g, status)) {
        /* again after that */
    } else if (!u->failed && unflushed_can_repair(g, status)) {
        u->failed = g->lost = true;
    } else if (!u->dropped && status->key != SENSE_ILLEGAL_REQUEST) {
        /* QEMU repeats a flush that fails, so no error could tell the guest of
         * a loss.  It waits instead, once the pool is full. */
        (void) unflushed_flush_failed(g, status);
        u->failed = false;
        g->held_at = qm__now();
        u->next_flush = g->held_at + FLUSH_AGAIN;
    } else {
        lose(g, status);
        u->dropped = true;
        unflushed_flushed(g, u->covers); /* they cannot repair this */
    }
}

void
unflushed_keep(gate *g, request *r)
{
    unflushed *u = &g->unflushed;
    request *kept;

    if (!g->info.cached)
        return;
    request_keep(g->pool, r);
    kept = request_split(g->pool, r);
    kept->sequence = ++u->number;
    kept->next = NULL;
    *u->end = kept;
    u->end = &kept->next;
    u->bytes += bytes_of(kept);
}

/* --- writing again ------------------------------------------------------- */

static void repeat_more(gate *g);

static void
piece_done(void *opaque, const qm_scsi_status *status)
{
    unflushed_piece *p = opaque;
    gate *g = p->gate;

    p->busy = false;
    g->unflushed.n_pieces--;
    if (status->result != QM_SCSI_GOOD && !queue_interrupted(g, status))
        lose(g, status);
    if (!is_interrupted(g))
        repeat_more(g);
}

/* A place where nothing is under way that lies on @offset … @length. */
static unflushed_piece *
find_place(unflushed *u, uint64_t offset, size_t length)
{
    unflushed_piece *place = NULL;

    for (int i = 0; i < UNFLUSHED_DEPTH; i++) {
        unflushed_piece *p = &u->pieces[i];

        if (!p->busy)
            place = p;
        else if (offset < p->offset + p->iov.iov_len &&
                 p->offset < offset + length)
            return NULL;
    }
    return place;
}

/* false: it has to wait for another one. */
static bool
repeat_one(gate *g)
{
    unflushed *u = &g->unflushed;
    request *r = u->next;
    uint32_t rest = r->length - u->next_at;
    uint32_t length =
        r->buf != NULL ? MIN(rest, qm__lun_max_length(&g->info, true)) : rest;
    uint64_t offset = r->offset + u->next_at;
    unflushed_piece *p = find_place(u, offset, length);

    if (p == NULL)
        return false;
    *p = (unflushed_piece){.gate = g, .offset = offset, .iov = {NULL, length}};
    if (r->buf != NULL)
        p->iov.iov_base = r->buf + u->next_at;
    if (!qm__lun_submit(g->lun, queue_op(r), offset, &p->iov, 1, false,
                        piece_done, p)) {
        g->lost = true;
        return false;
    }
    p->busy = true;
    u->n_pieces++;
    u->next_at += length;
    if (u->next_at == r->length) {
        u->next = r->next;
        u->next_at = 0;
    }
    return true;
}

static void
repeat_more(gate *g)
{
    unflushed *u = &g->unflushed;

    while (u->next != NULL && repeat_one(g))
        ;
    u->repeated = u->next == NULL && u->n_pieces == 0;
}

void
unflushed_repeat(gate *g)
{
    unflushed *u = &g->unflushed;

    u->repeated = false;
    u->next = u->first;
    u->next_at = 0;
    u->repeating = u->first != NULL;
    if (u->repeating)
        repeat_more(g);
}

bool
unflushed_busy(const gate *g)
{
    return g->unflushed.flushing || g->unflushed.n_pieces > 0;
}

bool
unflushed_tend(gate *g)
{
    unflushed *u = &g->unflushed;
    bool repeated = u->repeated && !is_interrupted(g);

    if (repeated)
        u->repeated = u->repeating = false;
    /* Of something that was flushed: it is not here any more. */
    if (u->first == NULL && g->lun != NULL &&
        qm__lun_loss(g->lun).result != QM_SCSI_GOOD)
        u->hopeless = u->dropped = true;
    if (u->bytes >= FLUSH_AT && !u->flushing && !u->repeating &&
        !is_interrupted(g) && qm__now() >= u->next_flush) {
        u->covers = u->number;
        u->flushing = qm__lun_submit(g->lun, QM_LUN_FLUSH, 0, NULL, 0, false,
                                     own_flush_ended, g);
        g->lost = !u->flushing;
    }
    return repeated;
}
