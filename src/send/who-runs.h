/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_WHO_RUNS_H
#define QM_WHO_RUNS_H

/*
 * Which of two hosts may run a VM that is on its way between them, and what is
 * to be done about what is found.  Pure.
 *
 * "Here" is the source, whose file says who may run it; "there" is the target.
 */

typedef enum {
    SEND_COPYING, /* here; nothing there has ever run */
    SEND_ASKED,   /* there was asked to run it: nobody else, until it is known
                     whether it did */
    SEND_MOVED,   /* there */
} send_state;

typedef enum {
    SEND_LOADED = 1 << 0, /* it is there, paused, with all that it needs */
    SEND_LOOK = 1 << 1,   /* what has become of it? */
    SEND_CANCEL = 1 << 2, /* the same, and it shall stay here if it can */
    SEND_HANDED = 1 << 4, /* it is off, and all of it is there */
    SEND_LOST = 1 << 3,   /* the same, and somebody knows that the other host
                             will never come back if it does not answer */
} send_event;

/* A domain, as seen. */
typedef enum {
    SEND_OFF = 1 << 0,
    SEND_PAUSED = 1 << 1,
    SEND_RUNS = 1 << 2,
    SEND_UNKNOWN = 1 << 3, /* that host does not answer */
    SEND_LEFT = 1 << 4,    /* off here, as libvirt has moved it: its memory is
                              there, or nowhere */
} send_seen;

/* Has its guest written to its disks there? */
typedef enum { SEND_UNWRITTEN = 1 << 0, SEND_WRITTEN = 1 << 1 } send_wrote;

typedef enum {
    SEND_REFUSE,    /* nothing: somebody has to look */
    SEND_ASK,       /* note it, then ask there to run it, then look */
    SEND_UNDO,      /* end it there, note that, let it run here, tidy up */
    SEND_UNDO_HERE, /* the same without there */
    SEND_FINISH,    /* note it, end it here, tidy up */
    SEND_END_HERE,  /* note it and end it here; the rest when there answers */
} send_action;

typedef struct {
    send_state from;
    unsigned events;      /* send_event */
    unsigned here, there; /* send_seen */
    unsigned wrote;       /* send_wrote */
    send_state to;
    send_action action;
    const char *why;
} send_row;

/* The row for what was seen; each argument is one value.  Never NULL. */
const send_row *send_decide(send_state state, send_event event, send_seen here,
                            send_seen there, send_wrote wrote);

/* "copying" …; the file has it so. */
const char *send_state_name(send_state state);
bool send_state_parse(const char *name, send_state *ret);

#endif
