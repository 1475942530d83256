/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "backup-chain.h"
#include <inttypes.h>
#include <string.h>
#include "base/share-files.h"
#include "ops/data/tools.h"

/* Its number orders the chains, whatever the nodes' clocks say. */
bool
qm__chain_name(const char *dir, char **ret, GError **error)
{
    g_autoptr(GDateTime) now = g_date_time_new_now_local();
    g_autofree char *time = g_date_time_format(now, "%Y%m%d-%H%M%S");
    g_auto(GStrv) names = NULL;
    uint64_t last = 0;

    if (qm__file_may_exist(dir) && !qm__dir_list(dir, &names, error))
        return false;
    QM_EACH_STRING (name, names)
        last = MAX(last, g_ascii_strtoull(name, NULL, 10));
    *ret = g_strdup_printf("%s/%" PRIu64 "-%s", dir, last + 1, time);
    return true;
}

/* virtnbdbackup numbers the next increment by the length of this list. */
static bool
list_checkpoints(const char *path, unsigned count, GError **error)
{
    g_autoptr(GString) text = g_string_new("[");

    for (unsigned n = 0; n < count; n++)
        g_string_append_printf(text, "%s\"" QM_CHECKPOINT "%u\"",
                               n > 0 ? ", " : "", n);
    g_string_append_c(text, ']');
    return qm__file_write(path, text->str, text->len, error);
}

/* Leaves the chain as it was before the increment @p, but for its marker. */
static bool
remove_files(const qm_backup_point *p, GError **error)
{
    g_autofree char *label = qm__point_label(p);
    g_autofree char *checkpoint = qm__point_file(p, "checkpoints/", ".xml");
    g_auto(GStrv) names = NULL;

    if (!qm__file_remove(label, error) || !qm__file_remove(checkpoint, error) ||
        !qm__dir_list(p->dir, &names, error))
        return false;
    QM_EACH_STRING (name, names) {
        g_autofree char *path = g_build_filename(p->dir, name, NULL);

        if (((qm__point_number_of(name) == p->number &&
              !g_str_has_suffix(name, QM_INCOMPLETE)) ||
             g_pattern_match_simple("backup.inc.*.log", name)) &&
            !qm__file_remove(path, error))
            return false;
    }
    return true;
}

static bool
reset_checkpoints(const qm_backup_point *p, GError **error)
{
    g_autofree char *dir = g_path_get_dirname(p->dir);
    g_autofree char *path =
        g_strconcat(p->dir, strrchr(dir, '/'), ".cpt", NULL); /* VM.cpt */

    return p->kind == QM_POINT_IMAGE ||
           list_checkpoints(path, p->number, error);
}

static bool
mark(const qm_backup_point *p, GError **error)
{
    g_autofree char *marker = qm__point_file(p, QM_OWN_FILE, QM_INCOMPLETE);

    return qm__file_write(marker, "", 0, error);
}

bool
qm__increment_begin(const qm_backup_point *p, GError **error)
{
    return mark(p, error) && remove_files(p, error) &&
           reset_checkpoints(p, error);
}

void
qm__increment_end(const qm_backup_point *p)
{
    g_autofree char *marker = qm__point_file(p, QM_OWN_FILE, QM_INCOMPLETE);
    g_autofree char *label = qm__point_label(p);

    if (!qm__file_may_exist(label)) {
        if (!remove_files(p, NULL))
            return;
        (void) reset_checkpoints(p, NULL); /* else the next increment does */
    }
    (void) qm__file_remove(marker, NULL); /* else qm__chains_clean() does */
}

bool
qm__point_delete(const qm_backup_point *p, GError **error)
{
    g_autofree char *doomed = g_strconcat(p->dir, QM_PARTIAL, NULL);

    if (p->number == 0)
        return qm__file_rename(p->dir, doomed, error) &&
               qm__file_remove(doomed, error);
    if (!mark(p, error) || !remove_files(p, error))
        return false;
    qm__increment_end(p);
    return true;
}

static void
clean_chain(const char *chain)
{
    g_auto(GStrv) names = NULL;

    if (!qm__dir_list(chain, &names, NULL))
        return;
    QM_EACH_STRING (name, names) {
        g_autoptr(qm_backup_point) p = qm__point_of_file(chain, name);

        if (p->number > 0 && g_str_has_suffix(name, QM_INCOMPLETE))
            qm__increment_end(p);
    }
}

void
qm__chains_clean(const char *dir)
{
    g_auto(GStrv) names = NULL;

    if (!qm__dir_list(dir, &names, NULL))
        return;
    QM_EACH_STRING (name, names) {
        g_autofree char *path = g_build_filename(dir, name, NULL);
        size_t digits = strspn(name, G_CSET_DIGITS "-");

        if (digits > 0 && strcmp(name + digits, QM_PARTIAL) == 0)
            (void) qm__file_remove(path, NULL); /* else the next backup does */
        else if (name[digits] == '\0')
            clean_chain(path);
    }
}
