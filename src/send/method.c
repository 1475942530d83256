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
static const send_disk *
encrypted_image(const send_disk *image)
{
    while (image != NULL && image->encryption == NULL)
        image = image->backing;
    return image;
}

bool
send_keeps_luks_header(const send_disk *d)
{
    return !d->header.qcow2 && d->luks.payload > 0;
}

char *
send_mirror_obstacle(const send_job *job)
{
    for (guint i = 0; i < job->note->disks->len; i++) {
        const send_disk *d = job->note->disks->pdata[i];
        const send_disk *encrypted = encrypted_image(d);

        if (d->fixed)
            continue;
        if (d->header.snapshots > 0)
            return g_strdup_printf(
                "live migration would drop the internal "
                "snapshots of disk %s (%s), which --mode quick keeps",
                d->target, d->path);
        if (encrypted != NULL && encrypted->luks.keys > 1 &&
            !send_keeps_luks_header(d))
            return g_strdup_printf(
                "live migration would drop the additional LUKS "
                "key slots of disk %s (%s), which --mode quick keeps",
                d->target, encrypted->path);
    }
    return NULL;
}

/* What a raw image could not hold; NULL: nothing. */
static const char *
raw_obstacle(const send_disk *d)
{
    if (encrypted_image(d) != NULL)
        return "is encrypted";
    if (d->header.snapshots > 0)
        return "has internal snapshots";
    return d->header.bitmaps ? "has dirty bitmaps" : NULL;
}

static const char *
flatten_obstacle(const send_job *job, const send_disk *d)
{
    g_autoptr(send_reader) reader = NULL;

    if (raw_obstacle(d) != NULL)
        return raw_obstacle(d);
    if (job->note->from != NULL)
        return "is on another host";
    return send_reader_file(d->path, true, d->format, &reader, NULL)
               ? NULL
               : "is compressed, or qemu-img cannot map it";
}

/* Copies and qemu-img follow the headers, whereas QEMU is told the chain. */
static bool
check_readable(const send_disk *image, GError **error)
{
    for (; image != NULL; image = image->backing) {
        if (image->network)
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
become_raw(send_disk *d)
{
    d->format_there = g_strdup("raw");
    if (g_str_has_suffix(d->name, ".qcow2"))
        memcpy(d->name + strlen(d->name) - strlen(".qcow2"), ".img",
               sizeof ".img");
}

/* The backing images become volumes next to the disk, under names of its own:
 * a file with the template's name at the destination may be anything. */
static void
add_backing_images(send_job *job, send_disk *d)
{
    unsigned depth = 1;

    for (send_disk *above = d; above->backing != NULL;
         above = above->backing, depth++) {
        send_disk *image = above->backing;

        above->keeps_backing = true;
        image->is_backing = image->fixed = true;
        image->target = g_strdup_printf("%s.%u", d->target, depth);
        image->name = g_strdup_printf("%s.backing%u", d->name, depth);
        image->overlay = g_strdup(image->path);
        image->encryption_there = image->encryption;
        image->pool = g_strdup(d->pool);
        image->dir = g_strdup(d->dir);
        image->spool = g_strdup(d->spool);
        image->spool_dir = g_strdup(d->spool_dir);
        image->made = d->made;
        g_ptr_array_add(job->note->disks, image);
    }
}

static void
count_backing_data(send_disk *d)
{
    for (const send_disk *image = d->backing; image != NULL;
         image = image->backing)
        d->data = MIN(d->data + image->data, d->capacity);
    d->size = MAX(d->size, d->data);
}

bool
send_choose_method(send_job *job, send_disk *d, GError **error)
{
    bool must_convert = d->device_there && strcmp(d->format, "raw") != 0;
    const char *obstacle = NULL;

    d->mirrored = job->way == SEND_DIRECT && !d->fixed;
    d->encryption_there = d->encryption;
    if (!d->mirrored && !check_readable(d, error))
        return false;
    if (must_convert || d->backing != NULL) {
        obstacle = d->mirrored ? raw_obstacle(d) : flatten_obstacle(job, d);
        d->flat = !d->mirrored && obstacle == NULL;
    }
    if (must_convert && obstacle != NULL)
        return qm__refuse(error,
                          "%s %s, so it cannot become a raw logical volume: "
                          "choose a directory pool with --pool",
                          d->path, obstacle);
    if (must_convert || d->flat)
        become_raw(d);
    if (d->mirrored || d->flat)
        count_backing_data(d);
    else
        add_backing_images(job, d);
    if (d->mirrored && encrypted_image(d) != NULL) {
        d->encryption_there = encrypted_image(d)->encryption;
        if (send_keeps_luks_header(d)) /* encrypted zeros are not holes */
            d->data = d->size;
    }
    return true;
}
