/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_LIBISCSI_LOGIN_H
#define QM_LIBISCSI_LOGIN_H

/*
 * Logging in with libiscsi.
 */
#include "storage/scsi/lun-link.h"

/* One login at one portal, with either initiator. */
typedef struct {
    const char *portal; /* numeric */
    qm_login_identity identity;
    int lun;
    bool bulk_writes;         /* see qm_lun_params */
    int64_t connect_by;       /* deadline of the TCP connection */
    int64_t deadline;         /* of the whole login */
    bool connected;           /* result: the portal accepted the connection */
    qm_login_refusal refusal; /* result of a failed login */
} qm_login_attempt;

/* A context that never reconnects, logs nothing and ignores the LIBISCSI_*
 * environment variables.  NULL: @initiator is empty. */
struct iscsi_context *qm__libiscsi_context(const char *initiator);

/* UNSUPPORTED: the installed libiscsi cannot do what this session needs, or
 * failed for a reason that the built-in initiator may not share.  No command
 * has been sent.  TIMEOUT, IO: the other initiator would fail too. */
bool qm__libiscsi_login(qm_login_attempt *attempt, qm_link **ret_link,
                        GError **error);

#endif
