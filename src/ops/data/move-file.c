/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "move-file.h"
#include "base/share-files.h"
#include "tools.h"
#include "vault/vm-disks.h"

#define ALTERNATIVE "start the VM, and move the disk while it runs"

static bool
check(qm_session *s, const char *target, const qm_disk *to, GError **error)
{
    if (s->local.record.state != QM_STATE_OFF)
        return qm__refuse(error, "%s is no longer off", s->name);
    if (!to->file || qm__disks_find(s->disks, target) == NULL)
        return qm__refuse(error,
                          "while %s is off, only a writable disk moves, and "
                          "only to a file: " ALTERNATIVE,
                          s->name);
    for (guint i = 0; i < s->snapshots->len; i++)
        if (qm__disks_find(((qm_vm_snapshot *) s->snapshots->pdata[i])->disks,
                           target) != NULL)
            return qm__refuse(error,
                              "disk %s cannot be moved: the copy would lack "
                              "its snapshots; delete them first",
                              target);
    if (qm__file_may_exist(to->source))
        return qm__refuse(
            error, "disk %s cannot be moved: the new file exists already",
            target);
    return qm__session_need_files(s, ALTERNATIVE, error) &&
           qm__session_need_sound_disks(s, error) &&
           qm__need_space(to->source, qm__session_disk_bytes(s, target), error);
}

bool
qm__move_file(const qm_op_context *ctx, const char *vm, const char *target,
              const qm_disk *to, char **ret_from, GError **error)
{
    g_autofree char *partial = g_strconcat(to->source, QM_PARTIAL, NULL);
    g_auto(qm_session) s = {0};
    GStrv journal = NULL;
    const qm_disk *from;

    if (!qm__session_open(&s, ctx, "move-disk", vm, error) ||
        !check(&s, target, to, error) || !qm__session_begin(&s, error))
        return false;
    qm__session_leave(&s);
    from = qm__disks_find(s.disks, target);
    *ret_from = g_strdup(from->path);
    if (!qm__image_copy(&s, from, partial, to->format, error) ||
        !qm__image_finish(&s, partial, from->path, error) ||
        !qm__session_enter(&s, error) ||
        (qm__layer_with_path(s.disks, target, *ret_from) == NULL &&
         !qm__refuse(error, "disk %s has changed meanwhile", target))) {
        (void) qm__file_remove(partial,
                               NULL); /* the next attempt overwrites it */
        return false;
    }
    qm__journal_add(&journal, QM_STEP_REPLACE, partial, to->source, NULL);
    qm__journal_add(&journal, QM_STEP_SOURCE, target, to->source, to->format);
    return qm__session_commit(&s, journal, error) &&
           qm__session_end(&s, NULL, error);
}
