/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "strv.h"

void
qm__strv_take(GStrv *list, char *text)
{
    guint n = *list != NULL ? g_strv_length(*list) : 0;

    *list = g_renew(char *, *list, n + 2);
    (*list)[n] = text;
    (*list)[n + 1] = NULL;
}

void
qm__strv_append(GStrv *list, const char *text)
{
    qm__strv_take(list, g_strdup(text));
}

bool
qm__strv_has(char *const *list, const char *text)
{
    return g_strv_contains((const char *const *) list, text);
}

int
qm__strv_compare(const void *a, const void *b)
{
    return strcmp(*(char *const *) a, *(char *const *) b);
}

void
qm__strv_extend(GStrv *list, const char *const *words)
{
    for (; words != NULL && *words != NULL; words++)
        qm__strv_append(list, *words);
}

const char *
qm__strv_value(char *const *pairs, const char *name)
{
    return g_environ_getenv((char **) pairs, name);
}
