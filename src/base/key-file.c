/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: a reader finds the old file or the new one, never a part of one.
 */
#include "config.h"
#include <errno.h>
#include <uuid/uuid.h>
#include "fail.h"
#include "key-file.h"
#include "uuid-text.h"

static void
put(GKeyFile *file, const char *group, const qm_key *k, const void *at)
{
    const char *const *text = at;
    const GStrv *list = at;
    uint64_t number;

    switch (k->type) {
    case QM_KEY_TEXT:
        if (*text != NULL)
            g_key_file_set_string(file, group, k->name, *text);
        break;
    case QM_KEY_LIST:
        if (*list != NULL && (!k->sparse || **list != NULL))
            g_key_file_set_string_list(file, group, k->name,
                                       (const char *const *) *list,
                                       g_strv_length(*list));
        break;
    case QM_KEY_CHARS:
        g_key_file_set_string(file, group, k->name, at);
        break;
    case QM_KEY_UUID:
        g_key_file_set_string(file, group, k->name, QM_UUID_TEXT(at));
        break;
    case QM_KEY_BOOL:
        if (*(const bool *) at || !k->sparse)
            g_key_file_set_boolean(file, group, k->name, *(const bool *) at);
        break;
    case QM_KEY_UINT:
    case QM_KEY_UINT64:
        number = k->type == QM_KEY_UINT ? *(const unsigned *) at
                                        : *(const uint64_t *) at;
        if (number != 0 || !k->sparse)
            g_key_file_set_uint64(file, group, k->name, number);
        break;
    case QM_KEY_INT64:
        if (*(const int64_t *) at != 0 || !k->sparse)
            g_key_file_set_int64(file, group, k->name, *(const int64_t *) at);
        break;
    }
}

/* Is it there? */
static bool
get(GKeyFile *file, const char *group, const qm_key *k, void *at)
{
    g_autofree char *text = NULL;
    GStrv list;

    switch (k->type) {
    case QM_KEY_TEXT:
        text = g_key_file_get_string(file, group, k->name, NULL);
        if (text == NULL)
            return false;
        g_free(*(char **) at);
        *(char **) at = g_steal_pointer(&text);
        break;
    case QM_KEY_LIST:
        list = g_key_file_get_string_list(file, group, k->name, NULL, NULL);
        if (list == NULL)
            return false;
        g_strfreev(*(GStrv *) at);
        *(GStrv *) at = list;
        break;
    case QM_KEY_CHARS:
        text = g_key_file_get_string(file, group, k->name, NULL);
        if (text == NULL)
            return false;
        g_strlcpy(at, text, k->size);
        break;
    case QM_KEY_UUID:
        text = g_key_file_get_string(file, group, k->name, NULL);
        return text != NULL && uuid_parse(text, at) == 0;
    case QM_KEY_BOOL:
        *(bool *) at = g_key_file_get_boolean(file, group, k->name, NULL);
        break;
    case QM_KEY_UINT:
        *(unsigned *) at =
            (unsigned) g_key_file_get_uint64(file, group, k->name, NULL);
        break;
    case QM_KEY_UINT64:
        *(uint64_t *) at = g_key_file_get_uint64(file, group, k->name, NULL);
        break;
    case QM_KEY_INT64:
        *(int64_t *) at = g_key_file_get_int64(file, group, k->name, NULL);
        break;
    }
    return g_key_file_has_key(file, group, k->name, NULL);
}

void
qm__keys_put(GKeyFile *file, const char *group, const qm_key *keys,
             const void *from)
{
    for (const qm_key *k = keys; k->name != NULL; k++)
        put(file, group, k, (const char *) from + k->offset);
}

bool
qm__keys_get(GKeyFile *file, const char *group, const qm_key *keys, void *to)
{
    bool complete = true;

    for (const qm_key *k = keys; k->name != NULL; k++)
        complete &=
            get(file, group, k, (char *) to + k->offset) || !k->required;
    return complete;
}

void
qm__keys_clear(const qm_key *keys, void *of)
{
    for (const qm_key *k = keys; k->name != NULL; k++) {
        void *at = (char *) of + k->offset;

        if (k->type == QM_KEY_TEXT)
            g_clear_pointer((char **) at, g_free);
        else if (k->type == QM_KEY_LIST)
            g_clear_pointer((GStrv *) at, g_strfreev);
    }
}

bool
qm__keys_load(const char *path, const char *group, const qm_key *keys, void *to)
{
    g_autoptr(GKeyFile) file = g_key_file_new();

    return g_key_file_load_from_file(file, path, G_KEY_FILE_NONE, NULL) &&
           qm__keys_get(file, group, keys, to);
}

bool
qm__keys_save(const char *path, const char *group, const qm_key *keys,
              const void *from, GError **error)
{
    g_autoptr(GKeyFile) file = g_key_file_new();

    qm__keys_put(file, group, keys, from);
    return qm__store_key_file(path, file, error);
}

bool
qm__store_text(const char *path, const char *text, GError **error)
{
    g_autofree char *dir = g_path_get_dirname(path);
    g_autoptr(GError) why = NULL;

    if (g_mkdir_with_parents(dir, 0700) == 0 &&
        g_file_set_contents_full(path, text, -1, G_FILE_SET_CONTENTS_CONSISTENT,
                                 0600, &why))
        return true;
    return qm__fail(error, QM_ERROR_IO, "writing %s: %s", path,
                    why != NULL ? why->message : g_strerror(errno));
}

bool
qm__store_key_file(const char *path, GKeyFile *file, GError **error)
{
    g_autofree char *text = g_key_file_to_data(file, NULL, NULL);

    return qm__store_text(path, text, error);
}
