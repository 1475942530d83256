/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_SAVE_START_H
#define QM_SAVE_START_H

/* Starts libvirt's save, and the destination's QEMU ahead of it. */
#include "engine/engine-private.h"
#include "image/stream.h"

typedef struct {
    qm_engine *e;
    qm_store *store;
    qm_image_writer *writer;
    int64_t deadline;
    qm_keep_going keep_going; /* called while the destination is awaited */
    void *opaque;
    /* Results: */
    qm_fifo *fifo;
    qm_vm_job *job;     /* NULL: libvirt is not saving */
    GByteArray *head;   /* read from fifo, and still to be written */
    bool primed;        /* the destination's QEMU is waiting for the memory */
    bool second;        /* the head came from an earlier save */
    int64_t start_by;   /* for the destination's QEMU */
    int64_t next_check; /* whether QEMU here has paused the guest */
    uint64_t touched;   /* bytes of memory in use; UINT64_MAX: unknown */
} qm_save;

/* Afterwards the rest of the stream comes from @s->fifo.  Pauses the guest if
 * the copy is QM_COPY_PAUSED. */
bool qm__save_start(qm_save *s, GError **error);
/* CANCELLED: the destination's QEMU has had its time to start. */
bool qm__save_may_await_qemu(const qm_save *s, GError **error);
/* Notes that it has started.  If it has not, at its @last chance: warns, or
 * fails with CANCELLED if on_downtime_exceeded says so. */
bool qm__save_check_overlap(qm_save *s, bool last, GError **error);
/* The whole stream is written: the destination may pass its end to QEMU. */
void qm__save_announce_end(qm_save *s);
/* May LAST be written while the destination loads?  Once release 0.5.0 has read
 * it, it reports the state as loaded without asking QEMU. */
bool qm__save_may_overlap_load(const qm_save *s);
/* Before the commit: waits until the QEMU of a destination that follows the
 * image has accepted all of it. */
bool qm__save_await_load(qm_save *s, GError **error);
/* Is the guest's memory so small that its copy cannot be held halfway? */
bool qm__save_is_small(const qm_save *s);
/* Has QEMU paused the guest for the end of the copy? */
bool qm__save_has_paused(const qm_save *s);
/* Ends libvirt's job, and adds its message to @why, which may be NULL. */
void qm__save_abort(qm_save *s, GError **why);
/* Frees the results. */
void qm__save_clear(qm_save *s);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_save, qm__save_clear)

#endif
