/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_TALLY_H
#define QM_OPS_TALLY_H

/*
 * The progress of an operation on many VMs.
 */
#include "op.h"

typedef struct {
    unsigned total, shown;
    int64_t began, next;
} qm_tally;

qm_tally qm__tally_new(unsigned total);
/* Reports "3 of 10 VMs done, about 12 s left" if that is news, at most every
 * five seconds. */
void qm__tally_show(qm_tally *tally, const qm_op_context *ctx, unsigned done);

#endif
