/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_LUN_WATCH_H
#define QM_LUN_WATCH_H

/*
 * Looking after a session without waiting: does the target still answer, and
 * is the reservation still ours?
 */
#include "reservation.h"

/* READ RESERVATION.  As qm__lun_submit(): @cb is called exactly once, from
 * service() or fail(); false: the session is lost, it will not be called.
 * The value is the key of the reservation's holder; 0: none, or not GOOD. */
bool qm__pr_poll(qm_lun *lun, qm_lun_query_cb cb, void *opaque);

/* For how long nothing has come although a ping is out, µs; 0: none is. */
int64_t qm__lun_silence(const qm_lun *lun);

/* For how long the target has kept commands waiting because it does not want
 * them by this path, µs; 0: it does. */
int64_t qm__lun_shut(const qm_lun *lun);

#endif
