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
#include <uuid/uuid.h>
#include <glib/gstdio.h>
#include "base/runtime.h"
#include "virt/state-file.h"
#include "send-note.h"

#define GROUP  "send"
#define DISK   "disk "
#define FORMAT 1
/* With backing images, which a reader of FORMAT would delete like disks. */
#define FORMAT_BACKING 2
#define MOST           (1024 * 1024) /* bytes */

send_note *
send_note_new(void)
{
    send_note *note = g_new0(send_note, 1);

    note->disks = g_ptr_array_new_with_free_func(send_disk_free);
    return note;
}

static void
free_image(send_disk *d)
{
    g_free(d->target);
    g_free(d->path);
    g_free(d->format);
    g_free(d->format_there);
    g_free(d->encryption);
    send_header_clear(&d->header);
    g_free(d->overlay);
    g_free(d->pool);
    g_free(d->dir);
    g_free(d->name);
    g_free(d->mark);
    g_free(d->spool);
    g_free(d->spool_dir);
    g_free(d);
}

void
send_disk_free(void *data)
{
    send_disk *next;

    for (send_disk *d = data; d != NULL; d = next) {
        next = d->keeps_backing ? NULL : d->backing;
        free_image(d);
    }
}

void
send_note_free(send_note *note)
{
    if (note == NULL)
        return;
    g_free(note->name);
    g_free(note->from);
    g_free(note->to);
    g_ptr_array_unref(note->disks);
    g_free(note);
}

/* --- names --------------------------------------------------------------- */

char *
send_overlay(const send_disk *disk, unsigned n)
{
    return n == 0 ? g_strdup(disk->path)
                  : g_strdup_printf("%s.quickmig%u", disk->overlay, n);
}

char *
send_volume_name(const send_disk *disk, unsigned n)
{
    return n == 0 ? g_strdup(disk->name)
                  : g_strdup_printf("%s.%s.quickmig%u", disk->name,
                                    disk->target, n);
}

const char *
send_pool_of(const send_disk *disk, unsigned n)
{
    return n == 0 ? disk->pool : disk->spool;
}

char *
send_overlay_there(const send_disk *disk, unsigned n)
{
    g_autofree char *name = send_volume_name(disk, n);

    return g_build_filename(n == 0 ? disk->dir : disk->spool_dir, name, NULL);
}

char *
send_memory_volume(const send_note *note)
{
    char uuid[UUID_STR_LEN];

    uuid_unparse_lower(note->uuid, uuid);
    return g_strdup_printf("%s.quickmig-memory", uuid);
}

static char *
path_of(const char *uuid)
{
    return g_build_filename(qm__state_dir(), "send", uuid, NULL);
}

static char *
path_of_vm(const uint8_t *uuid)
{
    char text[UUID_STR_LEN];

    uuid_unparse_lower(uuid, text);
    return path_of(text);
}

/* --- writing ------------------------------------------------------------- */

static void
put(GKeyFile *file, const char *group, const char *key, const char *value)
{
    if (value != NULL)
        g_key_file_set_string(file, group, key, value);
}

static void
put_disk(GKeyFile *file, const send_disk *d)
{
    g_autofree char *group = g_strconcat(DISK, d->target, NULL);

    put(file, group, "path", d->path);
    put(file, group, "format", d->format);
    put(file, group, "format-there", d->format_there);
    put(file, group, "overlay", d->overlay);
    put(file, group, "pool", d->pool);
    put(file, group, "dir", d->dir);
    put(file, group, "name", d->name);
    put(file, group, "spool", d->spool);
    put(file, group, "spool-dir", d->spool_dir);
    put(file, group, "mark", d->mark);
    g_key_file_set_boolean(file, group, "device", d->device);
    g_key_file_set_boolean(file, group, "device-there", d->device_there);
    g_key_file_set_boolean(file, group, "fixed", d->fixed);
    g_key_file_set_boolean(file, group, "made", d->made);
    g_key_file_set_boolean(file, group, "claimed", d->claimed);
    g_key_file_set_boolean(file, group, "backing", d->is_backing);
    g_key_file_set_boolean(file, group, "needs-secret", d->needs_secret);
    if (d->is_backing)
        g_key_file_set_integer(file, GROUP, "version", FORMAT_BACKING);
}

bool
send_note_write(const send_note *note, GError **error)
{
    g_autoptr(GKeyFile) file = g_key_file_new();
    g_autofree char *path = path_of_vm(note->uuid);
    g_autoptr(GBytes) data = NULL;
    char *text;
    gsize length;

    g_key_file_set_integer(file, GROUP, "version", FORMAT);
    put(file, GROUP, "state", send_state_name(note->state));
    put(file, GROUP, "name", note->name);
    put(file, GROUP, "from", note->from);
    put(file, GROUP, "to", note->to);
    g_key_file_set_integer(file, GROUP, "rounds", (int) note->rounds);
    g_key_file_set_boolean(file, GROUP, "ran", note->ran);
    g_key_file_set_boolean(file, GROUP, "persistent", note->persistent);
    g_key_file_set_boolean(file, GROUP, "autostart", note->autostart);
    g_key_file_set_boolean(file, GROUP, "undefine", note->undefine);
    g_key_file_set_boolean(file, GROUP, "delete-disks", note->delete_disks);
    g_key_file_set_boolean(file, GROUP, "flushed", note->flushed);
    for (guint i = 0; i < note->disks->len; i++)
        put_disk(file, note->disks->pdata[i]);
    text = g_key_file_to_data(file, &length, NULL);
    data = g_bytes_new_take(text, length);
    return qm__state_write(path, data, geteuid(), getegid(), false, error);
}

