/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "refuse.h"

bool
qm__refuse(GError **error, const char *format, ...)
{
    va_list ap;

    va_start(ap, format);
    if (error != NULL)
        *error = g_error_new_valist(QM_ERROR, QM_ERROR_REFUSED, format, ap);
    va_end(ap);
    return false;
}
