/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_EXPORT_H
#define QM_OPS_EXPORT_H

/*
 * All disks of a VM as they were at one instant, for qemu-img to read.
 */
#include "storage.h"

typedef struct {
    const char
        *snapshot; /* the storage takes this one, and keeps it; or NULL */
    char *socket;  /* of a running guest's QEMU */
    bool quiesced;
} qm_export;

/* The session has begun.  Closing it cleans up after a failure. */
bool qm__export_begin(qm_session *s, qm_export *x, GError **error);
/* Adds the layers of @disk to @image. */
bool qm__export_open(qm_session *s, const qm_export *x, const qm_disk *disk,
                     qm_tool_image *image, GError **error);
/* What was read is valid only if this succeeds. */
bool qm__export_end(qm_session *s, const qm_export *x, GError **error);
void qm__export_clear(qm_export *x);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_export, qm__export_clear)

#endif
