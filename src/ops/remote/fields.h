/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_FIELDS_H
#define QM_OPS_FIELDS_H

/*
 * Requests and results of operations as GVariant dictionaries.  Pure.
 *
 * A member's name is its key between nodes of different releases, so it must
 * not change.  Zero members are left out: an older node fails only on a new
 * member that is in use.
 */
#include <stddef.h>
#include <quickmig/error.h>

typedef enum {
    QM_FIELD_TEXT,  /* char * */
    QM_FIELD_LIST,  /* GStrv */
    QM_FIELD_CHARS, /* char[] */
    QM_FIELD_PLAIN, /* a number, a bool, or an array of them */
} qm_field_kind;

typedef struct {
    const char *name; /* NULL ends a table */
    qm_field_kind kind;
    size_t offset, size;
} qm_field;

#define QM_FIELD(kind, type, member)                                           \
    {                                                                          \
#member, QM_FIELD_##kind, offsetof(type, member),                      \
            sizeof((type *) NULL)->member                                      \
    }
#define QM_FIELDS(...) ((const qm_field[]){__VA_ARGS__, {0}})
/* Name and UUID of the member "info", a qm_vault_info. */
#define QM_FIELDS_INFO(type)                                                   \
    QM_FIELD(CHARS, type, info.name), QM_FIELD(PLAIN, type, info.uuid)

/* Returns a floating a{sv}. */
GVariant *qm__fields_pack(const qm_field *fields, const void *from);
/* @to is zeroed.  UNSUPPORTED: @packed has a member that @fields lacks; the
 * others are set all the same. */
bool qm__fields_unpack(const qm_field *fields, GVariant *packed, void *to,
                       GError **error);
/* Frees the texts and lists. */
void qm__fields_clear(const qm_field *fields, void *of);

#endif
