/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef GATE_UNFLUSHED_H
#define GATE_UNFLUSHED_H

/*
 * Writes that were answered, and that a target with a write cache loses when it
 * restarts: they are kept until a flush that began after them has succeeded,
 * and written again after a reconnect, before anything else.
 */
#include "storage/scsi/lun.h"
#include "request.h"

#define UNFLUSHED_DEPTH 32 /* pieces written again at a time */

typedef struct {
    struct gate *gate;
    uint64_t offset; /* bytes, on the LUN */
    struct iovec iov;
    bool busy;
} unflushed_piece;

typedef struct {
    request *first, **end; /* by the order of their answers */
    uint64_t number;       /* of the last that was kept */
    size_t bytes;          /* that they take; see COUNTS_AS */
    bool flushing;         /* a flush of our own is under way … */
    uint64_t covers;       /* … which ends these */
    bool failed;           /* it has failed, and all was written again */
    int64_t next_flush;    /* not before, µs */
    bool hopeless; /* some is lost for good: the next flush has to fail */
    bool dropped;  /* … and is not kept any more */
    /* After a reconnect: */
    bool repeating;    /* everything else waits */
    bool repeated;     /* … until the loop has seen this */
    request *next;     /* to be written again … */
    uint32_t next_at;  /* … from here, bytes */
    unsigned n_pieces; /* under way */
    unflushed_piece pieces[UNFLUSHED_DEPTH];
} unflushed;

void unflushed_init(unflushed *u);
/* From the loop: flushes when much is kept.  true: all was written again, and
 * others may go on. */
bool unflushed_tend(struct gate *g);
/* @r is done, and about to be answered: takes its data. */
void unflushed_keep(struct gate *g, request *r);
/* What a flush that is sent now covers. */
uint64_t unflushed_covered(const struct gate *g);
/* Such a flush has succeeded. */
void unflushed_flushed(struct gate *g, uint64_t covered);
/* The LUN was taken again for the same owner: writes all of it again. */
void unflushed_repeat(struct gate *g);
/* A flush has failed: may writing it all again help? */
bool unflushed_can_repair(const struct gate *g, const qm_scsi_status *status);
/* It has not helped.  False: a retry could not bring back what was lost. */
bool unflushed_flush_failed(struct gate *g, const qm_scsi_status *status);
/* Commands of its own are out. */
bool unflushed_busy(const struct gate *g);
/* Another generation of the VM: what was written in the last one is none of its
 * business. */
void unflushed_forget(struct gate *g);

#endif
