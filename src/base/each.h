/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_BASE_EACH_H
#define QM_BASE_EACH_H

#include <glib.h>

/* A loop over a GPtrArray of pointers to @type.  NULL counts as empty.  It also
 * visits what is appended meanwhile.  The outer loop runs once, and only
 * declares the index.
 */
#define QM_EACH_IN(type, item, array)                                          \
    for (guint item##_at = 0, item##_done = 0; !item##_done; item##_done = 1)  \
        for (type * item; (array) != NULL && item##_at < (array)->len &&       \
                          (item = (array)->pdata[item##_at], TRUE);            \
             item##_at++)

/* Like QM_EACH_IN, for a GArray of @type. */
#define QM_EACH_ITEM(type, item, array)                                        \
    for (guint item##_at = 0, item##_done = 0; !item##_done; item##_done = 1)  \
        for (type * item;                                                      \
             (array) != NULL && item##_at < (array)->len &&                    \
             (item = &g_array_index(array, type, item##_at), TRUE);            \
             item##_at++)

/* The names in a directory; none if it cannot be read. */
#define QM_EACH_FILE(name, path)                                               \
    for (g_autoptr(GDir) name##_dir = g_dir_open(path, 0, NULL);               \
         name##_dir != NULL; g_dir_close(g_steal_pointer(&name##_dir)))        \
        for (const char *name; (name = g_dir_read_name(name##_dir)) != NULL;)

#endif
