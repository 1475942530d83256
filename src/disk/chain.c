/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Backing chains as libvirt follows them: the XML counts where it describes
 * one, else the qcow2 header.  Only images that are declared as qcow2 are
 * parsed, because the first sector of a raw disk belongs to the guest.
 */
#include "config.h"
#include "disk.h"
#include "image-header.h"

#define DEPTH_MAX 200 /* libvirt's limit; it also ends a loop */

/* NULL: @name is no file or LUN. */
static qm_disk *
add_below(GPtrArray *layers, const qm_disk *above, const char *name,
          qm_layer_use use)
{
    g_autofree char *path = NULL;
    qm_disk *l;

    if (name == NULL || name[0] == '\0')
        return NULL;
    if (above->path != NULL)
        path = qm__qcow2_path(above->path, name);
    l = qm__layer_at(path != NULL ? path : name, above->target, use);
    if (l != NULL) {
        l->depth = above->depth + 1;
        g_ptr_array_add(layers, l);
    }
    return l;
}

static void
follow(GPtrArray *layers, const qm_disk *l, const qm_disk_host *host)
{
    g_autofree uint8_t *data = g_malloc(QM_IMAGE_HEADER_SIZE);
    g_auto(qm_qcow2_header) h = {0};
    g_autoptr(qm_open_disk) disk = NULL;
    qm_disk *below;

    if (!qm__disk_open(l, host, false, &disk, NULL) || !disk->readable ||
        !qm__disk_read(disk, 0, data, QM_IMAGE_HEADER_SIZE, NULL))
        return;
    qm__qcow2_parse(data, QM_IMAGE_HEADER_SIZE, &h);
    (void) add_below(layers, l, h.data_file, l->use); /* raw: nothing to add */
    if (l->described)
        return;
    below = add_below(layers, l, h.backing, QM_USE_BACKING);
    if (below != NULL && g_strcmp0(h.backing_format, "") != 0)
        below->format = g_strdup(h.backing_format);
}

void
qm__disk_complete_chains(GPtrArray *layers, const qm_disk_host *host)
{
    QM_EACH_IN (qm_disk, l, layers) {
        /* A volume without a path is reported when it is opened. */
        (void) qm__disk_resolve(l, host, NULL);
        if (g_strcmp0(l->format, "qcow2") == 0 && l->depth < DEPTH_MAX)
            follow(layers, l, host);
    }
}
