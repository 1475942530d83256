/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_URGENT_H
#define QM_URGENT_H

/*
 * While a guest is paused for a move, many short steps wait for one
 * another.  On a busy node the kernel lets each of them wait for its turn,
 * which takes longer than all of the steps.  So for that moment this process
 * goes first.  Without the right to do that it goes on as before.
 */
#include <sys/types.h>

/* All threads that there are.  Neither children nor threads that begin later
 * inherit it. */
void qm__urgent_begin(void);
void qm__urgent_end(void);
/* For a thread that has just begun: as urgent as the process is. */
void qm__urgent_join(void);
/* The same for a helper process.  @is_urgent: its state, which is updated. */
void qm__urgent_extend(pid_t helper, bool *is_urgent);
/* In a helper whose client has gone. */
void qm__urgent_leave(void);

#endif
