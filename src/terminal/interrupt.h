/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_TERMINAL_INTERRUPT_H
#define QM_TERMINAL_INTERRUPT_H

/*
 * Commands that must not end in the middle: they are told, and leave nothing
 * behind.
 */

/* From now on Ctrl-C, SIGTERM and the end of the terminal are only counted, and
 * it is no reason to end that nobody reads what is printed.  One that was begun
 * with nohup goes on without its terminal. */
void cli_interrupt_mind(void);
/* 0: go on.  1: end.  More: Ctrl-C was pressed again, wait for nothing. */
unsigned cli_interrupted(void);
/* Did somebody ask for it to go on without its terminal? */
bool cli_interrupt_outlives(void);

#endif
