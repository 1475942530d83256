/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt's backup job exports a running guest's disks, and leaves its
 * checkpoints alone.  Its QEMU never gets access to the copies.
 */
#include "config.h"
#include "export.h"
#include "engine/data/scratch-files.h"
#include "storage-snapshots.h"
#include "vault/vm-disks.h"
#include "virt/vm-busy.h"

static char *
describe_job(const GPtrArray *disks, const char *scratch, const char *socket)
{
    GString *xml = g_string_new("<domainbackup mode='pull'>");

    g_string_append_printf(xml, "<server transport='unix' socket='%s'/><disks>",
                           socket);
    QM_EACH_IN (const qm_disk, d, disks) {
        g_autofree char *disk = g_markup_printf_escaped(
            "<disk name='%s'><scratch file='%s/backup.%s'/></disk>", d->target,
            scratch, d->target);

        g_string_append(xml, disk);
    }
    return g_string_free(g_string_append(xml, "</disks></domainbackup>"),
                         FALSE);
}

bool
qm__export_begin(qm_session *s, qm_export *x, GError **error)
{
    g_autofree char *scratch = NULL, *job = NULL;

    qm__session_leave(s);
    if (x->snapshot != NULL)
        return qm__storage_snapshot_take(s, x->snapshot, &x->quiesced, error);
    if (!s->running)
        return true;
    if (!qm__scratch_files_prepare(s->local.info.uuid, s->name, &scratch,
                                   &x->socket, error))
        return false;
    job = describe_job(s->disks, scratch, x->socket);
    s->scratch_floor = qm__scratch_files_floor();
    if (!qm__session_poll(s, error))
        return false;
    x->quiesced = qm__session_freeze(s);
    return qm__session_change(s, QM_VM_BACKUP, job, error) &&
           (!x->quiesced || qm__session_thaw(s, error));
}

/* A layer whose format is unknown is left to the header above it. */
bool
qm__export_open(qm_session *s, const qm_export *x, const qm_disk *disk,
                qm_tool_image *image, GError **error)
{
    qm_disk_host host = qm__session_host(s, QM_STORAGE_CALL);

    if (x->socket != NULL) {
        qm__tool_image_add_export(image, x->socket, disk->target);
        return true;
    }
    image->snapshot = x->snapshot;
    do {
        if (!qm__tool_image_add(image, disk, &host, error))
            return false;
        disk = qm__layer_at_depth(s->layers, disk->target, disk->depth + 1);
    } while (disk != NULL && disk->format != NULL);
    return true;
}

/* If something else has ended it, the last reads may have had newer data. */
static bool
end_job(qm_session *s, GError **error)
{
    int64_t deadline = qm__deadline_in(QM_STORAGE_CALL);
    g_autofree char *job = NULL;

    if (!qm__vm_busy(s->vm, deadline, &job, error))
        return false;
    if (job == NULL)
        return qm__fail(error, QM_ERROR_IO,
                        "libvirt's backup job for %s was cancelled", s->name);
    if (!qm__vm_cancel_jobs(s->vm, deadline, error))
        return false;
    while (job != NULL) {
        g_clear_pointer(&job, g_free);
        g_usleep(100 * QM_MS);
        if (!qm__vm_busy(s->vm, deadline, &job, error))
            return false;
    }
    return true;
}

bool
qm__export_end(qm_session *s, const qm_export *x, GError **error)
{
    return x->socket == NULL || end_job(s, error);
}

void
qm__export_clear(qm_export *x)
{
    g_free(x->socket);
}
