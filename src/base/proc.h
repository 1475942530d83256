/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_BASE_PROC_H
#define QM_BASE_PROC_H

/*
 * The small text files of /proc, /sys and /run.  Not for shared file systems.
 */
#include <stdint.h>
#include <glib.h>

/* The file at the path that @format gives, without white space at either end.
 * NULL: it cannot be read.  The caller frees. */
char *qm__read_text(const char *format, ...) G_GNUC_PRINTF(1, 2);
/* The decimal number after @label in a file like /proc/meminfo; 0: none. */
uint64_t qm__read_labelled(const char *path, const char *label);

/* Fields of /proc/PID/stat, counted from 1; see proc_pid_stat(5). */
typedef enum {
    QM_STAT_PARENT = 4,
    QM_STAT_FLAGS = 9,
    QM_STAT_STARTED = 22,
    QM_STAT_ARG_START = 48,
    QM_STAT_ARG_END = 49,
} qm_stat_field;

/* Where @field begins in the text of such a file; "": nowhere. */
const char *qm__stat_find(const char *stat, qm_stat_field field);
/* @pid may be "self".  0: unknown. */
uint64_t qm__proc_stat(const char *pid, qm_stat_field field);

#endif
