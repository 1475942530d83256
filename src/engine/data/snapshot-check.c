/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt never compares its snapshots with the images, and ends the guest for
 * a revert before it finds a snapshot gone.
 */
#include "config.h"
#include "snapshot-check.h"
#include <string.h>
#include "base/share-files.h"
#include "disk/disk.h"
#include "engine/engine-private.h"
#include "vault/vm-disks.h"
#include "virt/vm-snapshots.h"

GPtrArray *
qm__engine_snapshots(qm_engine *e, const char *packed)
{
    qm_disk_host host = qm__engine_disk_host(e, e->t.end);
    g_auto(GStrv) list = qm__snapshots_unpack(packed);
    GPtrArray *snapshots = qm__snapshots_parse(list);

    QM_EACH_IN (const qm_vm_snapshot, s, snapshots) {
        for (guint k = 0; s->overlays->len > 0 && k < s->disks->len; k++)
            (void) qm__disk_resolve(s->disks->pdata[k], &host, NULL);
    }
    return snapshots;
}

/* A disk that was detached since does not count. */
static bool
has_internal(const qm_vm_snapshot *s, const GPtrArray *layers,
             const GPtrArray *names)
{
    unsigned needed = 0, found = 0;

    for (guint i = 0; i < s->disks->len; i++)
        needed += qm__disks_find(
                      layers, ((qm_disk *) s->disks->pdata[i])->target) != NULL;
    for (guint i = 0; i < names->len; i++)
        found += strcmp(names->pdata[i], s->name) == 0;
    return s->disks->len == 0 || found >= MAX(needed, 1);
}

static bool
has_external(const qm_vm_snapshot *s, const GPtrArray *layers)
{
    QM_EACH_IN (const qm_disk, o, s->overlays) {
        const qm_disk *top = qm__layer_at_depth(layers, o->target, 0);
        const qm_disk *frozen = qm__disks_find(s->disks, o->target);
        const qm_disk *above = qm__layer_with_path(layers, o->target, o->path),
                      *below;

        if (top == NULL || o->path == NULL)
            continue;
        if (above == NULL || above->merging)
            return false;
        below = qm__layer_at_depth(layers, o->target, above->depth + 1);
        if (frozen->path != NULL &&
            (below == NULL ||
             (below->path != NULL && strcmp(below->path, frozen->path) != 0)))
            return false;
    }
    return true;
}

/* After libvirt's own revert, valid snapshots lie outside the VM's chain. */
static bool
has_branches(const GPtrArray *snapshots)
{
    QM_EACH_IN (const qm_vm_snapshot, s, snapshots) {
        unsigned children = 0;

        for (guint k = 0; s->overlays->len > 0 && k < snapshots->len; k++)
            children +=
                g_strcmp0(((qm_vm_snapshot *) snapshots->pdata[k])->parent,
                          s->name) == 0;
        if (s->branched || children > 1)
            return true;
    }
    return false;
}

static bool
has_files(const qm_vm_snapshot *s)
{
    QM_EACH_IN (const qm_disk, d, s->disks)
        if (d->path != NULL && !qm__file_may_exist(d->path))
            return false;
    return true;
}

static bool
follow_deletion(GPtrArray *snapshots, qm_vm_snapshot *s,
                const GPtrArray *layers)
{
    bool changed = false, left = false;

    QM_EACH_IN (const qm_disk, o, s->overlays) {
        if (qm__layer_with_path(layers, o->target, o->path) != NULL)
            left = true;
        else if (o->path != NULL)
            changed |= qm__snapshots_relink(
                snapshots, o->path, qm__disks_find(s->disks, o->target));
    }
    if (!left)
        qm__snapshots_remove(snapshots, s);
    return changed || !left;
}

bool
qm__snapshots_check(qm_engine *e, const GPtrArray *layers,
                    const GPtrArray *internal, char **packed)
{
    g_autoptr(GPtrArray) snapshots = qm__engine_snapshots(e, *packed);
    qm_vm_snapshot *deleting =
        qm__snapshots_find(snapshots, e->sources->data.deleting);
    bool changed =
        deleting != NULL && follow_deletion(snapshots, deleting, layers);
    bool branches = has_branches(snapshots);

    for (guint i = snapshots->len; i-- > 0;) {
        qm_vm_snapshot *s = snapshots->pdata[i];
        bool whole =
            s->overlays->len > 0
                ? has_external(s, layers)
                : internal == NULL || has_internal(s, layers, internal);

        if (whole || g_strcmp0(s->name, e->sources->data.deleting) == 0 ||
            (branches && has_files(s)))
            continue;
        qm__engine_add_history(e, "snapshot %s is no longer in the disks",
                               s->name);
        qm__snapshots_remove(snapshots, s);
        changed = true;
    }
    if (qm__snapshots_find(snapshots, e->sources->data.deleting) == NULL &&
        !changed)
        g_clear_pointer(&e->sources->data.deleting, g_free);
    if (changed) {
        g_free(*packed);
        *packed = qm__snapshots_pack(snapshots);
    }
    return changed;
}
