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
#include <poll.h>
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

/* Any thread may call it, with the µs for which the storage has been silent. */
typedef bool (*qm_impatience)(int64_t silence);

/* While its condition holds, this process stops waiting for a file server that
 * hangs, or for an iSCSI target or Ceph cluster that has been silent for some
 * seconds, as if its deadline had passed.  NULL: it waits.  Only the job table
 * sets them; see qm__job_enter(). */
void qm__patience_ends_if(qm_impatience file_server, qm_impatience target);
bool qm__patience_ends_for_server(int64_t silence);
/* A wait asks this whenever qm__patience_slice() has passed. */
bool qm__patience_ends(int64_t silence);
int64_t qm__patience_slice(int64_t deadline);
/* A wait has ended that way, so it should not be repeated. */
bool qm__patience_has_ended(void);
/* poll() for an answer from storage.  0: give up. */
int qm__patience_poll(struct pollfd *fds, nfds_t count, int64_t deadline);

#endif
