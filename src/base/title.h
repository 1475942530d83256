/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_TITLE_H
#define QM_TITLE_H

/*
 * How ps shows a process that was forked, but not executed.
 */
#include <stddef.h>

/* Of the memory that holds the command line; 0: unknown. */
size_t qm__title_size(void);
/* Overwrites argv, as far as it fits into that @size.  @name is what top shows.
 * Allocates nothing. */
void qm__title_set(size_t size, const char *name, const char *program,
                   const char *argument);

#endif
