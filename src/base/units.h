/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_BASE_UNITS_H
#define QM_BASE_UNITS_H

/*
 * Sizes, durations and times as messages show them.  The caller frees.
 */
#include <stdint.h>
#include <glib.h>

char *qm__bytes(uint64_t bytes);                       /* "1.5 GiB" */
char *qm__duration(uint64_t us);                       /* "20 ms"; 0: "-" */
char *qm__speed(uint64_t bytes, uint64_t duration_us); /* "312 MB/s"; "-" */
char *qm__local_time(int64_t time_us);                 /* 2026-11-23 06:21:07 */

#endif
