/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What a VM's disks really consist of.  The XML is not enough: for a VM that is
 * off it omits the backing chain, and it never shows internal snapshots,
 * bitmaps or key slots.
 *
 * Invariant: the chain is the one that libvirt opens: the XML as far as it
 * goes, then the image headers.  Nothing is changed.
 */
#include "config.h"
#include <string.h>
#include <libvirt/virterror.h>
#include "domain/objects.h"
#include "source-file.h"

#define MAX_CHAIN 200 /* images, as in libvirt */

static bool
read_luks(const send_job *job, const qm_disk *image, uint64_t offset,
          qm_luks_header *luks, GError **error)
{
    g_auto(send_file) file = {0};

    if (!send_file_read(job, image->path, offset, QM_IMAGE_HEADER_SIZE, &file,
                        error))
        return false;
    return qm__luks_parse(file.data, file.length, luks) ||
           qm__refuse(error,
                      "%s has <encryption> in the XML but no LUKS1 header: "
                      "correct the definition",
                      image->path);
}

static bool
check_header(const qm_disk *image, const qm_qcow2_header *h, GError **error)
{
    if (h->qcow2 != (strcmp(image->format, "qcow2") == 0))
        return qm__refuse(error,
                          "%s is declared as %s but has %s qcow2 header: "
                          "correct the format",
                          image->path, image->format, h->qcow2 ? "a" : "no");
    if (h->unsupported != NULL)
        return qm__refuse(error,
                          "%s %s: make a plain image of it with qemu-img "
                          "convert",
                          image->path, h->unsupported);
    return !h->encrypted || image->luks_xml != NULL ||
           qm__refuse(error,
                      "%s is encrypted but the XML names no secret for "
                      "it: add <encryption> to its <source>",
                      image->path);
}

static bool
is_same_file(const send_job *job, const char *a, const char *b)
{
    g_auto(send_file) one = {0}, other = {0};

    return strcmp(a, b) == 0 || (send_file_read(job, a, 0, 0, &one, NULL) &&
                                 send_file_read(job, b, 0, 0, &other, NULL) &&
                                 strcmp(one.identity, other.identity) == 0);
}

/* QEMU calls a raw image with encryption "luks". */
static const char *
backing_format(const qm_qcow2_header *h, bool encrypted)
{
    return encrypted && g_strcmp0(h->backing_format, "luks") == 0
               ? "raw"
               : h->backing_format;
}

/* Adds the backing image that only the header names, or compares the two. */
static bool
follow_header(const send_job *job, qm_disk *image, const qm_qcow2_header *h,
              GError **error)
{
    const qm_disk *next = image->backing;
    g_autofree char *path =
        h->backing != NULL ? qm__qcow2_path(image->path, h->backing) : NULL;

    if (next != NULL) {
        image->overridden = path == NULL ||
                            !is_same_file(job, path, next->path) ||
                            g_strcmp0(backing_format(h, next->luks_xml != NULL),
                                      next->format) != 0;
        return true;
    }
    if (h->backing == NULL || image->described) {
        image->overridden = h->backing != NULL;
        return true;
    }
    if (path == NULL || h->backing_format == NULL)
        return qm__refuse(error,
                          "%s does not name its backing file by path and "
                          "format: set both with qemu-img rebase -u -b FILE -F "
                          "FORMAT",
                          image->path);
    image->backing = qm__disk_new();
    image->backing->local = true;
    image->backing->path = g_steal_pointer(&path);
    image->backing->format = g_strdup(h->backing_format);
    return true;
}

static bool
inspect_image(const send_job *job, qm_disk *image, qm_qcow2_header *header,
              qm_luks_header *luks, GError **error)
{
    bool raw = strcmp(image->format, "raw") == 0;
    g_auto(send_file) file = {0};

    if (!raw && strcmp(image->format, "qcow2") != 0)
        return qm__refuse(error,
                          "%s has the format %s: convert it to raw or "
                          "qcow2",
                          image->path, image->format);
    /* Only QEMU can read the former; the latter has no header to check. */
    if (!image->local || (job->note->from != NULL && image->device && raw &&
                          image->luks_xml == NULL && image->size > 0))
        return true;
    if (!send_file_read(job, image->path, 0, QM_IMAGE_HEADER_SIZE, &file,
                        error))
        return false;
    image->size = file.size;
    image->allocated = file.allocated;
    qm__qcow2_parse(file.data, file.length, header);
    return check_header(image, header, error) &&
           (image->luks_xml == NULL ||
            read_luks(job, image, header->luks_offset, luks, error)) &&
           follow_header(job, image, header, error);
}

/* The passphrase itself is never read: the connection may be unencrypted. */
static bool
check_secret(const send_host *host, const char *encryption, GError **error)
{
    bool by_uuid;
    g_autofree char *name = qm__encryption_secret(encryption, &by_uuid);
    virSecretPtr secret =
        by_uuid ? virSecretLookupByUUIDString(host->conn, name)
                : virSecretLookupByUsage(host->conn,
                                         VIR_SECRET_USAGE_TYPE_VOLUME, name);

    if (secret != NULL)
        return virSecretFree(secret) == 0;
    if (virGetLastErrorCode() != VIR_ERR_NO_SECRET)
        return send_failed(host, "looking up a secret", error);
    return qm__refuse(error,
                      "%s does not have its LUKS secret %s: create it there "
                      "with virsh secret-define and secret-set-value",
                      host->name, name);
}

bool
send_inspect(const send_job *job, send_copy *disk, GError **error)
{
    unsigned depth = 0;

    for (qm_disk *image = disk->from; image != NULL; image = image->backing) {
        g_auto(qm_qcow2_header) lower_header = {0};
        qm_luks_header lower_luks = {0};
        qm_qcow2_header *header = depth == 0 ? &disk->header : &lower_header;
        qm_luks_header *luks = depth == 0 ? &disk->luks : &lower_luks;

        if (++depth > MAX_CHAIN)
            return qm__refuse(error,
                              "the backing chain of %s is a loop or has "
                              "more than %d images",
                              disk->from->path, MAX_CHAIN);
        if (!inspect_image(job, image, header, luks, error) ||
            (image->luks_xml != NULL &&
             !check_secret(job->there, image->luks_xml, error)))
            return false;
        image->key_slots = luks->keys;
    }
    return true;
}
