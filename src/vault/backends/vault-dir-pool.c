/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A vault pool in a shared directory: one subdirectory for each vault.  A
 * marker file tells the pool from the empty mount point below it, where no
 * vault must ever be created.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/fs-cache.h"
#include "vault/vault-backend.h"

#define MARKER ".quickmig-pool"

static bool
make_directory(const qm_url *url, const qm_vault_params *params,
               int64_t deadline, GError **error)
{
    g_autofree char *parent = g_path_get_dirname(url->dir);
    g_autoptr(qm_share) io = qm__share_new(url->dir, deadline);
    bool ok;
    int fd;

    qm__fs_revalidate(io, url->dir);
    if (qm__share_mkdir(io, url->dir, 0700) < 0)
        return errno == EEXIST ||
               qm__share_failed(io, "creating directory", url->dir, error);
    fd = qm__share_openat(io, AT_FDCWD, parent, O_RDONLY | O_DIRECTORY, 0);
    ok = (fd >= 0 && qm__share_fsync(io, fd) == 0) ||
         qm__share_failed(io, "flushing directory", parent, error);
    if (fd >= 0)
        (void) qm__share_close(io, fd); /* flushed */
    return ok;
}

static bool
pool_init(const qm_url *url, const qm_vault_params *params, int64_t deadline,
          GError **error)
{
    g_autofree char *marker = g_build_filename(url->dir, MARKER, NULL);
    g_autoptr(qm_share) io = qm__share_new(url->dir, deadline);
    int fd;

    if (!make_directory(url, params, deadline, error))
        return false;
    fd = qm__share_openat(io, AT_FDCWD, marker,
                          O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    return (fd >= 0 && qm__share_close(io, fd) == 0) ||
           qm__share_failed(io, "creating", marker, error);
}

static bool
pool_list(const qm_url *url, const qm_vault_params *params, const char *suffix,
          int64_t deadline, GStrvBuilder *names, GError **error)
{
    g_autofree char *marker = g_build_filename(url->dir, MARKER, NULL);
    g_autoptr(qm_share) io = qm__share_new(url->dir, QM_SHARE_BRIEFLY);
    g_auto(GStrv) entries = NULL;
    struct stat st;

    qm__fs_revalidate(io, marker);
    if (qm__share_fstatat(io, AT_FDCWD, marker, &st, 0) < 0)
        return qm__share_failed(io, "is its file system mounted? Checking",
                                marker, error);
    entries = qm__share_list(io, AT_FDCWD, url->dir);
    if (entries == NULL)
        return qm__share_failed(io, "opening directory", url->dir, error);
    for (char **name = entries; *name != NULL; name++) {
        g_autofree char *superblock = g_build_filename(
            url->dir, *name, qm__dir_area_name(QM_AREA_SUPERBLOCK), NULL);

        if (!g_str_has_suffix(*name, suffix))
            continue;
        qm__fs_revalidate(io, superblock);
        if (qm__share_fstatat(io, AT_FDCWD, superblock, &st, 0) == 0)
            g_strv_builder_add(names, *name);
        else if (errno == ETIMEDOUT)
            return qm__share_failed(io, "checking", superblock, error);
    }
    return true;
}

/* An administrator may have put other files there. */
static bool
is_vault_file(const char *name)
{
    g_autoptr(GString) pattern = g_string_new("^(lock|image");

    for (qm_area area = 0; area < QM_AREA_COUNT; area++)
        g_string_append_printf(pattern, "|\\Q%s\\E", qm__dir_area_name(area));
    g_string_append(pattern, ")(\\.[0-9]+)?(\\.new)?$");
    return g_regex_match_simple(pattern->str, name, 0, 0);
}

static bool
remove_file(qm_share *io, const qm_url *url, const char *name, GError **error)
{
    g_autofree char *path = g_build_filename(url->dir, name, NULL);

    return qm__share_unlinkat(io, AT_FDCWD, path, 0) == 0 || errno == ENOENT ||
           qm__share_failed(io, "deleting", path, error);
}

static bool
pool_remove(const qm_url *url, const qm_vault_params *params, int64_t deadline,
            GError **error)
{
    const char *superblock = qm__dir_area_name(QM_AREA_SUPERBLOCK);
    g_autoptr(qm_share) io = qm__share_new(url->dir, deadline);
    g_auto(GStrv) names = qm__share_list(io, AT_FDCWD, url->dir);

    for (char **name = names; name != NULL && *name != NULL; name++)
        if (is_vault_file(*name) && strcmp(*name, superblock) != 0 &&
            !remove_file(io, url, *name, error))
            return false;
    if (!remove_file(io, url, superblock, error))
        return false;
    /* It may be a mount point, or have other files. */
    (void) qm__share_unlinkat(io, AT_FDCWD, url->dir, AT_REMOVEDIR);
    return true;
}

const qm_pool_ops qm__pool_dir_ops = {
    .init = pool_init,
    .list = pool_list,
    .make = make_directory,
    .remove = pool_remove,
};
