/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_FENCE_WATCH_H
#define QM_PACEMAKER_FENCE_WATCH_H

/*
 * quickmigd's listener for fencing events.
 */

/* Starts the listener.  Returns the handle for qm__fencing_look(). */
int qm__fencing_watch(void);
/* A node has joined: polls the boot ids now. */
void qm__fencing_look(int wake);

#endif
