/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_BASE_PACE_H
#define QM_BASE_PACE_H

/*
 * A bandwidth limit, also for programs that have no option for one.
 */
#include <stdint.h>
#include <sys/types.h>

typedef struct {
    uint64_t rate; /* bytes a second; 0: no limit */
    uint64_t counted;
    int64_t paid_at; /* by then, the rate has allowed all that is counted */
} qm_pace;

/* Must a transfer wait, after @total bytes?  Idle time earns no credit.  Pure.
 */
bool qm__pace_is_ahead(qm_pace *pace, uint64_t total, int64_t now);
/* With its children, and without what they send to sockets. */
uint64_t qm__bytes_written_by(pid_t pid);

#endif
