/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_BASE_SECRET_H
#define QM_BASE_SECRET_H

#include <string.h>
#include <glib.h>

/* Wipes and frees @text, which may be NULL. */
static inline void
qm__secret_free(char *text)
{
    if (text != NULL)
        explicit_bzero(text, strlen(text));
    g_free(text);
}

/* For g_autoptr(): a text that is wiped before it is freed. */
typedef char qm_secret_text;
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_secret_text, qm__secret_free)

#endif
