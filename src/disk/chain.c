/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Backing chains as libvirt follows them: the XML counts where it describes
 * one, else the qcow2 header.  Only images that are declared as qcow2 are
 * parsed, because the first sector of a raw disk belongs to the guest.
 */
#include "config.h"
#include <string.h>
#include "disk.h"

#define DEPTH_MAX   200 /* libvirt's limit; it also ends a loop */
#define HEADER_READ (64 * 1024)

/* QEMU's docs/interop/qcow2.txt */
#define MAGIC              0x514649fb
#define AT_VERSION         4
#define AT_BACKING_OFFSET  8
#define AT_BACKING_LENGTH  16
#define AT_HEADER_LENGTH   100
#define V2_HEADER_LENGTH   72
#define EXT_BACKING_FORMAT 0xe2792aca
#define EXT_DATA_FILE      0x44415441

static uint64_t
big_endian(const uint8_t *at, unsigned bytes)
{
    uint64_t value = 0;

    while (bytes-- > 0)
        value = value << 8 | *at++;
    return value;
}

static char *
text_at(const uint8_t *header, uint64_t offset, uint64_t length)
{
    if (offset == 0 || length == 0 || offset > HEADER_READ ||
        length > HEADER_READ - offset)
        return NULL;
    return g_strndup((const char *) header + offset, length);
}

static char *
extension(const uint8_t *header, uint32_t type)
{
    uint64_t at = big_endian(header + AT_VERSION, 4) < 3
                      ? V2_HEADER_LENGTH
                      : big_endian(header + AT_HEADER_LENGTH, 4);

    while (at + 8 <= HEADER_READ && big_endian(header + at, 4) != 0) {
        uint64_t length = big_endian(header + at + 4, 4);

        if (big_endian(header + at, 4) == type)
            return text_at(header, at + 8, length);
        at += 8 + (length + 7) / 8 * 8;
    }
    return NULL;
}

/* NULL: @name is no file or LUN. */
static qm_disk *
add_below(GPtrArray *layers, const qm_disk *above, const char *name,
          qm_layer_use use)
{
    g_autofree char *dir = NULL, *path = NULL;
    qm_disk *l;

    if (name == NULL)
        return NULL;
    if (above->path != NULL && name[0] != '/' &&
        name[strcspn(name, ":/")] != ':') {
        dir = g_path_get_dirname(above->path);
        name = path = g_build_filename(dir, name, NULL);
    }
    l = qm__layer_at(name, above->target, use);
    if (l != NULL) {
        l->depth = above->depth + 1;
        g_ptr_array_add(layers, l);
    }
    return l;
}

static void
follow(GPtrArray *layers, const qm_disk *l, const qm_disk_host *host)
{
    g_autofree uint8_t *header = g_malloc(HEADER_READ);
    g_autofree char *backing = NULL, *data = NULL;
    g_autoptr(qm_open_disk) disk = NULL;
    qm_disk *below;

    if (!qm__disk_open(l, host, false, &disk, NULL) || !disk->readable ||
        !qm__disk_read(disk, 0, header, HEADER_READ, NULL) ||
        big_endian(header, 4) != MAGIC)
        return;
    data = extension(header, EXT_DATA_FILE);
    (void) add_below(layers, l, data, l->use); /* raw: nothing to add to it */
    if (l->described)
        return;
    backing = text_at(header, big_endian(header + AT_BACKING_OFFSET, 8),
                      big_endian(header + AT_BACKING_LENGTH, 4));
    below = add_below(layers, l, backing, QM_USE_BACKING);
    if (below != NULL)
        below->format = extension(header, EXT_BACKING_FORMAT);
}

void
qm__disk_complete_chains(GPtrArray *layers, const qm_disk_host *host)
{
    for (guint i = 0; i < layers->len; i++) {
        qm_disk *l = layers->pdata[i];

        /* A volume without a path is reported when it is opened. */
        (void) qm__disk_resolve(l, host, NULL);
        if (g_strcmp0(l->format, "qcow2") == 0 && l->depth < DEPTH_MAX)
            follow(layers, l, host);
    }
}
