/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_REFUSE_H
#define QM_REFUSE_H

#include <quickmig/error.h>

/* Sets a REFUSED error and returns false. */
bool qm__refuse(GError **error, const char *format, ...) G_GNUC_PRINTF(2, 3);

#endif
