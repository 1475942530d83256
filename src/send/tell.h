/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_TELL_H
#define QM_TELL_H

/*
 * Reports the progress of a send to its listener.
 */
#include "operations.h"

typedef enum {
    SEND_PHASE_CHECK,
    SEND_PHASE_DISKS,   /* the guest runs */
    SEND_PHASE_CHANGES, /* again, what it has written since */
    SEND_PHASE_MEMORY,
    SEND_PHASE_PAUSED, /* the rest, and it is loaded there */
    SEND_PHASE_MERGE,  /* it runs there */
    SEND_PHASE_CLEAR,
    SEND_PHASE_OFF, /* copying a VM that is off */
} send_phase;

typedef struct {
    const qm_op_context *ctx;
    qm_send_listener listener;
    const char *vm;
    send_phase phase;
    uint64_t done, total; /* bytes of this phase; total 0: not known */
    int64_t began;        /* the phase, monotonic µs */
    int64_t shown;        /* when it was shown last */
    uint64_t sent;        /* bytes that went out, in all phases */
} send_tell;

void send_tell_phase(send_tell *tell, send_phase phase, uint64_t total);
/* As a send_meter; @opaque: the send_tell.  CANCELLED: somebody asked for it.
 */
bool send_tell_bytes(void *opaque, uint64_t bytes, GError **error);
/* A line of its own. */
void
send_tell_text(send_tell *tell, const char *format, ...) G_GNUC_PRINTF(2, 3);
void send_tell_end(send_tell *tell);

/* CANCELLED if the operation is. */
bool send_go_on(const qm_op_context *ctx, GError **error);

#endif
