/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_STORAGE_H
#define QM_OPS_STORAGE_H

/*
 * Writes whole disks, whatever they are on.  A session may have only its
 * context.
 */
#include "disk/images.h"
#include "tools.h"

#define QM_STORAGE_CALL (60 * QM_S)
#define QM_STORAGE_WORK (4 * 3600 * QM_S) /* it may visit all of an image */

/* NULL: @disk is not a raw image in a pool with snapshots. */
const qm_image_ops *qm__images_of(const qm_disk *disk);
/* Only for one that is. */
bool
qm__storage_change(qm_session *s, const qm_disk *disk, qm_image_change change,
                   const char *argument, GError **error);
/* 0: it is such an image, and does not exist. */
bool qm__storage_size(qm_session *s, const qm_disk *disk, uint64_t *ret,
                      GError **error);

/* REFUSED: @to, which is not a file, cannot take a copy of @from. */
bool qm__storage_check(qm_session *s, const qm_tool_image *from,
                       const qm_disk *to, GError **error);
/* Creates or overwrites @to.  A file needs qm__image_finish() afterwards. */
bool qm__storage_write(qm_session *s, const qm_tool_image *from,
                       const qm_disk *to, GError **error);

#endif
