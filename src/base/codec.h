/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CODEC_H
#define QM_CODEC_H

/*
 * Little-endian fields at fixed offsets: the only way in which structures get
 * to and from disk.
 */
#include <endian.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

static inline void
qm__put16(uint8_t *p, uint16_t v)
{
    v = htole16(v);
    memcpy(p, &v, sizeof v);
}

static inline void
qm__put32(uint8_t *p, uint32_t v)
{
    v = htole32(v);
    memcpy(p, &v, sizeof v);
}

static inline void
qm__put64(uint8_t *p, uint64_t v)
{
    v = htole64(v);
    memcpy(p, &v, sizeof v);
}

static inline uint16_t
qm__get16(const uint8_t *p)
{
    uint16_t v;

    memcpy(&v, p, sizeof v);
    return le16toh(v);
}

static inline uint32_t
qm__get32(const uint8_t *p)
{
    uint32_t v;

    memcpy(&v, p, sizeof v);
    return le32toh(v);
}

static inline uint64_t
qm__get64(const uint8_t *p)
{
    uint64_t v;

    memcpy(&v, p, sizeof v);
    return le64toh(v);
}

/* --- a struct's members -------------------------------------------------- */

typedef enum {
    QM_STORED_BYTES,
    QM_STORED_TEXT,
    QM_STORED_32,
    QM_STORED_64
} qm_stored_type;

typedef struct {
    size_t at; /* in the block */
    qm_stored_type type;
    size_t offset, size; /* in the struct; size 0 ends a table */
} qm_stored;

/* A table's row.  The member's type is part of the stored format. */
/* clang-format off */
#define QM_STORED(at, of, member)                                              \
    {at,                                                                       \
     _Generic(&((of *) NULL)->member,                                          \
         uint8_t (*)[]: QM_STORED_BYTES, char (*)[]: QM_STORED_TEXT,           \
         uint32_t *: QM_STORED_32, uint64_t *: QM_STORED_64,                   \
         int64_t *: QM_STORED_64),                                             \
     offsetof(of, member), sizeof((of *) NULL)->member}
/* clang-format on */

/* @block is zeroed, which terminates the texts. */
void qm__layout_out(const qm_stored *layout, const void *from, uint8_t *block);
/* Checks nothing: a text may lack its NUL, and an enum may have any value. */
void qm__layout_in(const qm_stored *layout, const uint8_t *block, void *to);

#endif
