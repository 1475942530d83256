/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The vault is the only authority; a copy is read only to rebuild it.  A copy
 * is replaced atomically, and never by the content of a rolled-back vault.
 */
#include "config.h"
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <utime.h>
#include <glib/gstdio.h>
#include "base/runtime.h"
#include "base/url.h"
#include "base/uuid-text.h"
#include "definition.h"
#include "disk-note.h"
#include "part.h"
#include "source-note.h"
#include "base/share.h"
#include "base/key-file.h"

#define GROUP        "definition"
#define COPY_VERSION 1

static const qm_key keys[] = {
    QM_KEY("uuid", qm_definition, uuid, .required = true),
    QM_KEY("name", qm_definition, name, .required = true),
    QM_KEY("vault", qm_definition, vault, .required = true),
    QM_KEY("resource", qm_definition, resource, .required = true),
    QM_KEY("file_system", qm_definition, file_system, .required = true),
    QM_KEY("xml", qm_definition, xml, .required = true),
    QM_KEY("sources", qm_definition, sources, .required = true),
    {0},
};

qm_definition *
qm__definition_new(void)
{
    qm_definition *d = g_new0(qm_definition, 1);

    for (const qm_key *k = keys; k->name != NULL; k++)
        if (k->type == QM_KEY_TEXT)
            G_STRUCT_MEMBER(char *, d, k->offset) = g_strdup("");
    d->disks = g_array_new(FALSE, FALSE, sizeof(qm_disk_note));
    return d;
}

void
qm__definition_free(qm_definition *d)
{
    if (d == NULL)
        return;
    qm__keys_clear(keys, d);
    g_clear_pointer(&d->disks, g_array_unref);
    g_free(d);
}

/* --- codec --------------------------------------------------------------- */

/* Trailing zeros are left out. */
static void
put_block(GKeyFile *file, const char *key, const uint8_t *buf, size_t size)
{
    g_autofree char *text = NULL;

    while (size > 0 && buf[size - 1] == 0)
        size--;
    text = g_base64_encode(buf, size);
    g_key_file_set_value(file, GROUP, key, text);
}

static bool
get_block(GKeyFile *file, const char *key, uint8_t *buf, size_t size)
{
    g_autofree char *text = g_key_file_get_value(file, GROUP, key, NULL);
    gsize length = 0;
    g_autofree uint8_t *data =
        text != NULL ? g_base64_decode(text, &length) : NULL;

    if (data == NULL || length > size)
        return false;
    memset(buf, 0, size);
    memcpy(buf, data, length);
    return true;
}

static char *
encode(const qm_definition *d)
{
    g_autoptr(GKeyFile) file = g_key_file_new();
    g_autofree char *digest = qm__definition_digest(d);
    uint8_t record[QM_RECORD_SIZE], disks[QM_DISKS_SIZE];

    qm_record_out(&d->record, d->uuid, record);
    qm__disk_notes_out(d->disks, d->uuid, disks);
    g_key_file_set_integer(file, GROUP, "version", COPY_VERSION);
    qm__keys_put(file, GROUP, keys, d);
    put_block(file, "record", record, sizeof record);
    put_block(file, "disks", disks, sizeof disks);
    g_key_file_set_string(file, GROUP, "digest", digest);
    return g_key_file_to_data(file, NULL, NULL);
}

static bool
decode(GKeyFile *file, qm_definition *d)
{
    g_autofree char *stored =
        g_key_file_get_string(file, GROUP, "digest", NULL);
    g_autofree char *digest = NULL;
    uint8_t record[QM_RECORD_SIZE], disks[QM_DISKS_SIZE];

    if (g_key_file_get_integer(file, GROUP, "version", NULL) != COPY_VERSION ||
        !qm__keys_get(file, GROUP, keys, d) ||
        !get_block(file, "record", record, sizeof record) ||
        !get_block(file, "disks", disks, sizeof disks) ||
        !qm_record_in(record, d->uuid, &d->record, NULL))
        return false;
    d->disks = qm__disk_notes_in(disks, d->uuid);
    digest = qm__definition_digest(d);
    return g_strcmp0(digest, stored) == 0;
}

/* --- comparing ----------------------------------------------------------- */

/* The counters alone would freeze the copy of a VM that is in use again with a
 * restored vault; the time alone depends on the nodes' clocks. */
bool
qm__definition_is_newer(const qm_definition *d, const qm_record *record)
{
    const qm_record *own = &d->record;

    return record->time_us <= own->time_us &&
           record->image_id <= own->image_id &&
           (record->image_id < own->image_id ||
            record->sequence < own->sequence);
}

char *
qm__definition_digest(const qm_definition *d)
{
    g_autoptr(GChecksum) sum = g_checksum_new(G_CHECKSUM_SHA256);
    g_autoptr(qm_source_note) note = NULL;

    g_checksum_update(sum, (const guchar *) d->xml, -1);
    if (d->sources[0] != '\0' &&
        qm__source_note_in(d->sources, strlen(d->sources), &note, NULL)) {
        QM_EACH_IN (const qm_disk, s, note->disks)
            g_checksum_update(sum, (const guchar *) s->source, -1);
    }
    return g_strdup(g_checksum_get_string(sum));
}

char *
qm__definition_file_system(const char *path)
{
    struct stat st, root;
    struct statfs fs;

    if (path[0] != '/' || qm__path_stat(path, &st) != 0 ||
        !S_ISDIR(st.st_mode) || stat("/", &root) != 0 ||
        qm__path_statfs(path, &fs) != 0)
        return g_strdup("");
    return st.st_dev == root.st_dev
               ? g_strdup("root")
               : g_strdup_printf("%lx", (unsigned long) fs.f_type);
}

/* --- in the vault -------------------------------------------------------- */

