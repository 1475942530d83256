/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_DISKS_H
#define QM_OPS_DISKS_H

/*
 * Attaches, detaches and resizes disks of a VM that runs or is off.
 */
#include <quickmig/vault.h>
#include "domain/edit/disk-edit.h"
#include "domain/sources.h"
#include "ops/remote/local-vm.h"
#include "ops/remote/remote.h"

typedef struct {
    const char *vm;
    const char *disk;    /* its name, "vdb"; NULL for attach */
    const char *address; /* new storage: a LUN's URL or a path; or else */
    const char *element; /* a <disk> */
    const char *format;  /* at @address; NULL: by its name */
    unsigned preflight;  /* qm_preflight_flag */
    bool force;          /* the new storage may be in use, or not shared */
    uint64_t size;       /* attach: create the file; resize: at least this */
} qm_disk_request;

typedef struct {
    qm_vault_info info;
    bool off;       /* the VM */
    char *attached; /* attach: the new disk's name */
    char *from;     /* move-disk: the old storage */
    bool moving;    /* cancel: a disk was being moved */
    uint64_t size;  /* resize: bytes that the guest sees; 0: unknown */
} qm_disk_change;

#define QM_DISK_OP(op_name, function)                                          \
    {                                                                          \
        .name = op_name, .run = function,                                      \
        .request = QM_FIELDS(QM_FIELD(TEXT, qm_disk_request, vm),              \
                             QM_FIELD(TEXT, qm_disk_request, disk),            \
                             QM_FIELD(TEXT, qm_disk_request, address),         \
                             QM_FIELD(TEXT, qm_disk_request, element),         \
                             QM_FIELD(TEXT, qm_disk_request, format),          \
                             QM_FIELD(PLAIN, qm_disk_request, preflight),      \
                             QM_FIELD(PLAIN, qm_disk_request, force),          \
                             QM_FIELD(PLAIN, qm_disk_request, size)),          \
        .result = QM_FIELDS(QM_FIELDS_INFO(qm_disk_change),                    \
                            QM_FIELD(PLAIN, qm_disk_change, off),              \
                            QM_FIELD(TEXT, qm_disk_change, attached),          \
                            QM_FIELD(TEXT, qm_disk_change, from),              \
                            QM_FIELD(PLAIN, qm_disk_change, moving),           \
                            QM_FIELD(PLAIN, qm_disk_change, size)),            \
        .request_size = sizeof(qm_disk_request),                               \
        .result_size = sizeof(qm_disk_change),                                 \
    }

/* For qm__remote_run().  Clear the result even on failure. */
extern const qm_remote_op qm__remote_attach, qm__remote_detach,
    qm__remote_resize;
QM_DEFINE_RESULT_CLEANUP(qm_disk_change, qm__remote_attach)
/* A resize by the size instead of to it.  An older node would ignore a flag. */
extern const qm_remote_op qm__remote_grow;

/* The new storage that @request names. */
bool qm__disk_request_storage(const qm_disk_request *request, qm_disk **ret,
                              GError **error);
/* REFUSED: @storage, disk @target of the definition @xml, is unusable, in use
 * or not shared. */
bool
qm__disk_check_storage(const qm_disk_request *request, const qm_local_vm *j,
                       const qm_disk *storage, const char *xml,
                       const char *target, GError **error);

#endif
