/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * How large a LUN is by now.  A target tells of a change with a unit attention
 * at best, so it is asked for when somebody wants to know.
 */
#include "config.h"
#include "lun-internal.h"

typedef struct {
    qm_lun *lun;
    uint8_t buf[QM_LUN_CAPACITY];
    struct iovec iov;
    qm_lun_size_cb cb;
    void *opaque;
} measure;

/* Grown, it takes requests for its new end from now on. */
static void
on_capacity(void *opaque, const qm_scsi_status *status, uint32_t received)
{
    measure *m = opaque;
    qm_scsi_status s = *status;
    uint32_t block;
    uint64_t size = 0;

    if (s.result == QM_SCSI_GOOD &&
        (!qm__lun_take_capacity(m->buf, received, &block, &size) ||
         block != m->lun->info.block_size))
        s.result = QM_SCSI_ERROR;
    if (s.result == QM_SCSI_GOOD && size > m->lun->info.size)
        m->lun->info.size = size;
    m->cb(m->opaque, &s, size);
    g_free(m);
}

bool
qm__lun_measure(qm_lun *lun, qm_lun_size_cb cb, void *opaque)
{
    measure *m = g_new0(measure, 1);

    m->lun = lun;
    m->iov = (struct iovec){m->buf, sizeof m->buf};
    m->cb = cb;
    m->opaque = opaque;
    if (qm__scsi_submit(lun, &qm__lun_ask_capacity, &m->iov, 1, on_capacity, m))
        return true;
    g_free(m);
    return false;
}
