/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_INCOMING_H
#define QM_INCOMING_H

/* Has the QEMU of a restore started from the head of the stream? */
#include "hints/job.h"
#include "image/stream.h"
#include "virt/vm.h"

/* Zeroed. */
/* qm_job.versions of a destination.  Release 0.5.0 has its versions of libvirt
 * and QEMU there, and as a source waits for the load only if they differ. */
#define QM_REPORTS_LOAD 1

typedef struct {
    int64_t read_at; /* when libvirt had read the head; 0: not yet */
    int64_t next_poll;
    int64_t idle_at; /* since when libvirt has been idle; 0: it is not */
    bool talked;     /* it has been seen to use QEMU's monitor */
    qm_qemu_stage stage;
} qm_incoming;

/* Call it again and again.  STARTING, then perhaps STARVED, then LOADING. */
qm_qemu_stage
qm__incoming_poll(qm_incoming *in, qm_vm *vm, const qm_fifo *fifo);

#endif
