/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_IO_HELPER_H
#define QM_IO_HELPER_H

/*
 * A process that makes system calls for this one; see share.h for its use.
 */
#include <stddef.h>
#include <stdint.h>

#define QM_IO_DATA_MAX ((size_t) 2 * 1024 * 1024) /* bytes of one call */

typedef struct qm_io_call qm_io_call;
struct qm_io_call {
    /* Makes only async-signal-safe calls, and follows no pointer but @data.
     * Returns -1 with errno on failure. */
    int64_t (*run)(const qm_io_call *call, void *data);
    int fd, flags;  /* arguments for @run */
    int64_t number; /* an offset or a mode */
    size_t length;  /* bytes of @data */
};

typedef struct qm_io_helper qm_io_helper;

/* An idle helper, or a new one.  NULL: see errno. */
qm_io_helper *qm__io_helper_get(void);
/* Keeps an idle helper for reuse, so close its files first.  A busy one exits
 * after its calls, or is killed with @may_kill. */
void qm__io_helper_put(qm_io_helper *h, bool may_kill);

/* The @data of all calls: page-aligned.  Do not touch it while it is busy. */
void *qm__io_helper_data(qm_io_helper *h);
bool qm__io_helper_is_busy(const qm_io_helper *h);
/* Calls run in the order of submission.  False: the helper has died. */
bool qm__io_helper_submit(qm_io_helper *h, const qm_io_call *call);
/* Waits for the oldest call, and sets errno.  False: it is still running. */
bool qm__io_helper_wait(qm_io_helper *h, int timeout_ms, int64_t *ret_result);

/* How many calls of this process have failed because their helper had died. */
unsigned qm__io_helper_deaths(void);

/* Runs @call in a new process that has only its fd, and does not wait. */
void qm__io_detach(const qm_io_call *call, void *data);

#endif
