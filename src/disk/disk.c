/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The table of disk types.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/fail.h"
#include "disk.h"
#include "images.h"

static const qm_disk_ops *const types[] = {
    &qm__disk_path_ops,
    &qm__disk_iscsi_ops,
    &qm__disk_rbd_ops,
    &qm__disk_network_ops,
};

const qm_disk_ops *
qm__disk_type(const qm_disk *layer)
{
    static const qm_disk_ops unknown;

    for (size_t i = 0; i < G_N_ELEMENTS(types); i++)
        if (types[i]->match(layer))
            return types[i];
    return &unknown;
}

char *
qm__disk_in_pool(const char *address, const char *name)
{
    char *element = NULL;

    for (size_t i = 0; element == NULL && i < G_N_ELEMENTS(types); i++)
        if (types[i]->images != NULL)
            element = types[i]->images->in_pool(address, name);
    return element;
}

bool
qm__disk_resolve(qm_disk *layer, const qm_disk_host *host, GError **error)
{
    return layer->pool == NULL || layer->volume == NULL ||
           layer->path != NULL ||
           host->volume_path(host, layer->pool, layer->volume, &layer->path,
                             error);
}

GStrv
qm__disk_identity(const qm_disk *layer, const qm_disk_host *host)
{
    const qm_disk_ops *ops = qm__disk_type(layer);
    GPtrArray *ids = g_ptr_array_new();

    g_ptr_array_add(ids, g_strconcat("name ", layer->name, NULL));
    if (ops->identity != NULL)
        ops->identity(layer, host, ids);
    g_ptr_array_add(ids, NULL);
    return (GStrv) g_ptr_array_free(ids, FALSE);
}

void
qm__disk_identify_lun(const char *serial, uint64_t size, GPtrArray *ids)
{
    /* tgt's default serial numbers are the same on every server. */
    if (!g_regex_match_simple("^\\s*(beaf\\d+|0*)\\s*$", serial, 0, 0))
        g_ptr_array_add(ids, g_strdup_printf("scsi %s %" PRIu64, serial, size));
}

bool
qm__disk_ping(const qm_disk *layer, const qm_disk_host *host, GError **error)
{
    const qm_disk_ops *ops = qm__disk_type(layer);

    if (ops->ping != NULL)
        return ops->ping(layer, host, error);
    return qm__fail(error, QM_ERROR_UNSUPPORTED,
                    "%s: only QEMU can reach this type of storage",
                    layer->name);
}

bool
qm__disk_open(const qm_disk *layer, const qm_disk_host *host, bool sync,
              qm_open_disk **ret_disk, GError **error)
{
    g_autofree qm_open_disk *disk = g_new0(qm_open_disk, 1);

    disk->ops = qm__disk_type(layer);
    disk->deadline = host->deadline;
    if (disk->ops->open == NULL)
        return qm__fail(error, QM_ERROR_UNSUPPORTED, "%s: %s", layer->name,
                        layer->pool != NULL
                            ? "libvirt has no path for this volume"
                            : "quickmig cannot read this type of storage");
    if (!disk->ops->open(layer, host, sync, disk, error))
        return false;
    *ret_disk = g_steal_pointer(&disk);
    return true;
}

bool
qm__disk_read(qm_open_disk *disk, uint64_t offset, void *buf, size_t length,
              GError **error)
{
    memset(buf, 0, length);
    return offset >= disk->size ||
           disk->ops->read(disk, offset, buf,
                           (size_t) MIN(length, disk->size - offset), error);
}

void
qm__disk_close(qm_open_disk *disk)
{
    if (disk == NULL)
        return;
    disk->ops->close(disk);
    g_free(disk);
}
