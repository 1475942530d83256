/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_IMAGE_AHEAD_H
#define QM_IMAGE_AHEAD_H

/*
 * A log, read ahead of whoever takes its chunks one after the other, with
 * several reads in flight.  How far ahead it makes sense is the caller's
 * business: behind a writer there is nothing yet.
 */
#include "image.h"

typedef struct qm_ahead qm_ahead;

/* How long it may take; asked while it is waited.  @look (NULL: none) comes
 * first each time: whatever the owner has to look after. */
typedef struct {
    int64_t deadline;
    qm_keep_going keep_going;
    void *opaque;
    bool (*look)(void *looker, GError **error);
    void *looker;
    int wake_fd; /* readable: there is something for @look; -1: none */
} qm_ahead_patience;

qm_ahead *qm__ahead_new(qm_store *store);
/* false: reads are still in flight, and it has to stay. */
bool qm__ahead_free(qm_ahead *a);
/* Its first half: afterwards the store is not used any more. */
bool qm__ahead_stop(qm_ahead *a);

/* TIMEOUT; what the others say. */
bool qm__ahead_may_wait(const qm_ahead_patience *p, GError **error);
/* Waits for the store or until @fd (-1: none) can be written. */
bool
qm__ahead_wait(qm_ahead *a, const qm_ahead_patience *p, int fd, GError **error);

/* The store may have @threads to help it read; returns how many it will have,
 * if all goes well. */
unsigned qm__ahead_widen(qm_ahead *a, unsigned threads);

/* Reads ahead up to @there, which is known to be written; 0: nothing is. */
void qm__ahead_reach(qm_ahead *a, uint64_t there);
/* As far as it makes sense at all, bytes. */
uint64_t qm__ahead_most(const qm_ahead *a);

/* The next @length bytes, in one piece; valid until the next call.  CORRUPT:
 * the store ends before. */
bool qm__ahead_get(qm_ahead *a, uint32_t length, const qm_ahead_patience *p,
                   const uint8_t **ret_bytes, GError **error);
/* After a qm__ahead_get() of @skip bytes: what may be the next header, if that
 * is the last thing that was asked for; otherwise NULL. */
bool qm__ahead_peek(qm_ahead *a, uint32_t skip, const qm_ahead_patience *p,
                    const uint8_t **ret_header, GError **error);
/* Starts to read the next @length bytes. */
bool qm__ahead_fetch(qm_ahead *a, uint32_t length, GError **error);
/* The next @length bytes, for keeps, in exchange for *@buf; both have
 * QM_CHUNK_MAX bytes, aligned to blocks.  After qm__ahead_get() of as many. */
void qm__ahead_exchange(qm_ahead *a, uint32_t length, uint8_t **buf);
/* Goes on behind them. */
void qm__ahead_advance(qm_ahead *a, uint32_t length);
uint64_t qm__ahead_position(const qm_ahead *a);
/* Continues at @position, and forgets what was read ahead: it may have been too
 * early. */
bool qm__ahead_seek(qm_ahead *a, uint64_t position, const qm_ahead_patience *p,
                    GError **error);

#endif
