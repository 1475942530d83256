/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * An empty mount point looks like a deleted vault, but rebuilding that would
 * give the VM a second one.
 */
#include "config.h"
#include <errno.h>
#include <mntent.h>
#include <string.h>
#include "base/share.h"
#include "pacemaker/carrier.h"
#include "unmounted.h"
#include "vault/definition.h"
#include "vault/vault-address.h"

static char *
missing_from_fstab(const char *path)
{
    g_autofree char *slashed = g_strconcat(path, "/", NULL);
    FILE *table = setmntent("/etc/fstab", "re");
    char *text = NULL, line[8192];
    struct mntent m;

    if (table == NULL)
        return NULL;
    while (text == NULL && getmntent_r(table, &m, line, sizeof line) != NULL) {
        g_autofree char *dir = g_canonicalize_filename(m.mnt_dir, "/");
        g_autofree char *prefix = g_strconcat(dir, "/", NULL);

        if (g_str_has_prefix(slashed, prefix) && !qm__is_mounted(dir, NULL))
            text = g_strdup_printf(
                "%s (%s) is not mounted on this node: run mount %s", dir,
                m.mnt_fsname, dir);
    }
    (void) endmntent(table); /* always 1 */
    return text;
}

static char *
nearest_directory(const char *path)
{
    char *dir = g_strdup(path);

    while (qm__path_access(dir, F_OK) != 0 && errno == ENOENT) {
        char *parent = g_path_get_dirname(dir);

        g_free(dir);
        dir = parent;
    }
    return dir;
}

static bool
is_bare_mount_point(const char *dir)
{
    g_autoptr(qm_share) s = qm__share_new(dir, QM_SHARE_BRIEFLY);
    g_auto(GStrv) names = qm__share_list(s, AT_FDCWD, dir);

    return names != NULL && names[0] == NULL && qm__share_mount(s) == NULL &&
           !qm__is_mounted(dir, NULL);
}

/* NULL: it is mounted, as far as this node can tell. */
static char *
describe_unmounted(const char *vault)
{
    g_autoptr(qm_definition) copy = NULL;
    g_autofree char *dir = NULL, *now = NULL;
    char *text;

    if (!qm__vault_in_file_system(vault))
        return NULL;
    text = missing_from_fstab(vault);
    if (text != NULL)
        return text;
    copy = qm__definition_find(vault, NULL);
    dir = nearest_directory(vault);
    now = qm__definition_file_system(dir);
    if (copy != NULL && copy->file_system[0] != '\0' && now[0] != '\0'
            ? strcmp(copy->file_system, now) == 0
            : !is_bare_mount_point(dir))
        return NULL;
    return g_strdup_printf(
        "the file system at %s is not mounted on this node: mount it", dir);
}

bool
qm__explain_unmounted(const char *address, GError *error)
{
    g_autofree char *text = NULL;

    if (g_error_matches(error, QM_ERROR, QM_ERROR_NOT_FOUND) ||
        g_error_matches(error, QM_ERROR, QM_ERROR_UNFORMATTED))
        text = describe_unmounted(address);
    if (text == NULL)
        return false;
    g_free(error->message);
    error->message = g_strdup_printf("vault %s: %s", address, text);
    return true;
}

bool
qm__vault_is_unmounted(const char *resource)
{
    g_autoptr(qm_definition) copy = qm__definition_find("", resource);
    g_autofree char *text =
        copy != NULL ? describe_unmounted(copy->vault) : NULL;

    return text != NULL;
}
