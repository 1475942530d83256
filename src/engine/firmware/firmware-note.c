/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include <unistd.h>
#include "firmware.h"
#include "base/key-file.h"

#define NOTE  "firmware"
#define GROUP "firmware"

static const char *const groups[QM_FW_ITEMS] = {"nvram", "tpm"};

static const qm_key keys[] = {
    QM_KEY("generation", qm_fw_note, generation),
    QM_KEY("told", qm_fw_note, told),
    {0},
};

static const qm_key item_keys[] = {
    QM_KEY("path", qm_fw_seen, path),
    QM_KEY("generation", qm_fw_seen, generation),
    QM_KEY("inode", qm_fw_seen, stamp.inode),
    QM_KEY("size", qm_fw_seen, stamp.size),
    QM_KEY("mtime", qm_fw_seen, stamp.mtime_ns),
    QM_KEY("left-out", qm_fw_seen, left_out),
    QM_KEY("mark", qm_fw_seen, mark),
    {0},
};

bool
qm__fw_note_read(const uint8_t *uuid, qm_fw_note *ret)
{
    g_autofree char *path = qm__vm_path(uuid, NOTE);
    g_autoptr(GKeyFile) file = g_key_file_new();

    memset(ret, 0, sizeof *ret);
    if (!g_key_file_load_from_file(file, path, G_KEY_FILE_NONE, NULL))
        return false;
    qm__keys_get(file, GROUP, keys, ret);
    for (int i = 0; i < QM_FW_ITEMS; i++)
        qm__keys_get(file, groups[i], item_keys, &ret->items[i]);
    return true;
}

bool
qm__fw_note_write(const uint8_t *uuid, const qm_fw_note *note, GError **error)
{
    g_autofree char *path = qm__vm_path(uuid, NOTE);
    g_autoptr(GKeyFile) file = g_key_file_new();

    qm__keys_put(file, GROUP, keys, note);
    for (int i = 0; i < QM_FW_ITEMS; i++)
        if (note->items[i].path != NULL)
            qm__keys_put(file, groups[i], item_keys, &note->items[i]);
    return qm__store_key_file(path, file, error);
}

void
qm__fw_note_remove(const uint8_t *uuid)
{
    qm__note_remove(uuid, NOTE); /* absent is what is wanted */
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
    g_auto(qm_fw_note) note = {0};
    bool first = !qm__fw_note_read(uuid, &note) || !note.told;

    note.told = true;
    if (first)
        (void) qm__fw_note_write(uuid, &note, NULL); /* else it is said again */
    return first;
}
