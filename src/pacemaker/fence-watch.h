/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_FENCE_WATCH_H
#define QM_PACEMAKER_FENCE_WATCH_H

/*
 * The listener for fencing events.
 */

/* Starts it.  It takes GLib's default main context for itself. */
void qm__fencing_watch(void);
/* A node may have joined: updates the notes on that thread. */
void qm__fencing_look(void);

#endif
