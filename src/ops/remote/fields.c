/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <stdint.h>
#include <string.h>
#include "fields.h"

/* NULL: it is zero. */
static GVariant *
pack(const qm_field *f, const void *member)
{
    const char *const *const *list = member;
    const char *const *text = member;
    const char *bytes = member;

    if (bytes[0] == 0 && memcmp(bytes, bytes + 1, f->size - 1) == 0)
        return NULL;
    switch (f->kind) {
    case QM_FIELD_TEXT:
        return g_variant_new_bytestring(*text);
    case QM_FIELD_LIST:
        return g_variant_new_bytestring_array(*list, -1);
    case QM_FIELD_CHARS:
        return g_variant_new_bytestring(bytes);
    default:
        return g_variant_new_fixed_array(G_VARIANT_TYPE_BYTE, bytes, f->size,
                                         1);
    }
}

GVariant *
qm__fields_pack(const qm_field *fields, const void *from)
{
    GVariantBuilder b;

    g_variant_builder_init(&b, G_VARIANT_TYPE_VARDICT);
    for (const qm_field *f = fields; f->name != NULL; f++) {
        GVariant *value = pack(f, (const char *) from + f->offset);

        if (value != NULL)
            g_variant_builder_add(&b, "{sv}", f->name, value);
    }
    return g_variant_builder_end(&b);
}

static void
clear(const qm_field *f, void *member)
{
    if (f->kind == QM_FIELD_TEXT)
        g_clear_pointer((char **) member, g_free);
    else if (f->kind == QM_FIELD_LIST)
        g_clear_pointer((GStrv *) member, g_strfreev);
}

static bool
unpack(const qm_field *f, GVariant *value, void *member)
{
    if (!g_variant_is_of_type(value, f->kind == QM_FIELD_LIST
                                         ? G_VARIANT_TYPE_BYTESTRING_ARRAY
                                         : G_VARIANT_TYPE_BYTESTRING))
        return false;
    clear(f, member); /* a dictionary can repeat a key */
    if (f->kind == QM_FIELD_TEXT)
        *(char **) member = g_variant_dup_bytestring(value, NULL);
    else if (f->kind == QM_FIELD_LIST)
        *(GStrv *) member = g_variant_dup_bytestring_array(value, NULL);
    else if (f->kind == QM_FIELD_CHARS)
        g_strlcpy(member, g_variant_get_bytestring(value), f->size);
    else if (g_variant_get_size(value) == f->size)
        memcpy(member, g_variant_get_data(value), f->size);
    else
        return false;
    return true;
}

bool
qm__fields_unpack(const qm_field *fields, GVariant *packed, void *to,
                  GError **error)
{
    GVariantIter members;
    const char *name;
    GVariant *value;
    bool ok = true;

    g_variant_iter_init(&members, packed);
    while (g_variant_iter_loop(&members, "{&sv}", &name, &value)) {
        const qm_field *f = fields;

        while (f->name != NULL && strcmp(f->name, name) != 0)
            f++;
        if (f->name != NULL && unpack(f, value, (char *) to + f->offset))
            continue;
        if (ok)
            g_set_error(error, QM_ERROR, QM_ERROR_UNSUPPORTED,
                        "the VM's node has an older quickmig, which does not "
                        "know \"%s\"",
                        name);
        ok = false;
    }
    return ok;
}

void
qm__fields_clear(const qm_field *fields, void *of)
{
    for (const qm_field *f = fields; f->name != NULL; f++)
        clear(f, (char *) of + f->offset);
}
