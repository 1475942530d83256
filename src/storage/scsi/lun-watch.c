/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What an idle holder of a LUN does to learn early that it is none any more.
 * A target tells it with the first command after the fact (unit attention);
 * what holds the reservation is looked at as well, should it not.
 */
#include "config.h"
#include "lun-internal.h"
#include "lun-watch.h"

#define SERVICE_READ_RESERVATION 1
#define HEADER                   8  /* bytes before the descriptor */
#define RESERVATION              16 /* bytes of the descriptor */

typedef struct {
    qm_lun *lun;
    qm_scsi_parser parse;
    qm_lun_query_cb cb;
    void *opaque;
    struct iovec iov;
    uint8_t answer[];
} query;

static void
on_answer(void *opaque, const qm_scsi_status *status, uint32_t received)
{
    query *q = opaque;
    qm_scsi_status s = *status;
    uint64_t value = 0;

    if (s.result == QM_SCSI_GOOD &&
        !q->parse(q->lun, q->answer, received, &value))
        s.result = QM_SCSI_ERROR;
    q->cb(q->opaque, &s, value);
    g_free(q);
}

bool
qm__scsi_query(qm_lun *lun, const qm_scsi_request *request,
               qm_scsi_parser parse, qm_lun_query_cb cb, void *opaque)
{
    query *q = g_malloc0(sizeof *q + request->length);

    *q = (query){.lun = lun, .parse = parse, .cb = cb, .opaque = opaque};
    q->iov = (struct iovec){q->answer, request->length};
    if (qm__scsi_submit(lun, request, &q->iov, 1, on_answer, q))
        return true;
    g_free(q);
    return false;
}

qm_scsi_request
qm__pr_in_request(uint8_t action, uint32_t length)
{
    return (qm_scsi_request){
        .cdb = {SCSI_OPCODE_PERSISTENT_RESERVE_IN,
                action, [7] = (uint8_t) (length >> 8), [8] = (uint8_t) length},
        .cdb_length = 10,
        .direction = SCSI_XFER_READ,
        .length = length,
        .short_ok = true};
}

static bool
parse_holder(qm_lun *lun, const uint8_t *answer, uint32_t length,
             uint64_t *ret_holder)
{
    if (length >= HEADER + RESERVATION &&
        qm__get_be32(answer + 4) >= RESERVATION)
        *ret_holder = qm__get_be64(answer + HEADER);
    return true;
}

bool
qm__pr_poll(qm_lun *lun, qm_lun_query_cb cb, void *opaque)
{
    const qm_scsi_request request =
        qm__pr_in_request(SERVICE_READ_RESERVATION, HEADER + RESERVATION);

    return qm__scsi_query(lun, &request, parse_holder, cb, opaque);
}

int64_t
qm__lun_silence(const qm_lun *lun)
{
    return lun->pinged != 0 ? MAX(qm__now() - MAX(lun->pinged, lun->heard), 1)
                            : 0;
}

int64_t
qm__lun_shut(const qm_lun *lun)
{
    return lun->shut != 0 ? MAX(qm__now() - lun->shut, 1) : 0;
}
