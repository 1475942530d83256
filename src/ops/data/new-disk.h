/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_NEW_DISK_H
#define QM_OPS_NEW_DISK_H

/*
 * The storage for one disk of a new VM.
 */
#include "storage.h"

typedef struct {
    qm_disk *original;
    qm_disk *staged; /* the caller writes it */
    qm_disk *final;  /* the same, if the user has named it */
    bool complete;
} qm_new_disk;

/* Chooses a free name that begins with @stem.  @place: a directory or the
 * address of a pool; NULL: beside the original. */
bool qm__new_disk_place(qm_session *s, qm_new_disk *d, const char *place,
                        const char *stem, GError **error);
/* Takes the LUN or device at @address.  REFUSED, unless @force: it holds data.
 */
bool qm__new_disk_take(qm_session *s, qm_new_disk *d, const char *address,
                       bool force, GError **error);
/* Makes it durable, and gives it its final name. */
bool qm__new_disk_complete(qm_session *s, qm_new_disk *d, GError **error);
/* Deletes a file or image that is not complete. */
void qm__new_disk_discard(qm_session *s, const qm_new_disk *d);
void qm__new_disk_free(void *disk);

#endif
