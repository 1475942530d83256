/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLUSTER_ATTRIBUTES_H
#define QM_CLUSTER_ATTRIBUTES_H

/*
 * Node attributes that never reach the CIB, and so cause no scheduler run.
 */
#include <stdint.h>
#include <quickmig/error.h>

/* qm__cluster_get_told() reads it. */
bool qm__cluster_tell_private(const char *name, const char *value,
                              int64_t deadline, GError **error);
/* @value as any attribute stores it.  NULL for NULL; the caller frees. */
char *qm__attribute_text(const char *value);

#endif
