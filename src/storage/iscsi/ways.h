/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_WAYS_H
#define QM_WAYS_H

/*
 * The ways to a target: numeric addresses ("10.0.0.5:3260", "[fd00::5]:3260"),
 * in the order in which they are to be tried.
 */
#include <stdint.h>
#include <glib.h>

#define QM_WAYS_MAX 32

/* Those of all @portals ("host:port"), each once; @avoid (NULL: none) is the
 * last.  char *.  NOT_FOUND: no name can be resolved; INVALID; TIMEOUT. */
bool qm__ways_find(char *const *portals, const char *avoid, int64_t deadline,
                   GPtrArray **ret_ways, GError **error);

/* Which one takes a connection?  The others join in one after the other, so
 * that a dead one costs little.  -1: none until @deadline; @ret_why, if not
 * NULL, is why the first one did not, "": it said nothing. */
int qm__ways_first(const GPtrArray *ways, int64_t deadline, char **ret_why);

/* Which of them take a connection?  All are tried at once. */
void qm__ways_test(const GPtrArray *ways, int64_t deadline, bool *ret_open);

/* A connection that is being made.  -1: it failed at once, see errno. */
int qm__way_begin(const char *way);
/* Its result once it is writable: an errno, or 0. */
int qm__way_error(int fd);

#endif
