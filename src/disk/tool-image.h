/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DISK_TOOL_IMAGE_H
#define QM_DISK_TOOL_IMAGE_H

/*
 * An image with its backing chain, as qemu-img and qemu-io open it.  Secrets
 * are passed in private files.
 */
#include <json-glib/json-glib.h>
#include "disk.h"

typedef struct qm_tool_image {
    const char *snapshot; /* of the storage, for the layers that follow */
    char *name;           /* the argument in place of a file name */
    GStrv options;        /* that it needs; may be NULL */
    GStrv secret_files;
    GSList *servers; /* qm_lun_server: of its layers on LUNs */
    JsonObject *top, *bottom;
} qm_tool_image;

/* Adds a layer below the others.  UNSUPPORTED. */
bool qm__tool_image_add(qm_tool_image *image, const qm_disk *layer,
                        const qm_disk_host *host, GError **error);
void qm__tool_image_add_file(qm_tool_image *image, const char *path,
                             const char *format);
void qm__tool_image_add_export(qm_tool_image *image, const char *socket,
                               const char *export);
/* Its last layer has no backing file, whatever its header says. */
void qm__tool_image_end_chain(qm_tool_image *image);
/* After a program has failed on it: adds the cause, which NBD cannot convey.
 * Returns false. */
bool qm__tool_image_failed(const qm_tool_image *image, GError **error);
void qm__tool_image_clear(qm_tool_image *image);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_tool_image, qm__tool_image_clear)

/* For disk types: options of the last layer's storage, as pairs of name and
 * value up to a NULL name.  A NULL value is left out. */
void qm__tool_image_set(qm_tool_image *image, ...) G_GNUC_NULL_TERMINATED;
/* Sets @option to libvirt's secret @name, which is then the last of its files.
 */
bool qm__tool_image_set_secret(qm_tool_image *image, const char *option,
                               const qm_disk_host *host, const char *name,
                               GError **error);

#endif
