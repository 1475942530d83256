/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * An increment is an overlay on the previous image.  To fill it, qemu-io opens
 * it on top of the new snapshot instead, and reads the changed extents with
 * copy-on-read.
 */
#include "config.h"
#include "backup-images.h"
#include <inttypes.h>
#include <string.h>
#include "base/share-files.h"
#include "ops/data/export.h"
#include "ops/data/storage-snapshots.h"

#define READ_MAX      (UINT64_C(16) << 20)
#define READS_PER_RUN 2000

/* "DISK=IMAGE ...@SNAPSHOT" */
static char *
lineage_of(const qm_session *s, const char *snapshot)
{
    GString *text = g_string_new(NULL);

    QM_EACH_IN (const qm_disk, disk, s->disks)
        g_string_append_printf(text, "%s=%s ", disk->target, disk->location);
    g_string_append_printf(text, "@%s", snapshot);
    return g_string_free(text, FALSE);
}

/* NULL: it has none. */
static const char *
snapshot_of(const qm_backup_point *p)
{
    const char *at = p != NULL && p->label.lineage != NULL
                         ? g_strrstr(p->label.lineage, "@" QM_BACKUP_SNAPSHOT)
                         : NULL;

    return at != NULL ? at + 1 : NULL;
}

bool
qm__images_can_extend(qm_session *s, const qm_backup_point *last)
{
    const char *snapshot = snapshot_of(last);
    g_autofree char *lineage =
        snapshot != NULL ? lineage_of(s, snapshot) : NULL;
    uint64_t then, now;

    if (lineage == NULL || strcmp(lineage, last->label.lineage) != 0 ||
        !qm__storage_has_snapshots(s->layers))
        return false;
    QM_EACH_IN (const qm_disk, disk, s->disks)
        if (!qm__storage_snapshot_size(s, disk, snapshot, &then, NULL) ||
            !qm__storage_size(s, disk, &now, NULL) || then != now)
            return false;
    return true;
}

/* Consumes @extents. */
static bool
read_extents(qm_session *s, const char *doing, const qm_tool_image *image,
             GArray *extents, GError **error)
{
    int64_t report_due = 0;

    for (guint i = 0; i < extents->len;) {
        g_auto(GStrv) argv = NULL;

        qm__strv_extend(
            &argv, QM_ARGV("qemu-io", "--copy-on-read", "--cache=writeback"));
        qm__strv_extend(&argv, (const char *const *) image->options);
        for (unsigned n = 0; n < READS_PER_RUN && i < extents->len; n++) {
            qm_image_extent *x = &g_array_index(extents, qm_image_extent, i);
            uint64_t length = MIN(x->length, READ_MAX);
            g_autofree char *command = g_strdup_printf(
                "--cmd=read -q %" PRIu64 " %" PRIu64, x->offset, length);

            qm__strv_append(&argv, command);
            x->offset += length;
            x->length -= length;
            i += x->length == 0;
        }
        qm__strv_extend(&argv, QM_ARGV("--cmd=flush", image->name));
        if (!qm__run_tool(s, doing, (const char *const *) argv, NULL, error))
            return false;
        qm__report_percent(s, doing, (uint64_t) i * 100 / extents->len,
                           &report_due);
    }
    return true;
}

static bool
write_increment(qm_session *s, const qm_backup_point *p, const char *base,
                const qm_export *x, const qm_disk *disk, GError **error)
{
    g_autofree char *doing =
        g_strconcat("copying the changes of disk ", disk->target, NULL);
    g_autofree char *path = qm__point_data(p, disk, p->number);
    g_autofree char *previous = qm__point_data(p, disk, p->number - 1);
    qm_disk_host host = qm__session_host(s, QM_STORAGE_WORK);
    g_auto(qm_tool_image) image = {0};
    g_autoptr(GArray) extents = NULL;
    g_autofree char *bytes = NULL;
    uint64_t size;

    if (!qm__storage_snapshot_size(s, disk, x->snapshot, &size, error) ||
        !qm__images_of(disk)->difference(disk, &host, base, x->snapshot,
                                         &extents, error))
        return false;
    bytes = g_strdup_printf("%" PRIu64, size);
    qm__tool_image_add_file(&image, path, "qcow2");
    return qm__run_tool(
               s, doing,
               QM_ARGV("qemu-img", "create", "-q", "-f", "qcow2", path, bytes),
               NULL, error) &&
           qm__export_open(s, x, disk, &image, error) &&
           read_extents(s, doing, &image, extents, error) &&
           qm__run_tool(s, doing,
                        QM_ARGV("qemu-img", "rebase", "-u", "-f", "qcow2", "-F",
                                "qcow2", "-b", strrchr(previous, '/') + 1,
                                path),
                        NULL, error);
}

/* qemu-img ignores a failure to write the last of the metadata. */
static bool
write_full(qm_session *s, const qm_backup_point *p, bool compress,
           const qm_export *x, const qm_disk *disk, GError **error)
{
    g_autofree char *path = qm__point_data(p, disk, 0);
    g_auto(qm_tool_image) image = {0};

    return qm__export_open(s, x, disk, &image, error) &&
           qm__image_convert(s, disk->target, &image,
                             QM_ARGV("-O", "qcow2", "-W",
                                     compress ? "-c" : NULL, "-o",
                                     "compression_type=zstd"),
                             path, error) &&
           qm__run_tool(s, "checking the image",
                        QM_ARGV("qemu-img", "check", "-q", "-f", "qcow2", path),
                        NULL, error);
}

bool
qm__images_write(qm_session *s, qm_backup_point *p, const qm_backup_point *last,
                 bool compress, bool *ret_quiesced, GError **error)
{
    g_autofree char *config = qm__point_file(p, "vmconfig.", ".xml");
    g_autofree char *random = g_uuid_string_random();
    g_autofree char *snapshot = g_strconcat(QM_BACKUP_SNAPSHOT, random, NULL);
    g_auto(qm_export) x = {0};

    if (qm__storage_has_snapshots(s->layers)) {
        x.snapshot = snapshot;
        p->label.lineage = lineage_of(s, snapshot);
    }
    if (!qm__export_begin(s, &x, error))
        return false;
    *ret_quiesced = x.quiesced;
    QM_EACH_IN (const qm_disk, disk, s->disks)
        if (p->number > 0
                ? !write_increment(s, p, snapshot_of(last), &x, disk, error)
                : !write_full(s, p, compress, &x, disk, error))
            return false;
    return qm__export_end(s, &x, error) &&
           qm__file_write(config, s->xml, strlen(s->xml), error);
}

void
qm__images_release(qm_session *s, const qm_backup_point *kept)
{
    g_autoptr(GError) why = NULL;

    if (qm__storage_has_snapshots(s->layers) &&
        !qm__storage_snapshots_sweep(s, QM_BACKUP_SNAPSHOT, snapshot_of(kept),
                                     true, NULL, &why))
        qm__op_warn(s->ctx,
                    "%s: the snapshot of an earlier backup was not deleted: %s",
                    s->name, why->message);
}
