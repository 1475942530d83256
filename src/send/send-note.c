/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: what is made anywhere was written down here before, so that
 * whoever reads it finds everything.
 */
#include "config.h"
#include <fcntl.h>
#include <string.h>
#include <unistd.h>
#include <glib/gstdio.h>
#include "base/fail.h"
#include "base/runtime.h"
#include "base/uuid-text.h"
#include "virt/state-file.h"
#include "send-note.h"
#include "base/key-file.h"

#define GROUP  "send"
#define NOTES  "send" /* their directory */
#define DISK   "disk "
#define FORMAT 1
/* With backing images, which a reader of FORMAT would delete like disks. */
#define FORMAT_BACKING 2
#define MOST           (1024 * 1024) /* bytes */

static const qm_key keys[] = {
    QM_KEY("name", send_note, name, .required = true),
    QM_KEY("from", send_note, from),
    QM_KEY("to", send_note, to, .required = true),
    QM_KEY("rounds", send_note, rounds),
    QM_KEY("ran", send_note, ran),
    QM_KEY("persistent", send_note, persistent),
    QM_KEY("autostart", send_note, autostart),
    QM_KEY("undefine", send_note, undefine),
    QM_KEY("delete-disks", send_note, delete_disks),
    QM_KEY("flushed", send_note, flushed),
    {0},
};

static const qm_key from_keys[] = {
    QM_KEY("path", qm_disk, path, .required = true),
    QM_KEY("format", qm_disk, format, .required = true),
    QM_KEY("device", qm_disk, device),
    {0},
};

static const qm_key to_keys[] = {
    QM_KEY("pool", qm_disk, pool, .required = true),
    QM_KEY("name", qm_disk, volume, .required = true),
    QM_KEY("format-there", qm_disk, format),
    QM_KEY("device-there", qm_disk, device),
    {0},
};

static const qm_key copy_keys[] = {
    QM_KEY("overlay", send_copy, overlay, .required = true),
    QM_KEY("dir", send_copy, dir, .required = true),
    QM_KEY("spool", send_copy, spool, .required = true),
    QM_KEY("spool-dir", send_copy, spool_dir, .required = true),
    QM_KEY("mark", send_copy, mark),
    QM_KEY("fixed", send_copy, fixed),
    QM_KEY("made", send_copy, made),
    QM_KEY("claimed", send_copy, claimed),
    QM_KEY("backing", send_copy, is_backing),
    QM_KEY("needs-secret", send_copy, needs_secret),
    {0},
};

send_note *
send_note_new(void)
{
    send_note *note = g_new0(send_note, 1);

    note->disks = g_ptr_array_new_with_free_func(send_copy_free);
    return note;
}

send_copy *
send_copy_new(qm_disk *from)
{
    send_copy *d = g_new0(send_copy, 1);

    d->from = from;
    d->to = qm__disk_new();
    return d;
}

void
send_copy_free(void *data)
{
    send_copy *d = data;

    qm__keys_clear(copy_keys, d);
    qm__disk_unref(d->from);
    qm__disk_unref(d->to);
    qm__qcow2_clear(&d->header);
    g_free(d);
}

void
send_note_free(send_note *note)
{
    if (note == NULL)
        return;
    qm__keys_clear(keys, note);
    g_ptr_array_unref(note->disks);
    g_free(note);
}

/* --- names --------------------------------------------------------------- */

char *
send_overlay(const send_copy *disk, unsigned n)
{
    return n == 0 ? g_strdup(disk->from->path)
                  : g_strdup_printf("%s.quickmig%u", disk->overlay, n);
}

char *
send_volume_name(const send_copy *disk, unsigned n)
{
    return n == 0 ? g_strdup(disk->to->volume)
                  : g_strdup_printf("%s.%s.quickmig%u", disk->to->volume,
                                    disk->from->target, n);
}

const char *
send_pool_of(const send_copy *disk, unsigned n)
{
    return n == 0 ? disk->to->pool : disk->spool;
}

char *
send_overlay_there(const send_copy *disk, unsigned n)
{
    g_autofree char *name = send_volume_name(disk, n);

    return g_build_filename(n == 0 ? disk->dir : disk->spool_dir, name, NULL);
}

char *
send_memory_volume(const send_note *note)
{
    return g_strdup_printf("%s.quickmig-memory", QM_UUID_TEXT(note->uuid));
}

