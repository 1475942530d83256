/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "new-disk.h"
#include <string.h>
#include "base/share-files.h"
#include "domain/edit/disk-edit.h"
#include "ops/vm/disks.h"

#define LABELS (1 << 20) /* bytes with any partition table or superblock */

static void
set_target(qm_disk *storage, const qm_new_disk *d)
{
    g_free(storage->target);
    storage->target = g_strdup(d->original->target);
}

/* Frees @element. */
static bool
parse(const qm_new_disk *d, char *element, qm_disk **storage, GError **error)
{
    g_autofree char *text = element;

    g_clear_pointer(storage, qm__disk_unref);
    if (text == NULL)
        return qm__fail_usage(error,
                              "the place for disk %s is neither an absolute "
                              "directory nor ceph://user@monitor/pool",
                              d->original->target);
    if (!qm__storage_parse(text, storage, error))
        return false;
    set_target(*storage, d);
    return true;
}

/* Only qcow2 gives a file the snapshots and increments of other storage. */
static bool
place_file(qm_new_disk *d, const char *dir, const char *stem, GError **error)
{
    bool raw = qm__layer_is_file(d->original) &&
               g_strcmp0(d->original->format, "raw") == 0;
    g_autofree char *path = qm__unused_path(dir, stem, raw ? "img" : "qcow2");
    g_autofree char *partial = g_strconcat(path, QM_PARTIAL, NULL);
    const char *format = raw ? "raw" : "qcow2";

    if (g_str_has_prefix(path, "/dev/"))
        return qm__refuse(error,
                          "quickmig creates no devices: name one with --disk");
    return parse(d, qm__disk_at(NULL, path, format), &d->final, error) &&
           parse(d, qm__disk_at(NULL, partial, format), &d->staged, error);
}

static char *
image_named(const qm_new_disk *d, const char *pool, const char *name)
{
    return pool != NULL
               ? qm__disk_in_pool(pool, name)
               : qm__disk_type(d->original)->images->beside(d->original, name);
}

static bool
place_image(qm_session *s, qm_new_disk *d, const char *pool, const char *stem,
            GError **error)
{
    g_autofree char *partial = g_strconcat(stem, QM_PARTIAL, NULL);
    uint64_t size = 1;

    for (unsigned n = 1; size > 0; n++) {
        g_autofree char *name =
            n > 1 ? g_strdup_printf("%s-%u", stem, n) : g_strdup(stem);

        if (!parse(d, image_named(d, pool, name), &d->final, error) ||
            !qm__storage_size(s, d->final, &size, error))
            return false;
    }
    return parse(d, image_named(d, pool, partial), &d->staged, error);
}

bool
qm__new_disk_place(qm_session *s, qm_new_disk *d, const char *place,
                   const char *stem, GError **error)
{
    qm_disk_host host = qm__session_host(s, QM_STORAGE_CALL);
    g_autofree char *dir = NULL;

    (void) qm__disk_resolve(d->original, &host, NULL); /* else it has no path */
    if (place == NULL && qm__layer_is_file(d->original))
        place = dir = g_path_get_dirname(d->original->path);
    if (place != NULL && place[0] == '/')
        return place_file(d, place, stem, error);
    if (place != NULL || qm__disk_type(d->original)->images != NULL)
        return place_image(s, d, place, stem, error);
    return qm__refuse(error,
                      "quickmig cannot create storage like that of disk %s: "
                      "name a LUN or device with --disk, or a place with --to",
                      d->original->target);
}

bool
qm__new_disk_take(qm_session *s, qm_new_disk *d, const char *address,
                  bool force, GError **error)
{
    qm_disk_host host = qm__session_host(s, QM_STORAGE_CALL);
    g_autofree char *head = g_malloc(LABELS);
    g_autoptr(qm_open_disk) open = NULL;

    if (!qm__disk_request_storage(
            &(qm_disk_request){.address = address, .format = "raw"}, &d->final,
            NULL) ||
        d->final->file)
        return qm__fail_usage(
            error, "%s is neither iscsi://host/iqn/lun nor a device in /dev",
            address);
    set_target(d->final, d);
    d->staged = qm__disk_ref(d->final);
    return qm__disk_open(d->final, &host, false, &open, error) &&
           qm__disk_read(open, 0, head, LABELS, error) &&
           (force ||
            (head[0] == 0 && memcmp(head, head + 1, LABELS - 1) == 0) ||
            qm__refuse(error, "%s holds data; --force overwrites it", address));
}

bool
qm__new_disk_complete(qm_session *s, qm_new_disk *d, GError **error)
{
    const char *path = d->final->path;

    if (d->final->file)
        d->complete =
            qm__image_finish(s, d->staged->path, d->original->path, error) &&
            (qm__file_may_exist(path)
                 ? qm__refuse(error, "%s has appeared meanwhile", path)
                 : qm__file_rename(d->staged->path, path, error));
    else
        d->complete = d->staged == d->final ||
                      qm__storage_change(s, d->staged, QM_IMAGE_RENAME,
                                         d->final->location, error);
    return d->complete;
}

/* If this fails, the next attempt overwrites it. */
void
qm__new_disk_discard(qm_session *s, const qm_new_disk *d)
{
    if (d->complete || d->staged == d->final)
        return;
    if (d->staged->file)
        (void) qm__file_remove(d->staged->path, NULL);
    else
        (void) qm__storage_change(s, d->staged, QM_IMAGE_DELETE, NULL, NULL);
}

void
qm__new_disk_free(void *disk)
{
    qm_new_disk *d = disk;

    qm__disk_unref(d->original);
    qm__disk_unref(d->staged);
    qm__disk_unref(d->final);
    g_free(d);
}
