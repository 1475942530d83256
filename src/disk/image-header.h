/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DISK_IMAGE_HEADER_H
#define QM_DISK_IMAGE_HEADER_H

/*
 * The headers of qcow2 and LUKS images.  Pure: the bytes may come from a local
 * file or from another host's libvirt, where qemu-img cannot be run.
 */
#include <stdint.h>
#include <glib.h>

#define QM_IMAGE_HEADER_SIZE ((size_t) 64 * 1024) /* bytes that are enough */

typedef struct {
    bool qcow2;              /* false: all other fields are zero */
    const char *unsupported; /* "has an external data file"; NULL: nothing */
    char *backing;           /* as spelled in the image; NULL: none */
    char *backing_format;    /* NULL: not recorded */
    char *data_file;         /* NULL: none */
    uint32_t cluster_size;   /* bytes */
    uint64_t capacity;       /* bytes that a guest sees */
    uint64_t l1_offset;      /* of its top-level table, */
    uint32_t l1_size;        /* which has so many entries */
    uint32_t snapshots;      /* internal ones */
    uint64_t luks_offset;    /* of the embedded LUKS header, if encrypted */
    bool encrypted, bitmaps, lazy_refcounts, extended_l2;
    /* Does it refer to such a file?  Known even if the rest is damaged. */
    bool has_backing, has_data_file;
} qm_qcow2_header;

typedef struct {
    uint64_t payload; /* bytes before the encrypted data */
    unsigned keys;    /* key slots in use */
} qm_luks_header;

/* @data: the start of an image.  @ret needs qm__qcow2_clear(). */
void qm__qcow2_parse(const uint8_t *data, size_t length, qm_qcow2_header *ret);
void qm__qcow2_clear(qm_qcow2_header *header);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_qcow2_header, qm__qcow2_clear)

/* Clears the dirty bit in the first sector of a qcow2 image. */
void qm__qcow2_mark_clean(uint8_t *data);
/* Replaces the name of the backing file.  false: the image has none, or the
 * new name does not fit. */
bool qm__qcow2_set_backing(uint8_t *data, size_t length, const char *name);

/* The path that QEMU opens for @name in the header of @image.  NULL: @name is
 * a URL or a JSON description.  The caller frees. */
char *qm__qcow2_path(const char *image, const char *name);

/* false: not LUKS version 1, the only one that QEMU decrypts. */
bool qm__luks_parse(const uint8_t *data, size_t length, qm_luks_header *ret);

#endif
