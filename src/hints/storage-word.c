/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "base/strv.h"
#include "storage-word.h"

static const char *const names[] = {
    [QM_STORAGE_OPEN] = "open",
    [QM_STORAGE_UNFENCED] = "unfenced",
    [QM_STORAGE_UNKNOWN] = "unknown",
    [QM_STORAGE_RECONNECTING] = "reconnecting",
    [QM_STORAGE_FENCED] = "fenced",
};

const char *
qm__storage_name(qm_storage word)
{
    return word != QM_STORAGE_UNKNOWN ? names[word] : NULL;
}

void
qm__storage_add(GPtrArray *told, const char *resource, qm_storage word)
{
    if (word != QM_STORAGE_OPEN)
        g_ptr_array_add(told, g_strconcat(resource, "=", names[word], NULL));
}

/* libvirt lists VMs in any order. */
char *
qm__storage_text(GPtrArray *told)
{
    GString *text = g_string_new(names[QM_STORAGE_OPEN]);

    g_ptr_array_sort(told, qm__strv_compare);
    for (guint i = 0; i < told->len; i++)
        g_string_append_printf(text, " %s", (const char *) told->pdata[i]);
    return g_string_free(text, FALSE);
}

static qm_storage
parse(const char *name)
{
    for (int i = 0; i < QM_STORAGE_COUNT; i++)
        if (strcmp(name, names[i]) == 0)
            return (qm_storage) i;
    return QM_STORAGE_UNKNOWN;
}

qm_storage
qm__storage_find(const char *text, const char *resource)
{
    g_auto(GStrv) words = g_strsplit(text != NULL ? text : "", " ", -1);
    size_t length = strlen(resource);

    if (words[0] == NULL || strcmp(words[0], names[QM_STORAGE_OPEN]) != 0)
        return QM_STORAGE_UNKNOWN;
    for (char **w = words + 1; *w != NULL; w++)
        if (strncmp(*w, resource, length) == 0 && (*w)[length] == '=')
            return parse(*w + length + 1);
    return QM_STORAGE_OPEN;
}
