/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The fields of requests and results between nodes, after decryption.
 */
#include "config.h"
#include "fuzz.h"
#include "ops/remote/fields.h"

typedef struct {
    char *text;
    GStrv list;
    uint64_t number;
    char chars[8];
} request;

static const qm_field *const fields = QM_FIELDS(
    QM_FIELD(TEXT, request, text), QM_FIELD(LIST, request, list),
    QM_FIELD(PLAIN, request, number), QM_FIELD(CHARS, request, chars));

void
fuzz_request(const uint8_t *data, size_t size)
{
    g_autoptr(GBytes) bytes = g_bytes_new(data, size);
    g_autoptr(GVariant) packed = g_variant_ref_sink(
        g_variant_new_from_bytes(G_VARIANT_TYPE_VARDICT, bytes, FALSE));
    g_autoptr(GVariant) again = NULL;
    request a = {0}, b = {0};
    bool ok;

    FUZZ_TRY(ok, qm__fields_unpack(fields, packed, &a, &err));
    again = g_variant_ref_sink(qm__fields_pack(fields, &a));
    FUZZ_CHECK(qm__fields_unpack(fields, again, &b, NULL));
    FUZZ_CHECK(g_strcmp0(a.text, b.text) == 0 && a.number == b.number &&
               strcmp(a.chars, b.chars) == 0);
    FUZZ_CHECK(a.list == NULL || g_strv_equal((const char *const *) a.list,
                                              (const char *const *) b.list));
    qm__fields_clear(fields, &a);
    qm__fields_clear(fields, &b);
}