static char *
plain_address(const char *address)
{
    g_autoptr(qm_url) url = NULL;

    return qm_url_parse(address, &url, NULL) ? qm__url_plain(url)
                                             : g_strdup(address);
}

bool
qm__definition_read(qm_vault *vault, const char *resource, qm_definition **ret,
                    GError **error)
{
    g_autoptr(qm_definition) d = g_new0(qm_definition, 1);
    g_autoptr(qm_source_note) note = NULL;

    if (!qm_vault_read_record(vault, &d->record, error) ||
        !qm_vault_read_xml(vault, &d->xml, error) ||
        !qm__source_note_read(vault, &note, error) ||
        !qm__disk_notes_read(vault, &d->disks, error))
        return false;
    memcpy(d->uuid, qm_vault_get_info(vault)->uuid, QM_UUID_LEN);
    g_strlcpy(d->name, qm_vault_get_info(vault)->name, sizeof d->name);
    d->vault = plain_address(qm_vault_get_url(vault));
    d->resource = g_strdup(resource != NULL ? resource : "");
    d->file_system = qm__definition_file_system(d->vault);
    d->sources =
        qm__source_note_empty(note) || note->generation < d->record.generation
            ? g_strdup("")
            : qm__source_note_out(note);
    *ret = g_steal_pointer(&d);
    return true;
}

bool
qm__definition_write_notes(const qm_definition *d, qm_vault *vault,
                           uint64_t generation, GError **error)
{
    return qm__disk_notes_write(vault, d->disks, error) &&
           qm__part_write(vault, QM_PART_SOURCES, d->sources,
                          strlen(d->sources), generation, error);
}

/* --- on this node -------------------------------------------------------- */

static char *
directory(void)
{
    return g_build_filename(qm__state_dir(), "definitions", NULL);
}

static char *
suffix_of(const char *address)
{
    g_autofree char *hash =
        g_compute_checksum_for_string(G_CHECKSUM_SHA256, address, -1);

    return g_strdup_printf("-%.16s", hash);
}

/* Neither another VM at this address nor a second vault of this VM replaces
 * it. */
static char *
path_of(const qm_definition *d)
{
    g_autofree char *dir = directory();
    g_autofree char *suffix = suffix_of(d->vault);

    return g_strdup_printf("%s/%s%s", dir, QM_UUID_TEXT(d->uuid), suffix);
}

/* NULL: missing or damaged. */
static qm_definition *
load(const char *path)
{
    g_autoptr(qm_definition) d = g_new0(qm_definition, 1);
    g_autoptr(GKeyFile) file = g_key_file_new();
    struct stat st;

    if (stat(path, &st) != 0 ||
        !g_key_file_load_from_file(file, path, G_KEY_FILE_NONE, NULL) ||
        !decode(file, d))
        return NULL;
    d->checked_s = st.st_mtime;
    return g_steal_pointer(&d);
}

bool
qm__definition_store(const qm_definition *d, GError **error)
{
    g_autofree char *path = path_of(d);
    g_autofree char *text = NULL, *before = NULL;
    g_autoptr(qm_definition) old = load(path);
    qm_definition next = *d;

    if (old != NULL) {
        if (qm__definition_is_newer(old, &d->record))
            return true;
        if (d->resource[0] == '\0')
            next.resource = old->resource;
        before = encode(old);
    }
    text = encode(&next);
    if (g_strcmp0(text, before) == 0 && utime(path, NULL) == 0)
        return true;
    return qm__store_text(path, text, error);
}

static gint
latest_first(gconstpointer a, gconstpointer b)
{
    const qm_definition *x = *(qm_definition *const *) a;
    const qm_definition *y = *(qm_definition *const *) b;

    return (x->checked_s < y->checked_s) - (x->checked_s > y->checked_s);
}

static GPtrArray *
load_all(const char *prefix, const char *suffix)
{
    GPtrArray *all =
        g_ptr_array_new_with_free_func((GDestroyNotify) qm__definition_free);
    g_autofree char *dir = directory();

    QM_EACH_FILE (name, dir) {
        g_autofree char *path = g_build_filename(dir, name, NULL);
        /* With a dot: the temporary file of a write. */
        qm_definition *d = strchr(name, '.') == NULL &&
                                   g_str_has_prefix(name, prefix) &&
                                   g_str_has_suffix(name, suffix)
                               ? load(path)
                               : NULL;

        if (d != NULL)
            g_ptr_array_add(all, d);
    }
    g_ptr_array_sort(all, latest_first);
    return all;
}

GPtrArray *
qm__definitions(void)
{
    return load_all("", "");
}

GPtrArray *
qm__definitions_of(const uint8_t *uuid)
{
    return load_all(QM_UUID_TEXT(uuid), "");
}

/* The latest one.  @resource NULL: of any. */
static qm_definition *
find(const char *suffix, const char *resource)
{
    g_autoptr(GPtrArray) all = load_all("", suffix);

    for (guint i = 0; i < all->len; i++)
        if (resource == NULL ||
            g_strcmp0(((qm_definition *) all->pdata[i])->resource, resource) ==
                0)
            return g_ptr_array_steal_index(all, i);
    return NULL;
}

/* Every monitor calls this, so it must not read the copies of other VMs. */
qm_definition *
qm__definition_find(const char *vault, const char *resource)
{
    g_autofree char *address = plain_address(vault);
    g_autofree char *suffix = suffix_of(address);
    qm_definition *d = find(suffix, resource);

    if (d != NULL || resource == NULL)
        return d;
    d = find("", resource);
    return d != NULL ? d : find(suffix, NULL);
}

void
qm__definition_remove(const qm_definition *d)
{
    g_autofree char *path = path_of(d);

    (void) g_unlink(path); /* the next survey tries again */
}
