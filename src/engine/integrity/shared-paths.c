/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Shared is what lies on a network or cluster file system, and what lies where
 * the VM has something else that it takes along: on the same file system, or,
 * where that is the host's root, below the same directory.
 */
#include "config.h"
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include "base/share.h"
#include "shared-paths.h"

static bool
is_below(const char *path, const char *dir)
{
    size_t length = strlen(dir);

    return length > 1 && strncmp(path, dir, length) == 0 &&
           (path[length] == '/' || dir[length - 1] == '/');
}

/* A file that is yet to be created will be on the file system of this. */
static char *
nearest_existing(const char *path)
{
    char *at = g_strdup(path);
    struct stat st;

    while (strlen(at) > 1 && qm__path_lstat(at, &st) != 0 && errno == ENOENT) {
        g_autofree char *child = at;

        at = g_path_get_dirname(child);
    }
    return at;
}

/* A local file system can move with the VM, as on DRBD. */
static bool
is_on_same_device(const char *path, const char *dir)
{
    g_autofree char *existing = nearest_existing(path);
    struct stat root, there, here;

    return stat("/", &root) == 0 && qm__path_stat(dir, &there) == 0 &&
           qm__path_stat(existing, &here) == 0 && here.st_dev == there.st_dev &&
           here.st_dev != root.st_dev;
}

/* @dir is shared.  No file server is contacted: it may hang. */
static bool
is_beside(const char *path, const char *dir)
{
    g_autoptr(qm_mount) here = qm__remote_mount(path);
    g_autoptr(qm_mount) there = qm__remote_mount(dir);

    if (is_below(path, dir))
        return true;
    if (here == NULL && there == NULL)
        return is_on_same_device(path, dir);
    return here != NULL && there != NULL &&
           strcmp(here->device, there->device) == 0;
}

static bool
is_device(const char *path)
{
    return g_str_has_prefix(path, "/dev/");
}

/* NULL: there is no @layer, it has no path, or its pool is not active. */
static char *
path_of(const qm_disk *layer, const qm_disk_host *host)
{
    qm_disk copy = {0};

    if (layer == NULL)
        return NULL;
    copy.path = g_strdup(layer->path);
    copy.pool = layer->pool;
    copy.volume = layer->volume;
    (void) qm__disk_resolve(&copy, host, NULL);
    return copy.path;
}

static bool
is_shared(const char *path, const char *vault_dir, const GPtrArray *known,
          const qm_disk_host *host)
{
    g_autoptr(qm_mount) mount = qm__remote_mount(path);

    if ((mount != NULL && mount->kind == QM_FS_SHARED) ||
        (vault_dir != NULL && is_beside(path, vault_dir)))
        return true;
    QM_EACH_IN (const qm_disk, s, known) {
        g_autofree char *other = path_of(s, host);
        g_autofree char *dir = other != NULL ? g_path_get_dirname(other) : NULL;

        if (other != NULL && (strcmp(other, path) == 0 ||
                              (!is_device(other) && is_beside(path, dir))))
            return true;
    }
    return false;
}

qm_source_kind
qm__place_of(const qm_disk *source, const char *vault_dir, const char *xml,
             const qm_disk_host *host)
{
    g_autoptr(GPtrArray) known = NULL;
    g_autofree char *defined = NULL;

    /* A server on this host's own socket is its own. */
    if (!qm__sources_read(xml, &known, NULL) ||
        (!source->local && strstr(source->source, ":/") != NULL))
        return QM_SOURCE_HOST;
    defined = path_of(qm__disks_find(known, source->target), host);
    for (const qm_disk *l = source; l != NULL; l = l->backing) {
        g_autofree char *path = path_of(l, host);

        /* Each node may have its own copy of a template below that. */
        if (path != NULL && g_strcmp0(path, defined) == 0)
            break;
        /* The devices of a pool are usually LUNs that all nodes log in to. */
        if (path != NULL && (l->local || !is_device(path)) &&
            !is_shared(path, vault_dir, known, host))
            return QM_SOURCE_HOST;
    }
    return QM_SOURCE_SHARED;
}
