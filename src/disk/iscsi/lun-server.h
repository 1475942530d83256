/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DISK_LUN_SERVER_H
#define QM_DISK_LUN_SERVER_H

/*
 * Serves a LUN over NBD to the programs that this process runs.
 */
#include "storage/scsi/lun.h"

typedef struct qm_lun_server qm_lun_server;

/* Logs in, and starts a thread.  @secret: for CHAP; may be NULL. */
bool
qm__lun_server_start(const qm_url *url, const char *secret, int64_t deadline,
                     qm_lun_server **ret, GError **error);
/* Of its Unix socket, in the abstract namespace. */
const char *qm__lun_server_name(const qm_lun_server *s);
/* Why a request has failed first; NULL: none has. */
const GError *qm__lun_server_error(qm_lun_server *s);
/* Its client must have exited. */
void qm__lun_server_free(qm_lun_server *s);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_lun_server, qm__lun_server_free)

#endif
