/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_LOOP_H
#define QM_PACEMAKER_LOOP_H

/*
 * Actions of a transition that wait for each other.  Pure.
 */

/* "a_start_0 waits for b_start_0 waits for a_start_0"; NULL: there is no loop,
 * or no graph in @text.  The caller frees. */
char *qm__graph_find_loop(const char *text);

#endif
