/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLOCKS_H
#define QM_CLOCKS_H

/*
 * How far the nodes' clocks are apart.  Every quickmigd is asked what time it
 * is, and the middle of the time that its answer took is taken for the moment
 * in which it looked.
 */
#include <glib.h>
#include "peer.h"

typedef struct {
    uint32_t node;  /* id */
    int64_t ahead;  /* µs, of this node's clock; less than 0: behind */
    int64_t within; /* µs: it may be so much more or less */
} qm_clock;

/* @ret_clocks: qm_clock, of those that have answered before @deadline.  IO,
 * TIMEOUT: corosync is not there. */
bool qm__clocks_ask(int64_t deadline, GArray **ret_clocks, GError **error);
/* In quickmigd: answers, if that is the question.  One that names a source is
 * for that node alone. */
void qm__clocks_answer(qm_peer *peer, uint32_t self, const qm_message *message);

/* Pure: an answer to what was asked at @asked, which came at @now: wall clock
 * here, µs. */
qm_clock qm__clocks_judge(const qm_message *answer, int64_t asked, int64_t now);

/* Pure: its @ahead, or 0 if the measurement cannot tell the clocks apart. */
int64_t qm__clock_offset(const qm_clock *clock);

#endif
