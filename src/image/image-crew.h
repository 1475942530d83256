/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_IMAGE_CREW_H
#define QM_IMAGE_CREW_H

/*
 * Threads that work on one stream side by side, for an owner who never waits
 * for them: it polls.  What they share is guarded by the lock.  A thread that
 * waits, waits for `changed` or in qm__crew_await(), and so hears that it
 * shall end.
 */
#include <glib.h>

#define QM_CREW_MAX 16

typedef struct {
    GMutex lock;
    GCond changed; /* signalled by whoever changes what others wait for */
    bool ends;     /* they shall return */
    int told;      /* readable: the owner has something to look at */
    int stop;      /* readable: see ends */
    GThread *threads[QM_CREW_MAX];
    unsigned n; /* the owner's */
} qm_crew;

/* How many threads help whoever has a stream, if there are to be @wanted of
 * them together; 0: as many as there are processors to spare. */
unsigned qm__crew_size(unsigned wanted);
/* The same, of so many processors, with so many processes that run. */
unsigned qm__crew_size_for(unsigned processors, double load);

void qm__crew_init(qm_crew *c);
void qm__crew_clear(qm_crew *c); /* has ended */

/* Starts up to @threads.  Returns how many there are; 0: none could be. */
unsigned
qm__crew_start(qm_crew *c, unsigned threads, GThreadFunc work, void *opaque);
/* Returns when all of them have returned. */
void qm__crew_end(qm_crew *c);

/* Under the lock: the owner is told, and has looked at all there is. */
void qm__crew_tell(qm_crew *c);
void qm__crew_heard(qm_crew *c);
/* By a thread: waits for @events of @fd.  false: it shall end. */
bool qm__crew_await(qm_crew *c, int fd, short events);

/* A thread's own pipe, non-blocking, with room for a chunk.  Pages of another
 * pipe are moved into it in no time, where copying them would take the turn
 * from others.  false: there is none. */
bool qm__crew_pipe(int *ret_ends);

#endif
