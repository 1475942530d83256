/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "nfs-unblock.h"
#include "engine/engine-private.h"
#include "nfs-takeover.h"
#include "storage/nfs-delegation.h"
#include "storage/nfs-mount.h"

static void
report(void *engine, const char *step, const char *text)
{
    qm__engine_report(engine, step, "%s", text);
}

static void
unblock(qm_engine *e, const GPtrArray *paths)
{
    g_autoptr(GPtrArray) mounts = qm__nfs_mounts(paths);
    const qm_nfs_takeover t = {e->cluster, mounts,
                               qm__engine_call(e, e->t.work), report, e};

    qm__nfs_take_over(&t);
}

void
qm__engine_unblock_vault(qm_engine *e)
{
    g_autoptr(GPtrArray) paths = g_ptr_array_new_with_free_func(g_free);

    g_ptr_array_add(paths, g_strdup(qm__vault_directory(e->url)));
    unblock(e, paths);
}

/* Each lookup connects to libvirt.  One that fails is repeated, because the
 * start may activate the pool. */
static const char *
volume_path(qm_engine *e, const qm_disk *layer)
{
    qm_disk_host host = qm__engine_disk_host(e, e->t.work);
    char *path = g_datalist_get_data(&e->volume_paths, layer->name);

    if (path == NULL &&
        host.volume_path(&host, layer->pool, layer->volume, &path, NULL) &&
        path != NULL)
        g_datalist_set_data_full(&e->volume_paths, layer->name, path, g_free);
    return path;
}

/* The start reports a definition or a volume that cannot be read. */
static GPtrArray *
list_paths(qm_engine *e, bool boot, bool only_written)
{
    GPtrArray *paths = g_ptr_array_new_with_free_func(g_free);
    g_autoptr(GPtrArray) layers = NULL;

    if (!qm__engine_disks(e, boot ? QM_DISKS_BOOT : QM_DISKS_PLUGGED, &layers,
                          NULL))
        return paths;
    QM_EACH_IN (const qm_disk, layer, layers) {
        const char *path =
            layer->pool != NULL ? volume_path(e, layer) : layer->path;

        if (path != NULL && (!only_written || layer->use == QM_USE_EXCLUSIVE))
            g_ptr_array_add(paths, g_strdup(path));
    }
    return paths;
}

GPtrArray *
qm__engine_disk_paths(qm_engine *e, bool boot)
{
    return list_paths(e, boot, false);
}

void
qm__engine_recall_disks(qm_engine *e)
{
    g_autoptr(GPtrArray) mounts = qm__nfs_mounts(NULL), paths = NULL;

    if (mounts->len == 0 || e->recalls != NULL)
        return;
    paths = list_paths(e, false, true);
    e->recalls = g_ptr_array_new_with_free_func(qm__nfs_recall_free);
    for (guint i = 0; i < paths->len; i++)
        g_ptr_array_add(e->recalls, qm__nfs_recall(paths->pdata[i]));
}

void
qm__engine_unblock_disks(qm_engine *e)
{
    g_autoptr(GPtrArray) mounts = qm__nfs_mounts(NULL), paths = NULL;

    if (mounts->len == 0)
        return;
    paths = qm__engine_disk_paths(e, e->record.state == QM_STATE_OFF ||
                                         e->record.state == QM_STATE_RUNNING);
    unblock(e, paths);
}
