/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Finds a snapshot in the images themselves.
 */
#include "config.h"
#include "snapshot.h"
#include "vault/vm-disks.h"
#include "virt/vm-snapshots.h"

/* @ret NULL: none has it. */
static bool
find_internal(const qm_session *s, const char *target, const char *name,
              qm_disk **ret, GError **error)
{
    for (unsigned depth = 0;
         (*ret = qm__layer_at_depth(s->layers, target, depth)) != NULL;
         depth++) {
        g_auto(qm_image_facts) image = {0};

        if (!qm__image_inspect((*ret)->path, (*ret)->format,
                               qm__op_deadline(s->ctx), &image, error))
            return false;
        if (g_strv_contains((const char *const *) image.snapshots, name))
            break;
    }
    return true;
}

static qm_disk *
find_external(const qm_session *s, const qm_disk *frozen,
              const qm_disk *overlay)
{
    const qm_disk *above =
        qm__layer_with_path(s->layers, frozen->target, overlay->path);
    qm_disk *below =
        qm__layer_with_path(s->layers, frozen->target, frozen->path);

    return above != NULL && below != NULL && below->depth == above->depth + 1
               ? below
               : NULL;
}

bool
qm__snapshot_layers(const qm_session *s, const qm_vm_snapshot *snapshot,
                    GPtrArray **ret, GError **error)
{
    g_autoptr(GPtrArray) layers = qm__disks_new();

    QM_EACH_IN (const qm_disk, d, snapshot->disks) {
        const qm_disk *overlay = qm__disks_find(snapshot->overlays, d->target);
        qm_disk *layer = overlay != NULL ? find_external(s, d, overlay) : NULL;

        if (qm__disks_find(s->disks, d->target) == NULL)
            continue;
        if (overlay == NULL &&
            !find_internal(s, d->target, snapshot->name, &layer, error))
            return false;
        if (layer == NULL)
            return qm__fail(error, QM_ERROR_REFUSED,
                            "snapshot %s is not in the images that disk %s "
                            "uses now; if it is on another branch, use virsh",
                            snapshot->name, d->target);
        g_ptr_array_add(layers, qm__disk_ref(layer));
    }
    *ret = g_steal_pointer(&layers);
    return true;
}

static bool
is_above(const GPtrArray *upper, const GPtrArray *lower, unsigned distance)
{
    for (guint i = 0; i < upper->len; i++) {
        const qm_disk *u = upper->pdata[i],
                      *l = qm__disks_find(lower, u->target);

        if (l != NULL && u->depth < l->depth && l->depth - u->depth <= distance)
            return true;
    }
    return false;
}

/* One that cannot be found may depend on any image. */
GPtrArray *
qm__snapshots_above(const qm_session *s, const GPtrArray *layers,
                    unsigned distance)
{
    GPtrArray *above = g_ptr_array_new();

    for (guint i = 0;
         is_above(s->disks, layers, G_MAXUINT) && i < s->snapshots->len; i++) {
        g_autoptr(GPtrArray) own = NULL;

        if (!qm__snapshot_layers(s, s->snapshots->pdata[i], &own, NULL) ||
            is_above(own, layers, distance))
            g_ptr_array_add(above, s->snapshots->pdata[i]);
    }
    return above;
}
