/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_LIST_H
#define QM_LIST_H

/*
 * The models are immutable.  Their lists are linked by a member "next", in the
 * order of the XML, and a string is NULL where the XML has no such attribute.
 * Everything lives as long as its model.
 */
#include <quickmig/error.h>
#include <stdint.h>
#include "base/each.h"

#define QM_EACH(item, list)                                                    \
    for (auto item = (list); item != NULL; item = item->next)

/* The strings of a vector that ends with NULL.  @strv itself may be NULL. */
#define QM_EACH_STRING(item, strv)                                             \
    for (auto item##_at = (strv); item##_at != NULL; item##_at = NULL)         \
        for (auto item = *item##_at; item != NULL; item = *++item##_at)

/* Either may be NULL. */
static inline bool
qm__same(const char *a, const char *b)
{
    return g_strcmp0(a, b) == 0;
}

/* Whether @id is among the strings of @ids, which may be NULL. */
static inline bool
qm__ids_contain(const GPtrArray *ids, const char *id)
{
    return ids != NULL && g_ptr_array_find_with_equal_func(
                              (GPtrArray *) ids, id, g_str_equal, NULL);
}

/* An array of items of @size bytes, which it passes to @clear at their end. */
static inline GArray *
qm__items_new(guint size, GDestroyNotify clear)
{
    GArray *items = g_array_new(FALSE, TRUE, size);

    g_array_set_clear_func(items, clear);
    return items;
}

typedef struct qm_arena qm_arena;

#endif
