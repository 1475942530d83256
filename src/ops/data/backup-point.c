/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "backup-point.h"
#include <string.h>
#include "base/key-file.h"
#include "base/share-files.h"

#define LABEL         "quickmig."
#define LABEL_MAX     (4 << 20)
#define LABEL_VERSION 1
#define GROUP         "backup"

static const qm_key keys[] = {
    QM_KEY("time", qm_backup_point, time_us),
    QM_KEY("uuid", qm_backup_point, uuid, .required = true),
    QM_KEY("lineage", qm_backup_point, lineage),
    QM_KEY("definition", qm_backup_point, definition, .required = true),
    {0},
};

const char *const qm__firmware_names[QM_FW_ITEMS] = {"nvram", "tpm"};

qm_backup_point *
qm__point_new(const char *dir, unsigned number, bool copy)
{
    qm_backup_point *p = g_new0(qm_backup_point, 1);
    g_autofree char *chain = g_path_get_basename(dir);

    *p = (qm_backup_point){.dir = g_strdup(dir),
                           .number = number,
                           .copy = copy,
                           .id = g_strdup_printf("%s/%u", chain, number)};
    return p;
}

void
qm__point_free(void *point)
{
    qm_backup_point *p = point;

    qm__keys_clear(keys, p);
    g_free(p->dir);
    g_free(p->id);
    g_free(p);
}

char *
qm__point_file(const qm_backup_point *p, const char *prefix, const char *suffix)
{
    return p->copy ? g_strdup_printf("%s/%scopy%s", p->dir, prefix, suffix)
                   : g_strdup_printf("%s/%s" QM_CHECKPOINT "%u%s", p->dir,
                                     prefix, p->number, suffix);
}

char *
qm__point_firmware(const qm_backup_point *p, int item)
{
    g_autofree char *stem = qm__point_file(p, LABEL, ".");

    return g_strconcat(stem, qm__firmware_names[item], NULL);
}

char *
qm__point_data(const qm_backup_point *p, const qm_disk *disk, unsigned number)
{
    if (number > 0)
        return g_strdup_printf("%s/%s.inc." QM_CHECKPOINT "%u.data", p->dir,
                               disk->target, number);
    return g_strdup_printf(
        "%s/%s.%s.data", p->dir, disk->target,
        p->copy || g_strcmp0(disk->format, "raw") == 0 ? "copy" : "full");
}

/* --- finding them -------------------------------------------------------- */

static bool
read_label(qm_backup_point *p, const char *path, GError **error)
{
    g_autoptr(GKeyFile) file = g_key_file_new();
    g_autoptr(GBytes) data = NULL;

    return qm__file_read(path, LABEL_MAX, &data, error) &&
           ((g_key_file_load_from_bytes(file, data, G_KEY_FILE_NONE, NULL) &&
             g_key_file_get_integer(file, GROUP, "version", NULL) ==
                 LABEL_VERSION &&
             qm__keys_get(file, GROUP, keys, p)) ||
            qm__refuse(error, "%s is damaged, or of a newer quickmig", path));
}

static bool
has_name(GStrv names, const char *pattern)
{
    while (*names != NULL && !g_pattern_match_simple(pattern, *names))
        names++;
    return *names != NULL;
}

/* Numbers may have gaps: opening such a backup reports what is missing. */
static bool
read_chain(const char *dir, GStrv names, GPtrArray *points, GError **error)
{
    bool labelled = has_name(names, LABEL "*.label");
    const char *prefix = labelled ? LABEL : "vmconfig.",
               *suffix = labelled ? ".label" : ".xml";

    if (has_name(names, "*.diff.*.data"))
        return qm__refuse(
            error, "%s has differential backups: use virtnbdrestore", dir);
    for (; *names != NULL; names++) {
        const char *number = strstr(*names, QM_CHECKPOINT);
        g_autoptr(qm_backup_point) p = qm__point_new(
            dir,
            number != NULL ? (unsigned) g_ascii_strtoull(
                                 number + strlen(QM_CHECKPOINT), NULL, 10)
                           : 0,
            number == NULL);
        g_autofree char *path = qm__point_file(p, prefix, suffix);
        struct stat st;

        if (strcmp(path + strlen(dir) + 1, *names) != 0)
            continue;
        if (!(labelled ? read_label(p, path, error)
                       : qm__file_stat(path, &st, error)))
            return false;
        if (!labelled)
            p->time_us = (int64_t) st.st_mtime * QM_S;
        g_ptr_array_add(points, g_steal_pointer(&p));
    }
    return true;
}

