/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_REPORTER_OUTBOX_H
#define QM_REPORTER_OUTBOX_H

/*
 * Sends the notifications and heartbeats that are due.
 */
#include <glib.h>

typedef struct {
    GHashTable *couriers; /* one for each receiver; NULL at first */
    GPtrArray *receivers; /* as of the last change */
    const char *cluster;  /* its name; interned */
    unsigned rank;        /* see qm__mesh_rank() */
    bool quorate;
} qm_outbox;

/* Call it every second or two, and when @log is new or has @changed.  It does
 * not wait. */
void qm__outbox_poll(qm_outbox *box, const GPtrArray *log, bool changed);

#endif
