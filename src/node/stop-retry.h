/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_NODE_STOP_RETRY_H
#define QM_NODE_STOP_RETRY_H

/* Polls this node's postponed stops (engine/action/postpone.h).  Does not wait.
 */
void qm__stop_retry(void);

#endif