void
send_note_remove(const uint8_t *uuid)
{
    g_autofree char *path = path_of_vm(uuid);
    g_autofree char *dir = path_of(NULL);
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    /* At worst it is read again, and nothing is left to be done. */
    (void) g_unlink(path);
    if (fd < 0)
        return;
    (void) fsync(fd);
    (void) close(fd);
}

/* --- reading ------------------------------------------------------------- */

static char *
get(GKeyFile *file, const char *group, const char *key)
{
    return g_key_file_get_string(file, group, key, NULL);
}

static bool
get_flag(GKeyFile *file, const char *group, const char *key)
{
    return g_key_file_get_boolean(file, group, key, NULL);
}

static bool
get_disk(GKeyFile *file, const char *group, send_note *note)
{
    send_disk *d = g_new0(send_disk, 1);

    g_ptr_array_add(note->disks, d);
    d->target = g_strdup(group + strlen(DISK));
    d->path = get(file, group, "path");
    d->format = get(file, group, "format");
    d->format_there = get(file, group, "format-there");
    d->overlay = get(file, group, "overlay");
    d->pool = get(file, group, "pool");
    d->dir = get(file, group, "dir");
    d->name = get(file, group, "name");
    d->spool = get(file, group, "spool");
    d->spool_dir = get(file, group, "spool-dir");
    d->mark = get(file, group, "mark");
    d->device = get_flag(file, group, "device");
    d->device_there = get_flag(file, group, "device-there");
    d->fixed = get_flag(file, group, "fixed");
    d->made = get_flag(file, group, "made");
    d->claimed = get_flag(file, group, "claimed");
    d->is_backing = get_flag(file, group, "backing");
    d->needs_secret = get_flag(file, group, "needs-secret");
    return d->path != NULL && d->format != NULL && d->overlay != NULL &&
           d->pool != NULL && d->dir != NULL && d->name != NULL &&
           d->spool != NULL && d->spool_dir != NULL;
}

static bool
get_note(GKeyFile *file, send_note *note)
{
    g_autofree char *state = get(file, GROUP, "state");
    g_auto(GStrv) groups = g_key_file_get_groups(file, NULL);
    int rounds = g_key_file_get_integer(file, GROUP, "rounds", NULL);
    int version = g_key_file_get_integer(file, GROUP, "version", NULL);

    if ((version != FORMAT && version != FORMAT_BACKING) || state == NULL ||
        !send_state_parse(state, &note->state) || rounds < 0)
        return false;
    note->name = get(file, GROUP, "name");
    note->from = get(file, GROUP, "from");
    note->to = get(file, GROUP, "to");
    note->rounds = (unsigned) rounds;
    note->ran = get_flag(file, GROUP, "ran");
    note->persistent = get_flag(file, GROUP, "persistent");
    note->autostart = get_flag(file, GROUP, "autostart");
    note->undefine = get_flag(file, GROUP, "undefine");
    note->delete_disks = get_flag(file, GROUP, "delete-disks");
    note->flushed = get_flag(file, GROUP, "flushed");
    for (size_t i = 0; groups[i] != NULL; i++)
        if (g_str_has_prefix(groups[i], DISK) &&
            !get_disk(file, groups[i], note))
            return false;
    return note->name != NULL && note->to != NULL && note->disks->len > 0;
}

bool
send_note_read(const uint8_t *uuid, send_note **ret, GError **error)
{
    g_autofree char *path = path_of_vm(uuid);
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
        g_propagate_error(error, g_steal_pointer(&why));
        return false;
    }
    memcpy(note->uuid, uuid, sizeof note->uuid);
    if (!g_key_file_load_from_bytes(file, data, G_KEY_FILE_NONE, NULL) ||
        !get_note(file, note)) {
        g_set_error(error, QM_ERROR, QM_ERROR_CORRUPT,
                    "cannot parse %s, which records which host may run this VM",
                    path);
        return false;
    }
    *ret = g_steal_pointer(&note);
    return true;
}

GStrv
send_notes(void)
{
    g_autoptr(GStrvBuilder) found = g_strv_builder_new();
    g_autofree char *dir = path_of(NULL);
    g_autoptr(GDir) d = g_dir_open(dir, 0, NULL);
    const char *name;
    uuid_t ignored;

    while (d != NULL && (name = g_dir_read_name(d)) != NULL)
        if (uuid_parse(name, ignored) == 0)
            g_strv_builder_add(found, name);
    return g_strv_builder_end(found);
}
