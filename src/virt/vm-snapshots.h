/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VM_SNAPSHOTS_H
#define QM_VM_SNAPSHOTS_H

/*
 * libvirt's snapshot metadata, which ends with the domain like its checkpoints,
 * and what QEMU has found in the images.
 */
#include "vm.h"
#include "domain/snapshots.h"

/* All snapshots as one text for the vault; NULL: there are none. */
bool qm__vm_snapshots(qm_vm *vm, int64_t deadline, char **ret_packed,
                      GError **error);
char *qm__snapshots_pack(const GPtrArray *snapshots);
/* Their XML, parents first; never NULL.  @packed may be NULL. */
GStrv qm__snapshots_unpack(const char *packed);
/* Defines one of those again, unless libvirt has one of that name. */
bool qm__vm_know_snapshot(qm_vm *vm, const char *snapshot, int64_t deadline,
                          GError **error);
/* Removes the metadata of all of them, and nothing from the disks. */
bool qm__vm_forget_snapshots(qm_vm *vm, int64_t deadline, GError **error);

typedef struct {
    char *node, *name; /* QEMU's block node, and the bitmap */
} qm_bitmap;

/* Names and bitmaps belong to the arrays. */
typedef struct {
    GPtrArray *snapshots; /* char *: internal ones, of any disk */
    GPtrArray *bitmaps;   /* qm_bitmap: usable ones, of any disk */
    GPtrArray *broken;    /* qm_bitmap: left in use by a QEMU that died */
} qm_images;

bool qm__vm_images(qm_vm *vm, int64_t deadline, qm_images *ret, GError **error);
void qm__images_clear(qm_images *images);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_images, qm__images_clear)
bool qm__vm_remove_bitmap(qm_vm *vm, const qm_bitmap *bitmap, int64_t deadline,
                          GError **error);

/* What qemu-img finds in one image file, which may be in use. */
typedef struct {
    GStrv snapshots, snapshot_ids, bitmaps;
} qm_image_facts;

bool qm__image_inspect(const char *path, const char *format, int64_t deadline,
                       qm_image_facts *ret, GError **error);
void qm__image_facts_clear(qm_image_facts *facts);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_image_facts, qm__image_facts_clear)

#endif
