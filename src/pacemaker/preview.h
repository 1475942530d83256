/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_PREVIEW_H
#define QM_PACEMAKER_PREVIEW_H

#include <stdbool.h>
#include <stdint.h>
#include <glib.h>

/* What Pacemaker would make of a move. */
typedef struct {
    bool arrives;      /* @resource would migrate to the node */
    bool leaves;       /* it would leave the node */
    bool restarts;     /* it would be stopped, and started there */
    char *own;         /* what would become of it; NULL: nothing */
    GPtrArray *others; /* char *: what would become of others, a line each */
} qm_preview;

/* Runs crm_simulate on a copy of the CIB; nothing is changed.  IO, TIMEOUT. */
bool qm__preview_move(const char *resource, const char *node, int64_t deadline,
                      qm_preview *ret, GError **error);
/* The same of the end of a move's constraint, @resource being on @node. */
bool qm__preview_release(const char *resource, const char *node,
                         int64_t deadline, qm_preview *ret, GError **error);
void qm__preview_clear(qm_preview *preview);
/* Reads the simulator's XML.  CORRUPT. */
bool qm__preview_parse(const char *xml, const char *resource, const char *node,
                       qm_preview *ret, GError **error);

#endif
