/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_STRV_H
#define QM_STRV_H

#include <glib.h>

/* Appends a copy of @text.  @list may point to NULL. */
void qm__strv_append(GStrv *list, const char *text);

#endif