/* --- writing ------------------------------------------------------------- */

static void
put_disk(GKeyFile *file, const send_copy *d)
{
    g_autofree char *group = g_strconcat(DISK, d->from->target, NULL);

    qm__keys_put(file, group, from_keys, d->from);
    qm__keys_put(file, group, to_keys, d->to);
    qm__keys_put(file, group, copy_keys, d);
    if (d->is_backing)
        g_key_file_set_integer(file, GROUP, "version", FORMAT_BACKING);
}

bool
send_note_write(const send_note *note, GError **error)
{
    g_autoptr(GKeyFile) file = g_key_file_new();
    g_autofree char *path = qm__state_path(NOTES, note->uuid);
    g_autoptr(GBytes) data = NULL;
    char *text;
    gsize length;

    g_key_file_set_integer(file, GROUP, "version", FORMAT);
    g_key_file_set_string(file, GROUP, "state", send_state_name(note->state));
    qm__keys_put(file, GROUP, keys, note);
    for (guint i = 0; i < note->disks->len; i++)
        put_disk(file, note->disks->pdata[i]);
    text = g_key_file_to_data(file, &length, NULL);
    data = g_bytes_new_take(text, length);
    return qm__state_write(path, data, geteuid(), getegid(), false, error);
}

void
send_note_remove(const uint8_t *uuid)
{
    g_autofree char *path = qm__state_path(NOTES, uuid);

    /* At worst it is read again, and nothing is left to be done. */
    (void) g_unlink(path);
    (void) qm__sync_parent(path, NULL);
}

/* --- reading ------------------------------------------------------------- */

static bool
get_disk(GKeyFile *file, const char *group, send_note *note)
{
    send_copy *d = send_copy_new(qm__disk_new());

    g_ptr_array_add(note->disks, d);
    d->from->target = g_strdup(group + strlen(DISK));
    return qm__keys_get(file, group, from_keys, d->from) &&
           qm__keys_get(file, group, to_keys, d->to) &&
           qm__keys_get(file, group, copy_keys, d);
}

static bool
get_note(GKeyFile *file, send_note *note)
{
    g_autofree char *state = g_key_file_get_string(file, GROUP, "state", NULL);
    g_auto(GStrv) groups = g_key_file_get_groups(file, NULL);
    int version = g_key_file_get_integer(file, GROUP, "version", NULL);

    if ((version != FORMAT && version != FORMAT_BACKING) || state == NULL ||
        !send_state_parse(state, &note->state) ||
        !qm__keys_get(file, GROUP, keys, note) || note->rounds > G_MAXINT)
        return false;
    for (size_t i = 0; groups[i] != NULL; i++)
        if (g_str_has_prefix(groups[i], DISK) &&
            !get_disk(file, groups[i], note))
            return false;
    return note->disks->len > 0;
}

bool
send_note_read(const uint8_t *uuid, send_note **ret, GError **error)
{
    g_autofree char *path = qm__state_path(NOTES, uuid);
    g_autoptr(GKeyFile) file = g_key_file_new();
    g_autoptr(send_note) note = send_note_new();
    g_autoptr(GBytes) data = NULL;
    g_autoptr(GError) why = NULL;
    qm_stamp stamp;

    if (!qm__state_read(path, MOST, 0, &data, &stamp, &why)) {
        if (g_error_matches(why, QM_ERROR, QM_ERROR_NOT_FOUND)) {
            *ret = NULL;
            return true;
        }
        return qm__propagate(error, &why);
    }
    memcpy(note->uuid, uuid, sizeof note->uuid);
    if (!g_key_file_load_from_bytes(file, data, G_KEY_FILE_NONE, NULL) ||
        !get_note(file, note))
        return qm__fail(
            error, QM_ERROR_CORRUPT,
            "cannot parse %s, which records which host may run this VM", path);
    *ret = g_steal_pointer(&note);
    return true;
}

GStrv
send_notes(void)
{
    g_autoptr(GStrvBuilder) found = g_strv_builder_new();
    g_autofree char *dir = g_build_filename(qm__state_dir(), NOTES, NULL);
    uuid_t ignored;

    QM_EACH_FILE (name, dir)
        if (uuid_parse(name, ignored) == 0)
            g_strv_builder_add(found, name);
    return g_strv_builder_end(found);
}
