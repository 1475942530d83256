/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * How each disk is transferred:
 *
 *   mirrored   QEMU writes what the guest sees into a new image (live)
 *   flattened  what the guest sees is read from the chain into one raw image
 *   copied     every image of the chain is copied as a file
 *
 * Invariant: a method is chosen only if it keeps the disk's content, its
 * encryption and its internal snapshots.
 */
#include "config.h"
#include <string.h>
#include "reader.h"
#include "send.h"

/* The topmost encrypted image; NULL: none. */
static const qm_disk *
encrypted_image(const qm_disk *image)
{
    while (image != NULL && image->luks_xml == NULL)
        image = image->backing;
    return image;
}

bool
send_keeps_luks_header(const send_copy *d)
{
    return !d->header.qcow2 && d->luks.payload > 0;
}

char *
send_mirror_obstacle(const send_job *job)
{
    QM_EACH_IN (const send_copy, d, job->note->disks) {
        const qm_disk *encrypted = encrypted_image(d->from);

        if (d->fixed)
            continue;
        if (d->header.snapshots > 0)
            return g_strdup_printf(
                "live migration would drop the internal "
                "snapshots of disk %s (%s), which --mode quick keeps",
                d->from->target, d->from->path);
        if (encrypted != NULL && encrypted->key_slots > 1 &&
            !send_keeps_luks_header(d))
            return g_strdup_printf(
                "live migration would drop the additional LUKS "
                "key slots of disk %s (%s), which --mode quick keeps",
                d->from->target, encrypted->path);
    }
    return NULL;
}

/* What a raw image could not hold; NULL: nothing. */
static const char *
raw_obstacle(const send_copy *d)
{
    if (encrypted_image(d->from) != NULL)
        return "is encrypted";
    if (d->header.snapshots > 0)
        return "has internal snapshots";
    return d->header.bitmaps ? "has dirty bitmaps" : NULL;
}

static const char *
flatten_obstacle(const send_job *job, const send_copy *d)
{
    g_autoptr(send_reader) reader = NULL;

    if (raw_obstacle(d) != NULL)
        return raw_obstacle(d);
    if (job->note->from != NULL)
        return "is on another host";
    return send_reader_file(d->from->path, true, d->from->format, &reader, NULL)
               ? NULL
               : "is compressed, or qemu-img cannot map it";
}

/* Copies and qemu-img follow the headers, whereas QEMU is told the chain. */
static bool
check_readable(const qm_disk *image, GError **error)
{
    for (; image != NULL; image = image->backing) {
        if (!image->local)
            return qm__refuse(error,
                              "%s is on network storage, which only a live "
                              "migration of a writable disk copies",
                              image->path);
        if (image->overridden)
            return qm__refuse(
                error,
                "the XML and the header of %s disagree about "
                "its backing file or format: correct <backingStore>, or the "
                "header with qemu-img rebase -u -b FILE -F FORMAT",
                image->path);
    }
    return true;
}

static void
become_raw(send_copy *d)
{
    d->to->format = g_strdup("raw");
    if (g_str_has_suffix(d->to->volume, ".qcow2"))
        memcpy(d->to->volume + strlen(d->to->volume) - strlen(".qcow2"), ".img",
               sizeof ".img");
}

/* The backing images become volumes next to the disk, under names of its own:
 * a file with the template's name at the destination may be anything. */
static void
add_backing_images(send_job *job, send_copy *d)
{
    send_copy *above = d;

    for (unsigned depth = 1; above->from->backing != NULL; depth++) {
        qm_disk *image = above->from->backing;
        send_copy *base = send_copy_new(qm__disk_ref(image));

        g_free(image->target);
        image->target = g_strdup_printf("%s.%u", d->from->target, depth);
        base->is_backing = base->fixed = true;
        base->overlay = g_strdup(image->path);
        base->to->volume =
            g_strdup_printf("%s.backing%u", d->to->volume, depth);
        base->to->luks_xml = g_strdup(image->luks_xml);
        base->to->pool = g_strdup(d->to->pool);
        base->dir = g_strdup(d->dir);
        base->spool = g_strdup(d->spool);
        base->spool_dir = g_strdup(d->spool_dir);
        base->made = d->made;
        g_ptr_array_add(job->note->disks, base);
        above->base = base;
        above = base;
    }
}

static void
count_backing_data(send_copy *d)
{
    for (const qm_disk *image = d->from->backing; image != NULL;
         image = image->backing)
        d->from->allocated =
            MIN(d->from->allocated + image->allocated, d->from->capacity);
    d->from->size = MAX(d->from->size, d->from->allocated);
}

bool
send_choose_method(send_job *job, send_copy *d, GError **error)
{
    bool must_convert = d->to->device && strcmp(d->from->format, "raw") != 0;
    const char *obstacle = NULL;

    d->mirrored = job->way == SEND_DIRECT && !d->fixed;
    d->to->luks_xml = g_strdup(d->from->luks_xml);
    if (!d->mirrored && !check_readable(d->from, error))
        return false;
    if (must_convert || d->from->backing != NULL) {
        obstacle = d->mirrored ? raw_obstacle(d) : flatten_obstacle(job, d);
        d->flat = !d->mirrored && obstacle == NULL;
    }
    if (must_convert && obstacle != NULL)
        return qm__refuse(error,
                          "%s %s, so it cannot become a raw logical volume: "
                          "choose a directory pool with --pool",
                          d->from->path, obstacle);
    if (must_convert || d->flat)
        become_raw(d);
    if (d->mirrored || d->flat)
        count_backing_data(d);
    else
        add_backing_images(job, d);
    if (d->mirrored && encrypted_image(d->from) != NULL) {
        g_free(d->to->luks_xml);
        d->to->luks_xml = g_strdup(encrypted_image(d->from)->luks_xml);
        if (send_keeps_luks_header(d)) /* encrypted zeros are not holes */
            d->from->allocated = d->from->size;
    }
    return true;
}
