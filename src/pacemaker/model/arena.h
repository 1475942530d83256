/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ARENA_H
#define QM_ARENA_H

/*
 * For the models' parsers: memory that is freed all at once.
 */
#include "base/xml-walk.h"
#include "list.h"

qm_arena *qm__arena_new(void);
void qm__arena_free(qm_arena *a);
void *qm__arena_alloc(qm_arena *a, size_t size);
/* Appends a zeroed item, whose first member is "next". */
void *qm__arena_append(qm_arena *a, void *list, size_t size);
#define QM_APPEND(a, list) qm__arena_append(a, &(list), sizeof *(list))
const char *qm__arena_string(qm_arena *a, const char *text);

/* Attribute @name of @n. */
const char *qm__arena_text(qm_arena *a, const xmlNode *n, const char *name);
int64_t qm__arena_number(const xmlNode *n, const char *name, int64_t otherwise);

#endif