static bool
read_chains(const char *dir, GStrv names, GPtrArray *points, GError **error)
{
    for (; *names != NULL; names++) {
        g_autofree char *chain = g_build_filename(dir, *names, NULL);
        g_auto(GStrv) files = NULL;

        if (g_regex_match_simple("^\\d+(-\\d+)+$", *names, G_REGEX_RAW, 0) &&
            (!qm__dir_list(chain, &files, error) ||
             !read_chain(chain, files, points, error)))
            return false;
    }
    return true;
}

bool
qm__points_find(const char *dir, const char *vm, GPtrArray **ret,
                GError **error)
{
    g_autoptr(GPtrArray) points =
        g_ptr_array_new_with_free_func(qm__point_free);
    g_autofree char *own = g_build_filename(dir, vm, NULL);
    g_auto(GStrv) names = NULL;

    if (!qm__dir_list(dir, &names, error))
        return false;
    if (vm != NULL && g_strv_contains((const char *const *) names, vm))
        return qm__points_find(own, NULL, ret, error);
    if (!read_chain(dir, names, points, error) ||
        !read_chains(dir, names, points, error))
        return false;
    *ret = g_steal_pointer(&points);
    return true;
}

/* --- completing one ------------------------------------------------------- */

bool
qm__point_complete(const qm_backup_point *p, const char *xml, GError **error)
{
    g_autofree char *label = qm__point_file(p, LABEL, ".label"), *text = NULL;
    g_autoptr(GKeyFile) file = g_key_file_new();
    g_auto(qm_firmware_state) state = {0};

    if (!qm__firmware_state_read(xml, &state, error))
        return false;
    for (int i = 0; i < QM_FW_ITEMS; i++) {
        g_autofree char *path = qm__point_firmware(p, i);
        GBytes *data = state.items[i];

        if (data != NULL && !qm__file_write(path, g_bytes_get_data(data, NULL),
                                            g_bytes_get_size(data), error))
            return false;
    }
    g_key_file_set_integer(file, GROUP, "version", LABEL_VERSION);
    qm__keys_put(file, GROUP, keys, p);
    text = g_key_file_to_data(file, NULL, NULL);
    return qm__file_write(label, text, strlen(text), error);
}

/* A VM that has never run has no files yet. */
bool
qm__firmware_state_read(const char *xml, qm_firmware_state *ret, GError **error)
{
    qm_fw_item items[QM_FW_ITEMS];
    g_auto(qm_firmware) files = {0};
    bool ok = qm__firmware_parse(xml, &files, error);
    qm_stamp stamp;

    qm__fw_items(&files, items);
    for (int i = 0; ok && i < QM_FW_ITEMS; i++)
        ok = items[i].path == NULL ||
             !qm__state_look(items[i].path, &stamp, NULL) ||
             qm__state_read(items[i].path, items[i].most,
                            qm__deadline_in(30 * QM_S), &ret->items[i], &stamp,
                            error);
    return ok;
}

bool
qm__firmware_state_write(const char *xml, const qm_firmware_state *state,
                         GError **error)
{
    qm_fw_item items[QM_FW_ITEMS];
    g_auto(qm_firmware) files = {0};
    bool ok = qm__firmware_parse(xml, &files, error);

    qm__fw_items(&files, items);
    for (int i = 0; ok && i < QM_FW_ITEMS; i++)
        ok = items[i].path == NULL || state->items[i] == NULL ||
             qm__fw_write(&items[i], state->items[i], error);
    return ok;
}

void
qm__firmware_state_clear(qm_firmware_state *state)
{
    for (int i = 0; i < QM_FW_ITEMS; i++)
        g_clear_pointer(&state->items[i], g_bytes_unref);
}
