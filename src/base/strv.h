/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_STRV_H
#define QM_STRV_H

#include <glib.h>

/* Appends a copy of @text.  @list may point to NULL. */
void qm__strv_append(GStrv *list, const char *text);
/* Appends @text itself. */
void qm__strv_take(GStrv *list, char *text);
/* g_strv_contains() for a list that is not const. */
bool qm__strv_has(char *const *list, const char *text);
/* strcmp() for qsort() and g_ptr_array_sort(). */
int qm__strv_compare(const void *a, const void *b);

/* Appends copies of @words, which may be NULL. */
void qm__strv_extend(GStrv *list, const char *const *words);
#define QM_ARGV(...) ((const char *const[]){__VA_ARGS__, NULL})
/* The value of the entry "@name=VALUE"; NULL: none.  @pairs may be NULL. */
const char *qm__strv_value(char *const *pairs, const char *name);

#endif
