/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "storage-snapshots.h"
#include <string.h>
#include "engine/data/data-job.h"

bool
qm__storage_has_snapshots(const GPtrArray *disks)
{
    bool any = false;

    QM_EACH_IN (const qm_disk, disk, disks) {
        if (qm__images_of(disk) == NULL || disk->shareable)
            return false;
        any = true;
    }
    return any;
}

bool
qm__storage_snapshots(qm_session *s, const qm_disk *disk, GArray **ret,
                      GError **error)
{
    qm_disk_host host = qm__session_host(s, QM_STORAGE_CALL);

    return qm__disk_type(disk)->images->snapshots(disk, &host, ret, error);
}

bool
qm__storage_snapshot_size(qm_session *s, const qm_disk *disk, const char *name,
                          uint64_t *ret, GError **error)
{
    g_autoptr(GArray) all = NULL;

    *ret = 0;
    if (!qm__storage_snapshots(s, disk, &all, error))
        return false;
    QM_EACH_ITEM (const qm_image_snapshot, snapshot, all)
        if (strcmp(snapshot->name, name) == 0)
            *ret = snapshot->size;
    return true;
}

static bool
take_each(qm_session *s, const char *name, GError **error)
{
    QM_EACH_IN (const qm_disk, disk, s->disks)
        if (!qm__storage_change(s, disk, QM_IMAGE_SNAPSHOT, name, error))
            return false;
    return true;
}

/* With the VM's lock, because a monitor would end the pause. */
static bool
take_paused(qm_session *s, const char *name, GError **error)
{
    bool ok;

    if (!qm__session_enter(s, error))
        return false;
    ok =
        qm__data_job_pause(s->local.engine, error) && take_each(s, name, error);
    ok &= qm__data_job_resume(s->local.engine, ok ? error : NULL);
    qm__session_leave(s);
    return ok;
}

bool
qm__storage_snapshot_take(qm_session *s, const char *name, bool *ret_quiesced,
                          GError **error)
{
    bool ok;

    qm__session_leave(s);
    *ret_quiesced = qm__session_freeze(s);
    ok = s->running && !*ret_quiesced && s->disks->len > 1
             ? take_paused(s, name, error)
             : take_each(s, name, error);
    return (!*ret_quiesced || qm__session_thaw(s, ok ? error : NULL)) && ok;
}

bool
qm__storage_snapshots_sweep(qm_session *s, const char *prefix,
                            const char *except, bool delete, GStrv *list,
                            GError **error)
{
    QM_EACH_IN (const qm_disk, disk, s->disks) {
        g_autoptr(GArray) all = NULL;

        if (qm__images_of(disk) != NULL &&
            !qm__storage_snapshots(s, disk, &all, error))
            return false;
        QM_EACH_ITEM (const qm_image_snapshot, one, all) {
            g_autofree char *entry =
                g_strconcat(disk->location, "@", one->name, NULL);

            if (!g_str_has_prefix(one->name, prefix) ||
                g_strcmp0(one->name, except) == 0)
                continue;
            if (delete &&!qm__storage_change(s, disk, QM_IMAGE_DELETE_SNAPSHOT,
                                             one->name, error))
                return false;
            if (list != NULL)
                qm__strv_append(list, entry);
        }
    }
    return true;
}
