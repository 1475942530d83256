/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * How large a LUN is by now.  A target tells of a change with a unit attention
 * at best, so it is asked for when somebody wants to know.
 */
#include "config.h"
#include "lun-internal.h"

/* Grown, it takes requests for its new end from now on. */
static bool
parse_size(qm_lun *lun, const uint8_t *answer, uint32_t length,
           uint64_t *ret_size)
{
    uint32_t block;

    if (!qm__lun_take_capacity(answer, length, &block, ret_size) ||
        block != lun->info.block_size)
        return false;
    lun->info.size = MAX(lun->info.size, *ret_size);
    return true;
}

bool
qm__lun_measure(qm_lun *lun, qm_lun_query_cb cb, void *opaque)
{
    return qm__scsi_query(lun, &qm__lun_ask_capacity, parse_size, cb, opaque);
}
