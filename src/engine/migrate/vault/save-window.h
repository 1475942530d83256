/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_SAVE_WINDOW_H
#define QM_SAVE_WINDOW_H

/*
 * A save's part in the node's scheduler (state/copy-scheduler.h).  It is held
 * by not reading its stream: QEMU then can neither end nor pause the guest.
 */
#include "engine/engine-private.h"
#include "engine/state/copy-scheduler.h"

/* Zeroed.  Times are monotonic µs. */
typedef struct {
    unsigned chunks; /* that it may have in flight; 0: it is held */
    bool near_end;   /* QEMU could pause the guest soon */
    int64_t waiting; /* since when, for Pacemaker; 0: it has not */
    int64_t updated_at, moved_at;
    uint64_t raw;       /* bytes from QEMU by the last update */
    uint64_t own_bytes; /* those that came while it had the link, */
    int64_t own_time;   /* in so much time */
    bool has_yielded;   /* so the link was full, which it could not measure */
} qm_save_window;

/* False for a pre-copy that migrate_to has not asked to finish yet. */
bool qm__engine_may_finish(qm_engine *e);
/* It has nothing to do until then: reports that, and leaves its turn to the
 * next VM. */
void qm__precopy_wait(qm_engine *e);

/* Before more is read.  @left: bytes of QEMU's pass; @paused: the guest is, or
 * is about to be. */
void
qm__save_window_update(qm_save_window *w, qm_engine *e, qm_image_writer *writer,
                       uint64_t left, bool paused);
/* Bytes/s from QEMU while it had the link. */
uint64_t qm__save_window_rate(const qm_save_window *w);

#endif
