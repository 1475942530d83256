/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_REPORTER_REPORTER_H
#define QM_REPORTER_REPORTER_H

/*
 * The process that records events, shares them with the other nodes, and sends
 * notifications; see doc/internals/events.md.
 */

#define QM_REPORTER_NAME "quickmig-reporter"

/* Starts it, unless this version of it runs. */
void qm__reporter_ensure(void);
/* `quickmigd --report` */
int qm__reporter_main(void);

#endif
