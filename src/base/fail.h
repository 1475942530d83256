/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_BASE_FAIL_H
#define QM_BASE_FAIL_H

/*
 * Ways to return a failure.  Each sets @error and is false; they are macros so
 * that compilers and analyzers see that.  See also refuse.h.
 */
#include <quickmig/error.h>

/* @code: a qm_error_code.  A format and its arguments follow. */
#define qm__fail(error, code, ...)                                             \
    (g_set_error(error, QM_ERROR, code, __VA_ARGS__), false)
/* Moves *@why into @error. */
#define qm__propagate(error, why)                                              \
    (g_propagate_error(error, g_steal_pointer(why)), false)
/* Puts a text before the message that @error has. */
#define qm__fail_prefixed(error, ...)                                          \
    (g_prefix_error(error, __VA_ARGS__), false)

#endif
