/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <unistd.h>
#include "base/runtime.h"
#include "disk-journal.h"

#define NAME "disk-move"

static const struct {
    const char *key;
    glong offset;
} texts[] = {
    {"target", G_STRUCT_OFFSET(qm_disk_journal, target)},
    {"before", G_STRUCT_OFFSET(qm_disk_journal, before)},
    {"after", G_STRUCT_OFFSET(qm_disk_journal, after)},
    {"source", G_STRUCT_OFFSET(qm_disk_journal, source)},
    {"alias", G_STRUCT_OFFSET(qm_disk_journal, alias)},
    {"created", G_STRUCT_OFFSET(qm_disk_journal, created)},
};

qm_disk_journal *
qm__disk_journal_read(const uint8_t *uuid)
{
    g_autofree char *path = qm__vm_path(uuid, NAME);
    g_autoptr(GKeyFile) file = g_key_file_new();
    qm_disk_journal *j;

    if (!g_key_file_load_from_file(file, path, G_KEY_FILE_NONE, NULL))
        return NULL;
    j = g_new0(qm_disk_journal, 1);
    for (size_t i = 0; i < G_N_ELEMENTS(texts); i++)
        G_STRUCT_MEMBER(char *, j, texts[i].offset) =
            g_key_file_get_string(file, NAME, texts[i].key, NULL);
    j->switching = g_key_file_get_boolean(file, NAME, "switching", NULL);
    j->resume = g_key_file_get_boolean(file, NAME, "resume", NULL);
    return j;
}

bool
qm__disk_journal_write(const uint8_t *uuid, const qm_disk_journal *j,
                       GError **error)
{
    g_autofree char *path = qm__vm_path(uuid, NAME), *data = NULL;
    g_autoptr(GKeyFile) file = g_key_file_new();
    g_autoptr(GError) why = NULL;

    for (size_t i = 0; i < G_N_ELEMENTS(texts); i++) {
        const char *text = *(char *const *) (const void *) ((const char *) j +
                                                            texts[i].offset);

        if (text != NULL)
            g_key_file_set_string(file, NAME, texts[i].key, text);
    }
    g_key_file_set_boolean(file, NAME, "switching", j->switching);
    g_key_file_set_boolean(file, NAME, "resume", j->resume);
    data = g_key_file_to_data(file, NULL, NULL);
    if (g_file_set_contents_full(path, data, -1, G_FILE_SET_CONTENTS_CONSISTENT,
                                 0600, &why))
        return true;
    g_set_error_literal(error, QM_ERROR, QM_ERROR_IO, why->message);
    return false;
}

void
qm__disk_journal_remove(const uint8_t *uuid)
{
    g_autofree char *path = qm__vm_path(uuid, NAME);

    (void) unlink(path);
}

void
qm__disk_journal_free(qm_disk_journal *j)
{
    if (j == NULL)
        return;
    for (size_t i = 0; i < G_N_ELEMENTS(texts); i++)
        g_free(G_STRUCT_MEMBER(char *, j, texts[i].offset));
    g_free(j);
}
