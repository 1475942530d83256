/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_LIBISCSI_TAP_H
#define QM_LIBISCSI_TAP_H

/*
 * The header of the PDU that libiscsi is processing, which its API hides.
 */
#include "iscsi-pdu.h"

struct iscsi_context;

/* One for each connection; all zero between two PDUs is a valid start. */
typedef struct {
    int fd;
    uint8_t header[QM_BHS + QM_DIGEST];
    size_t size, received; /* bytes of the header */
    size_t skip;           /* bytes of data that will follow it */
} qm_tap;

/* iscsi_service(), with @tap following what it reads. */
int qm__tap_service(qm_tap *tap, struct iscsi_context *iscsi, int revents);
/* The last header; NULL: none was seen, or it is incomplete. */
const uint8_t *qm__tap_header(const qm_tap *tap);

#endif
