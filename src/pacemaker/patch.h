/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_PATCH_H
#define QM_PACEMAKER_PATCH_H

/*
 * Several changes of the CIB in one update, perhaps on the condition that
 * nobody else has changed the configuration.
 */
#include <stdint.h>
#include <quickmig/error.h>

#define QM_ANY_EPOCH  (-1)
#define QM_PATCH_TOOL "/usr/sbin/cibadmin" /* changes with Pacemaker */

/* Applies the difference between two copies of the CIB, so that concurrent
 * changes by others are kept.  CONFLICT: the configuration is no longer that of
 * @admin_epoch and @epoch. */
bool qm__cib_patch(const char *before, const char *after, int64_t admin_epoch,
                   int64_t epoch, GError **error);
/* Tries such updates on a scratch CIB.  @ret_slow: they work only in the form
 * that has to be repeated in a busy cluster. */
bool qm__cib_test_patch(int64_t deadline, bool *ret_slow, GError **error);

#endif
