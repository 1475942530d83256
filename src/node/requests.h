/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_NODE_REQUESTS_H
#define QM_NODE_REQUESTS_H

/*
 * Operations that other nodes ask for; see ops/remote/remote.h.
 */
#include "hints/job.h"

/* In the daemon: starts a process for a QM_MESSAGE_REQUEST to this node. */
void qm__requests_handle(uint32_t self, const qm_message *message);
/* What `quickmigd --request` does. */
int qm__request_main(void);

#endif
