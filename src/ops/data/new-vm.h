/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A protected VM that is made from another one's definition and data.
 */
#ifndef QM_NEW_VM_H
#define QM_NEW_VM_H

#include "firmware-state.h"
#include "new-disk.h"

typedef struct {
    const char *name;
    const char *dir;          /* for its disks; see qm__new_disk_place() */
    const char *pool, *vault; /* as for protect */
    bool force;               /* ignore warnings, such as about @dir */
    GStrv disks; /* "vda=ADDRESS" of a LUN or device; may be NULL */
} qm_new_vm_request;

#define QM_FIELDS_NEW_VM(type)                                                 \
    QM_FIELD(TEXT, type, as.name), QM_FIELD(TEXT, type, as.dir),               \
        QM_FIELD(TEXT, type, as.pool), QM_FIELD(TEXT, type, as.vault),         \
        QM_FIELD(PLAIN, type, as.force), QM_FIELD(LIST, type, as.disks)

typedef struct {
    const qm_new_vm_request *request;
    const qm_config *config;  /* the original's parameters; may be NULL */
    const char *image_secret; /* in place of that of @config; may be NULL */
    bool keep_identity;
    GStrv places; /* "vda=PLACE", in place of the request's; may be NULL */
    bool dry_run;
    /* Set by qm__new_vm_plan(): */
    const qm_op_context *ctx; /* only once it may be written */
    char *xml;
    GPtrArray *disks; /* qm_new_disk */
    GStrv paths;      /* of each, for messages */
    bool other_dir;   /* a file is not beside its original */
} qm_new_vm;

/* Checks all that can be known before the data is copied. */
bool qm__new_vm_plan(qm_session *s, qm_new_vm *vm, const char *definition,
                     GPtrArray *disks, uint64_t bytes, GError **error);
bool qm__new_vm_create(qm_session *s, qm_new_vm *vm,
                       const qm_firmware_state *firmware,
                       qm_vault_info *ret_info, GError **error);
/* Its last part, for a domain that libvirt has already. */
bool qm__new_vm_protect(const qm_op_context *ctx, const qm_new_vm *vm,
                        const qm_firmware_state *firmware, GError **error);
/* Deletes the partial files. */
void qm__new_vm_clear(qm_new_vm *vm);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_new_vm, qm__new_vm_clear)

#endif
