/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_MOVE_FILE_H
#define QM_MOVE_FILE_H

#include "session.h"

/* quickmig move-disk for a VM that is off: copies disk @target to the new file
 * @to, and makes that its source.  @ret_from: the old one; the caller frees. */
bool qm__move_file(const qm_op_context *ctx, const char *vm, const char *target,
                   const qm_disk *to, char **ret_from, GError **error);

#endif
