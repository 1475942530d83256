/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_REPORTER_ERRAND_H
#define QM_REPORTER_ERRAND_H

/*
 * Work that may hang, in a thread of its own.
 */
#include <glib.h>

typedef struct {
    GThread *thread; /* NULL: none is in progress */
    void (*run)(void *opaque);
    void *opaque;
    gint done; /* atomic */
} qm_errand;

void qm__errand_start(qm_errand *e, void (*run)(void *opaque), void *opaque);
/* Only then may the caller touch what it works on. */
bool qm__errand_is_over(qm_errand *e);

#endif
