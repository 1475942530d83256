/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef TEST_DEADLINE_H
#define TEST_DEADLINE_H

#include <stdlib.h>
#include <glib.h>
#include "base/timeouts.h"

/* A deadline, scaled as in tests/run. */
static inline int64_t
within(int64_t seconds)
{
    const char *patience = g_getenv("QM_PATIENCE");

    return qm__deadline_in(seconds * QM_S *
                           (patience != NULL ? atoi(patience) : 3) / 3);
}

#endif
