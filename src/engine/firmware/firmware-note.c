/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include <unistd.h>
#include "firmware.h"

#define NOTE  "firmware"
#define GROUP "firmware"

static const char *const groups[QM_FW_ITEMS] = {"nvram", "tpm"};

static void
read_item(GKeyFile *file, const char *group, qm_fw_seen *ret)
{
    g_autofree char *mark = g_key_file_get_string(file, group, "mark", NULL);

    ret->path = g_key_file_get_string(file, group, "path", NULL);
    ret->generation = g_key_file_get_uint64(file, group, "generation", NULL);
    ret->stamp.inode = g_key_file_get_uint64(file, group, "inode", NULL);
    ret->stamp.size = g_key_file_get_uint64(file, group, "size", NULL);
    ret->stamp.mtime_ns = g_key_file_get_int64(file, group, "mtime", NULL);
    ret->left_out = g_key_file_get_boolean(file, group, "left-out", NULL);
    g_strlcpy(ret->mark, mark != NULL ? mark : "", sizeof ret->mark);
}

bool
qm__fw_note_read(const uint8_t *uuid, qm_fw_note *ret)
{
    g_autofree char *path = qm__vm_path(uuid, NOTE);
    g_autoptr(GKeyFile) file = g_key_file_new();

    memset(ret, 0, sizeof *ret);
    if (!g_key_file_load_from_file(file, path, G_KEY_FILE_NONE, NULL))
        return false;
    ret->generation = g_key_file_get_uint64(file, GROUP, "generation", NULL);
    ret->told = g_key_file_get_boolean(file, GROUP, "told", NULL);
    for (int i = 0; i < QM_FW_ITEMS; i++)
        read_item(file, groups[i], &ret->items[i]);
    return true;
}

static void
write_item(GKeyFile *file, const char *group, const qm_fw_seen *item)
{
    if (item->path == NULL)
        return;
    g_key_file_set_string(file, group, "path", item->path);
    g_key_file_set_uint64(file, group, "generation", item->generation);
    g_key_file_set_uint64(file, group, "inode", item->stamp.inode);
    g_key_file_set_uint64(file, group, "size", item->stamp.size);
    g_key_file_set_int64(file, group, "mtime", item->stamp.mtime_ns);
    g_key_file_set_boolean(file, group, "left-out", item->left_out);
    g_key_file_set_string(file, group, "mark", item->mark);
}

bool
qm__fw_note_write(const uint8_t *uuid, const qm_fw_note *note, GError **error)
{
    g_autofree char *path = qm__vm_path(uuid, NOTE);
    g_autoptr(GKeyFile) file = g_key_file_new();
    g_autoptr(GError) why = NULL;

    g_key_file_set_uint64(file, GROUP, "generation", note->generation);
    g_key_file_set_boolean(file, GROUP, "told", note->told);
    for (int i = 0; i < QM_FW_ITEMS; i++)
        write_item(file, groups[i], &note->items[i]);
    if (g_key_file_save_to_file(file, path, &why))
        return true;
    g_set_error(error, QM_ERROR, QM_ERROR_IO, "writing %s: %s", path,
                why->message);
    return false;
}

void
qm__fw_note_remove(const uint8_t *uuid)
{
    g_autofree char *path = qm__vm_path(uuid, NOTE);

    (void) unlink(path); /* absent is what is wanted */
}

void
qm__fw_note_clear(qm_fw_note *note)
{
    for (int i = 0; i < QM_FW_ITEMS; i++)
        g_free(note->items[i].path);
    memset(note, 0, sizeof *note);
}

bool
qm__fw_seen_is_due(const qm_fw_seen *item, uint64_t generation)
{
    qm_stamp now;

    return item->path != NULL && qm__state_look(item->path, &now, NULL) &&
           (item->generation != generation ||
            memcmp(&now, &item->stamp, sizeof now) != 0) &&
           !qm__state_is_shared(item->path);
}

bool
qm__fw_note_is_due(const qm_fw_note *note)
{
    for (int i = 0; i < QM_FW_ITEMS; i++)
        if (qm__fw_seen_is_due(&note->items[i], note->generation))
            return true;
    return false;
}

bool
qm__fw_note_first(const uint8_t *uuid)
{
    qm_fw_note note;
    bool first = !qm__fw_note_read(uuid, &note) || !note.told;

    note.told = true;
    if (first)
        (void) qm__fw_note_write(uuid, &note, NULL); /* else it is said again */
    qm__fw_note_clear(&note);
    return first;
}
