/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_DISKS_H
#define QM_OPS_DISKS_H

/*
 * Attaches, detaches and resizes disks of a VM that runs on this node or is
 * off.
 */
#include <quickmig/vault.h>
#include "op.h"

typedef struct {
    const char *vm;
    const char *disk;   /* attach: the LUN's URL; else its name, "vdb" */
    unsigned preflight; /* attach: qm_preflight_flag */
    bool force;         /* attach: even if hosts are registered at the LUN */
    uint64_t least;     /* resize: refuse a LUN with fewer bytes */
} qm_disk_request;

typedef struct {
    qm_vault_info info;
    bool off;       /* only the XML was changed */
    char *attached; /* attach: the new disk's name; the caller frees */
    uint64_t size;  /* resize: bytes that the guest sees */
} qm_disk_change;

bool qm__op_attach(const qm_op_context *ctx, const qm_disk_request *request,
                   qm_disk_change *ret, GError **error);
bool qm__op_detach(const qm_op_context *ctx, const qm_disk_request *request,
                   qm_disk_change *ret, GError **error);
bool qm__op_resize(const qm_op_context *ctx, const qm_disk_request *request,
                   qm_disk_change *ret, GError **error);

#endif
