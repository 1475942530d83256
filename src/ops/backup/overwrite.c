/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: before the first write, the vault has a journal that no node of
 * any release can complete.  So a half-written disk is never booted.
 */
#include "config.h"
#include "overwrite.h"
#include "ops/cluster/storage-owner.h"
#include "ops/data/storage-snapshots.h"
#include "ops/unprotect/release-disks.h"

bool
qm__overwrite_add(qm_session *s, qm_overwrite *o, const qm_backup_point *p,
                  const qm_disk *saved, GError **error)
{
    qm_disk_host host = qm__session_host(s, QM_STORAGE_CALL);
    qm_disk *disk = qm__disk_named(s->definition, saved->target);
    qm_tool_image *image;

    if (disk == NULL)
        return qm__refuse(error, "the definition of %s lacks disk %s", s->name,
                          saved->target);
    if (o->disks == NULL) {
        o->disks = qm__disks_new();
        o->images = g_array_new(FALSE, TRUE, sizeof(qm_tool_image));
    }
    g_ptr_array_add(o->disks, disk);
    g_array_set_size(o->images, o->disks->len);
    image = &g_array_index(o->images, qm_tool_image, o->disks->len - 1);
    return qm__disk_resolve(disk, &host, error) &&
           qm__backup_image(s, p, saved, &o->work, image, error) &&
           qm__storage_check(s, image, disk, error);
}

static bool
keep_old_data(qm_session *s, const qm_overwrite *o, GError **error)
{
    g_autoptr(GDateTime) now = g_date_time_new_now_local();
    g_autofree char *name =
        g_date_time_format(now, QM_REPLACED_SNAPSHOT "%Y%m%d-%H%M%S");
    g_auto(GStrv) spoiled =
        qm__journal_overwrites(qm__session_note(s)->data.journal);

    QM_EACH_IN (const qm_disk, disk, o->disks) {
        uint64_t size;

        if (qm__images_of(disk) == NULL ||
            (spoiled != NULL && qm__strv_has(spoiled, disk->target)))
            continue;
        if (!qm__storage_size(s, disk, &size, error) ||
            (size > 0 &&
             !qm__storage_change(s, disk, QM_IMAGE_SNAPSHOT, name, error)))
            return false;
    }
    return true;
}

static bool
forbid_boot(qm_session *s, const qm_overwrite *o, GError **error)
{
    g_autoptr(qm_domxml) dom = NULL;
    g_auto(GStrv) journal = NULL;

    QM_EACH_IN (const qm_disk, disk, o->disks) {
        const qm_disk *now = qm__disks_find(s->disks, disk->target);

        if (now == NULL || g_strcmp0(now->source, disk->source) != 0)
            return qm__refuse(error,
                              "%s is off, and was not restored: disk %s has "
                              "changed meanwhile",
                              s->name, disk->target);
        qm__journal_add(&journal, QM_STEP_OVERWRITE, disk->target, NULL, NULL);
    }
    return qm__domxml_parse(s->definition, &dom, error) &&
           qm__release_disks(s->ctx, s->local.target, dom,
                             (uint16_t) s->local.self.id, error) &&
           keep_old_data(s, o, error) &&
           qm__session_commit(s, g_steal_pointer(&journal), error);
}

bool
qm__overwrite_run(qm_session *s, qm_overwrite *o, GError **error)
{
    qm__session_leave(s);
    if (!qm__check_owner(s->ctx, s->definition, NULL, false, error) ||
        !qm__session_keep_off(s, error) || !forbid_boot(s, o, error))
        return false;
    qm__session_leave(s);
    for (guint i = 0; i < o->disks->len; i++)
        if (!qm__storage_write(s, &g_array_index(o->images, qm_tool_image, i),
                               o->disks->pdata[i], error))
            return qm__fail_prefixed(
                error,
                "%s cannot start until the restore is repeated: ", s->name);
    /* Otherwise the next increment is only as large as a full backup. */
    (void) qm__storage_snapshots_sweep(s, QM_BACKUP_SNAPSHOT, NULL, true, NULL,
                                       NULL);
    return qm__session_enter(s, error);
}

void
qm__overwrite_clear(qm_overwrite *o)
{
    QM_EACH_ITEM (qm_tool_image, image, o->images)
        qm__tool_image_clear(image);
    g_clear_pointer(&o->images, g_array_unref);
    g_clear_pointer(&o->disks, g_ptr_array_unref);
    qm__work_dir_remove(&o->work);
}
