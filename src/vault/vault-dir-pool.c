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
#include "vault-backend.h"

#define MARKER ".quickmig-pool"

static bool
make_directory(const qm_url *url, const qm_vault_params *params,
               int64_t deadline, GError **error)
{
    g_autofree char *parent = g_path_get_dirname(url->dir);
    bool ok;
    int fd;

    qm__fs_revalidate(url->dir);
    if (mkdir(url->dir, 0700) < 0)
        return errno == EEXIST ||
               qm__dir_failed("creating directory", url->dir, error);
    fd = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    ok = (fd >= 0 && fsync(fd) == 0) ||
         qm__dir_failed("flushing directory", parent, error);
    if (fd >= 0)
        (void) close(fd); /* flushed */
    return ok;
}

static bool
pool_init(const qm_url *url, const qm_vault_params *params, int64_t deadline,
          GError **error)
{
    g_autofree char *marker = g_build_filename(url->dir, MARKER, NULL);
    int fd;

    if (!make_directory(url, params, deadline, error))
        return false;
    fd = open(marker, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    return (fd >= 0 && close(fd) == 0) ||
           qm__dir_failed("creating", marker, error);
}

static bool
pool_list(const qm_url *url, const qm_vault_params *params, int64_t deadline,
          GStrvBuilder *names, GError **error)
{
    g_autofree char *marker = g_build_filename(url->dir, MARKER, NULL);
    g_autoptr(GDir) dir = NULL;
    const char *name;

    qm__fs_revalidate(marker);
    if (access(marker, F_OK) < 0)
        return qm__dir_failed("is its file system mounted? Checking", marker,
                              error);
    dir = g_dir_open(url->dir, 0, NULL);
    if (dir == NULL)
        return qm__dir_failed("opening directory", url->dir, error);
    while ((name = g_dir_read_name(dir)) != NULL) {
        g_autofree char *superblock = g_build_filename(
            url->dir, name, qm__dir_area_name(QM_AREA_SUPERBLOCK), NULL);

        qm__fs_revalidate(superblock);
        if (access(superblock, F_OK) == 0)
            g_strv_builder_add(names, name);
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
remove_file(const qm_url *url, const char *name, GError **error)
{
    g_autofree char *path = g_build_filename(url->dir, name, NULL);

    return unlink(path) == 0 || errno == ENOENT ||
           qm__dir_failed("deleting", path, error);
}

static bool
pool_remove(const qm_url *url, const qm_vault_params *params, int64_t deadline,
            GError **error)
{
    const char *superblock = qm__dir_area_name(QM_AREA_SUPERBLOCK), *name;
    g_autoptr(GDir) dir = g_dir_open(url->dir, 0, NULL);

    while (dir != NULL && (name = g_dir_read_name(dir)) != NULL)
        if (is_vault_file(name) && strcmp(name, superblock) != 0 &&
            !remove_file(url, name, error))
            return false;
    if (!remove_file(url, superblock, error))
        return false;
    (void) rmdir(url->dir); /* it may be a mount point, or have other files */
    return true;
}

const qm_pool_ops qm__pool_dir_ops = {
    .init = pool_init,
    .list = pool_list,
    .make = make_directory,
    .remove = pool_remove,
};
