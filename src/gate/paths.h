/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef GATE_PATHS_H
#define GATE_PATHS_H

/*
 * The ways to the disk's target.  One is used at a time: it alone has a session
 * and a registration.  The others are tried now and then, so that one that is
 * broken is known before it is needed.
 */
#include <stdint.h>
#include "storage/iscsi/ways.h"

struct gate;

typedef enum { PATH_USED, PATH_READY, PATH_BROKEN } path_state;

typedef struct {
    char *way; /* numeric "address:port" */
    path_state state;
    bool told; /* BROKEN: it was tried, too, and the log says so */
    int fd; /* a connection that is being made, to see whether it works; -1 */
} gate_path;

typedef struct {
    gate_path all[QM_WAYS_MAX];
    unsigned n;
    int64_t look_at; /* next try of those that are not used … */
    int64_t begun;   /* … and when it began */
    int64_t calm;    /* until then no path is changed in haste */
    bool asking;     /* whether the target prefers another one … */
    int64_t ask_at;  /* … next time */
} gate_paths;

const char *path_state_name(path_state state);

/* After a login: all ways that there are; the first one is used. */
void paths_set(struct gate *g, char *const *ways);
/* The session by the one that is used is lost. */
void paths_lost(struct gate *g);
/* The way that was lost, to be tried last; NULL: none.  The caller frees. */
char *paths_failed(const struct gate *g);
/* Once a second. */
void paths_tend(struct gate *g);
/* How long the target may be silent, µs: less where another path is ready. */
int64_t paths_patience(const struct gate *g);
/* The target wants no commands by this path, and there is another. */
bool paths_is_shut(const struct gate *g);
void paths_clear(gate_paths *p);

#endif
