/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PATIENCE_H
#define QM_PATIENCE_H

/*
 * The one rule for storage that is away: how long something is tried again.
 *
 * An address that has worked is right, so that whatever its target says now
 * passes: it restarts, or its LUNs are still being configured.  It is waited
 * for as long as there is time.  One that never worked may be a typing error,
 * which has to be told soon.
 */
#include <quickmig/error.h>
#include "timeouts.h"

typedef struct {
    bool known;    /* the address has worked before */
    bool urgent;   /* somebody waits for the answer: a denial is final */
    int64_t until; /* deadline, whatever happens */
    int code;      /* of the last failure */
    int64_t since; /* it has been that one, monotonic µs; 0: none yet */
} qm_patience;

/* Does it make sense to try again after a failure for this reason? */
bool qm__patience_lasts(qm_patience *p, const GError *why);
/* The same, after a pause that lets the other side come up. */
bool qm__patience_again(qm_patience *p, const GError *why);

#endif
