/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_BOOT_WATCH_H
#define QM_OPS_BOOT_WATCH_H

/*
 * Detects that a VM lost its memory during an operation that was to move it.
 */
#include "ops/op.h"

typedef struct {
    GHashTable *sequences; /* resource -> that of its record; NULL: none */
} qm_boot_watch;

/* Is it configured to be neither migrated nor saved? */
bool qm__moves_by_booting(const qm_op_context *ctx, const char *resource);

/* Before the move.  A VM whose vault cannot be read is not watched. */
void qm__boot_watch_add(qm_boot_watch *w, const qm_op_context *ctx,
                        const char *resource);
void qm__boot_watch_add_all(qm_boot_watch *w, const qm_op_context *ctx,
                            char *const *resources, guint count);
/* REFUSED: one was booted since.  That is only a warning for a VM that
 * moves by booting. */
bool qm__boot_watch_check(const qm_boot_watch *w, const qm_op_context *ctx,
                          GError **error);
void qm__boot_watch_clear(qm_boot_watch *w);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_boot_watch, qm__boot_watch_clear)

#endif
