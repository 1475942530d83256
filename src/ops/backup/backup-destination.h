/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Recognizes the directory that backups go to, so that they never go to an
 * empty mount point or to other storage unnoticed.
 */
#ifndef QM_BACKUP_DESTINATION_H
#define QM_BACKUP_DESTINATION_H

#include "ops/data/session.h"

typedef struct {
    const char *dir; /* absolute */
    char *id;        /* of its mark; NULL: it has none yet */
    char *real;      /* @dir without symbolic links */
    char *mount;     /* its mount point */
    bool local;      /* other nodes have their own */
} qm_destination;

/* Fills @d, which has only its dir.  @note: the VM's.  REFUSED, unless @is_new:
 * it is not what earlier backups have used. */
bool qm__destination_check(qm_session *s, const qm_data_note *note, bool is_new,
                           qm_destination *d, GError **error);
/* Creates and marks it, if necessary. */
bool qm__destination_create(qm_destination *d, GError **error);
/* REFUSED: it has lost its mark. */
bool qm__destination_confirm(const qm_destination *d, GError **error);
void qm__destination_remember(const qm_destination *d, const char *node,
                              qm_data_note *note);
void qm__destination_clear(qm_destination *d);

#endif
