/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "backup-point.h"
#include <string.h>
#include "base/share-files.h"
#include "base/strv.h"

#define LABEL_MAX (4 << 20)

qm_backup_point *
qm__point_new(const char *dir, unsigned number, qm_point_kind kind)
{
    qm_backup_point *p = g_new0(qm_backup_point, 1);
    g_autofree char *chain = g_path_get_basename(dir);

    *p = (qm_backup_point){.dir = g_strdup(dir),
                           .number = number,
                           .kind = kind,
                           .id = g_strdup_printf("%s/%u", chain, number)};
    return p;
}

qm_backup_point *
qm__point_of_file(const char *dir, const char *name)
{
    int64_t number = qm__point_number_of(name);

    return qm__point_new(dir, (unsigned) MAX(number, 0),
                         number < 0 ? QM_POINT_COPY
                         : strstr(name, QM_CHECKPOINT) != NULL
                             ? QM_POINT_STREAM
                             : QM_POINT_IMAGE);
}

void
qm__point_free(void *point)
{
    qm_backup_point *p = point;

    qm__backup_label_clear(&p->label);
    g_free(p->damage);
    g_free(p->dir);
    g_free(p->id);
    g_free(p);
}

char *
qm__point_file(const qm_backup_point *p, const char *prefix, const char *suffix)
{
    if (p->kind == QM_POINT_COPY)
        return g_strdup_printf("%s/%scopy%s", p->dir, prefix, suffix);
    return g_strdup_printf("%s/%s%s%u%s", p->dir, prefix,
                           p->kind == QM_POINT_IMAGE ? QM_IMAGE_POINT
                                                     : QM_CHECKPOINT,
                           p->number, suffix);
}

char *
qm__point_label(const qm_backup_point *p)
{
    return qm__point_file(p, QM_OWN_FILE, ".label");
}

char *
qm__point_firmware(const qm_backup_point *p, int item)
{
    g_autofree char *stem = qm__point_file(p, QM_OWN_FILE, ".");

    return g_strconcat(stem, qm__firmware_names[item], NULL);
}

char *
qm__point_data(const qm_backup_point *p, const qm_disk *disk, unsigned number)
{
    if (p->kind == QM_POINT_IMAGE)
        return g_strdup_printf("%s/%s." QM_IMAGE_POINT "%u.qcow2", p->dir,
                               disk->target, number);
    if (number > 0)
        return g_strdup_printf("%s/%s.inc." QM_CHECKPOINT "%u.data", p->dir,
                               disk->target, number);
    return g_strdup_printf("%s/%s.%s.data", p->dir, disk->target,
                           p->kind == QM_POINT_COPY ||
                                   g_strcmp0(disk->format, "raw") == 0
                               ? "copy"
                               : "full");
}

int64_t
qm__point_number_of(const char *name)
{
    const char *stem = strstr(name, QM_CHECKPOINT) != NULL ? QM_CHECKPOINT
                                                           : "." QM_IMAGE_POINT;
    const char *at = g_strrstr(name, stem);

    if (at == NULL || !g_ascii_isdigit(at[strlen(stem)]))
        return -1;
    return (unsigned) g_ascii_strtoull(at + strlen(stem), NULL, 10);
}

/* --- finding them -------------------------------------------------------- */

/* Fails only if the storage does not respond. */
static bool
read_label(qm_backup_point *p, GError **error)
{
    g_autofree char *path = qm__point_label(p);
    g_autoptr(GBytes) data = NULL;
    g_autoptr(GError) why = NULL;

    if (qm__file_read(path, LABEL_MAX, &data, &why) &&
        qm__backup_label_parse(g_bytes_get_data(data, NULL),
                               g_bytes_get_size(data), &p->label, &why))
        return true;
    if (why->code == QM_ERROR_TIMEOUT)
        return qm__propagate(error, &why);
    p->too_new = why->code == QM_ERROR_FORMAT;
    p->damage = g_strdup(why->message);
    return true;
}

static bool
has_name(GStrv names, const char *pattern)
{
    while (*names != NULL && !g_pattern_match_simple(pattern, *names))
        names++;
    return *names != NULL;
}

static bool
has_file(GStrv names, const qm_backup_point *p, const char *prefix,
         const char *suffix)
{
    g_autofree char *path = qm__point_file(p, prefix, suffix);

    return qm__strv_has(names, strrchr(path, '/') + 1);
}

/* Is @name its label, or else its XML? */
static bool
stands_for(char *name, const qm_backup_point *p, GStrv names)
{
    char *only[] = {name, NULL};

    return has_file(only, p, QM_OWN_FILE, ".label") ||
           (has_file(only, p, "vmconfig.", ".xml") &&
            !has_file(names, p, QM_OWN_FILE, ".label") &&
            !has_file(names, p, QM_OWN_FILE, QM_INCOMPLETE));
}

static int
by_number(const void *a, const void *b)
{
    const qm_backup_point *const *one = a, *const *other = b;

    return ((*one)->number > (*other)->number) -
           ((*one)->number < (*other)->number);
}

/* The labels sort before the XML files. */
static bool
read_chain(const char *dir, GStrv names, GPtrArray *points, GError **error)
{
    g_autoptr(GPtrArray) chain = g_ptr_array_new_with_free_func(qm__point_free);
    bool labelled = has_name(names, QM_OWN_FILE "*.label"), old = false;

    if (!labelled && has_name(names, "*.diff.*.data"))
        return qm__refuse(
            error, "%s has differential backups: use virtnbdrestore", dir);
    QM_EACH_STRING (name, names) {
        g_autoptr(qm_backup_point) p = qm__point_of_file(dir, name);
        g_autofree char *path = g_build_filename(dir, name, NULL);
        struct stat st;

        /* Release 0.3.0 left failed increments behind, without a label. */
        if (!stands_for(name, p, names) ||
            (old && g_str_has_suffix(name, ".xml")))
            continue;
        if (labelled && !read_label(p, error))
            return false;
        old |= p->label.uuid != NULL && p->label.data == NULL;
        if (p->label.uuid == NULL && qm__file_stat(path, &st, NULL))
            p->label.time_us = (int64_t) st.st_mtime * QM_S;
        g_ptr_array_add(chain, g_steal_pointer(&p));
    }
    g_ptr_array_sort(chain, by_number);
    g_ptr_array_extend_and_steal(points, g_steal_pointer(&chain));
    return true;
}

/* One that cannot be read is listed as a damaged backup. */
static bool
read_chains(const char *dir, GStrv names, GPtrArray *points, GError **error)
{
    QM_EACH_STRING (name, names) {
        g_autofree char *chain = g_build_filename(dir, name, NULL);
        g_autoptr(GError) why = NULL;
        g_auto(GStrv) files = NULL;
        qm_backup_point *p;

        if (!g_regex_match_simple("^\\d+(-\\d+)+$", name, G_REGEX_RAW, 0) ||
            (qm__dir_list(chain, &files, &why) &&
             read_chain(chain, files, points, &why)))
            continue;
        if (why->code == QM_ERROR_TIMEOUT)
            return qm__propagate(error, &why);
        p = qm__point_new(chain, 0, QM_POINT_STREAM);
        p->damage = g_strdup(why->message);
        g_ptr_array_add(points, p);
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
    if (vm != NULL && qm__strv_has(names, vm))
        return qm__points_find(own, NULL, ret, error);
    if (!read_chain(dir, names, points, error) ||
        !read_chains(dir, names, points, error))
        return false;
    *ret = g_steal_pointer(&points);
    return true;
}
