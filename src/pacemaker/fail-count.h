/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_FAIL_COUNT_H
#define QM_FAIL_COUNT_H

/*
 * Pacemaker's count of a resource's failures, when it is told of one.
 *
 * Its history gets two entries of such a failure, and it counts both (2.1.5).
 * To correct that afterwards would have it decide anew where the VM is started,
 * so one is taken off before.
 */
#include <stdbool.h>
#include <stdint.h>
#include <quickmig/error.h>

/* Before it is told.  @ret_before: the count until now. */
bool qm__fail_count_begin(const char *resource, const char *node,
                          int64_t deadline, int *ret_before, GError **error);
/* After that.  @told: false: it was not.  Waits until the count is right, or
 * makes it so. */
bool qm__fail_count_end(const char *resource, const char *node, bool told,
                        int before, int64_t deadline, GError **error);

#endif
