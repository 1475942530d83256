/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_BASE_KEY_FILE_H
#define QM_BASE_KEY_FILE_H

/*
 * Structs as groups of a key file, and the files in which a node keeps them.
 * Other releases read the same files, so a key's name and type never change.
 */
#include <stddef.h>
#include <stdint.h>
#include <quickmig/error.h>

typedef enum {
    QM_KEY_TEXT,  /* char *; not written if NULL */
    QM_KEY_LIST,  /* GStrv; likewise */
    QM_KEY_CHARS, /* char[] */
    QM_KEY_UUID,
    QM_KEY_BOOL,
    QM_KEY_UINT, /* unsigned, or an enum */
    QM_KEY_UINT64,
    QM_KEY_INT64,
} qm_key_type;

typedef struct {
    const char *name; /* NULL ends a table */
    qm_key_type type;
    size_t offset, size;
    bool required; /* a group without it is damaged */
    bool sparse;   /* not written if it is 0 or an empty list */
} qm_key;

/* A table's row.  The compiler derives the type from the member. */
/* clang-format off */
#define QM_KEY(key, of, member, ...)                                           \
    {.name = key,                                                              \
     .type = _Generic(&((of *) NULL)->member,                                  \
         char **: QM_KEY_TEXT, GStrv *: QM_KEY_LIST, char (*)[]: QM_KEY_CHARS, \
         uint8_t (*)[16]: QM_KEY_UUID, bool *: QM_KEY_BOOL,                    \
         unsigned *: QM_KEY_UINT, uint64_t *: QM_KEY_UINT64,                   \
         int64_t *: QM_KEY_INT64),                                             \
     .offset = offsetof(of, member),                                           \
     .size = sizeof((of *) NULL)->member,                                      \
     __VA_ARGS__}
/* clang-format on */

void qm__keys_put(GKeyFile *file, const char *group, const qm_key *keys,
                  const void *from);
/* A missing number reads as 0, and other missing keys leave their members as
 * they are.  False: a required one is missing; the rest is read all the same.
 */
bool
qm__keys_get(GKeyFile *file, const char *group, const qm_key *keys, void *to);
/* Frees the texts and lists. */
void qm__keys_clear(const qm_key *keys, void *of);

/* A file with one group.  False: it cannot be read, or is damaged. */
bool qm__keys_load(const char *path, const char *group, const qm_key *keys,
                   void *to);
bool qm__keys_save(const char *path, const char *group, const qm_key *keys,
                   const void *from, GError **error);

/* Replaces @path atomically.  The file and new directories are private.  IO. */
bool qm__store_text(const char *path, const char *text, GError **error);
bool qm__store_key_file(const char *path, GKeyFile *file, GError **error);

#endif
