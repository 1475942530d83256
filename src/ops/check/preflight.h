/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_PREFLIGHT_H
#define QM_OPS_PREFLIGHT_H

/*
 * Checks made before a vault is formatted or its XML replaced.
 */
#include "config/params.h"
#include "domain/domxml.h"
#include "ops/op.h"

typedef enum {
    QM_DISK_CHECKED,     /* reachable, sane, can be reserved */
    QM_DISK_UNREACHABLE, /* from here; may be reachable from the nodes */
    QM_DISK_SKIPPED      /* read-only, or --no-check */
} qm_disk_result;

typedef struct {
    const qm_disk *disk;
    qm_disk_result result;
    uint64_t size; /* bytes; CHECKED only */
    uint32_t keys; /* registered keys; CHECKED only */
    bool held;     /* CHECKED, and reserved by quickmig */
    bool unfenced; /* CHECKED, cannot be reserved, and was allowed */
    char *why;     /* UNREACHABLE only */
} qm_disk_check;

const char *qm__disk_result_name(qm_disk_result result);

#define QM_XML_FILE_MAX (4 * 512 * 1024) /* bytes, in the widest encoding */

/* Reads a domain XML file and parses it.  With a @ctx, "-" is the caller's
 * input (qm_op_callbacks). */
bool qm__op_load_xml(const qm_op_context *ctx, const char *file, char **ret_xml,
                     qm_domxml **ret_dom, GError **error);

typedef enum {
    QM_PREFLIGHT_SKIP = 1 << 0,     /* do not access the storage */
    QM_PREFLIGHT_UNFENCED = 1 << 1, /* accept disks without reservations */
    QM_PREFLIGHT_DIRECT = 1 << 2,   /* migrations need no room in the vault */
    QM_PREFLIGHT_NO_IMAGE = 1 << 3, /* nothing does */
} qm_preflight_flag;

/* The flags for a VM with these parameters.  @saved: its vault must hold its
 * memory now, whatever they say. */
unsigned qm__preflight_flags(const qm_params *params, bool saved);

/*
 * Checks every disk's LUN without registering.  It is an error if a LUN is
 * missing, refuses the login, is the vault itself, is reserved by something
 * else, or cannot be reserved (unless @flags allow that).  An unreachable LUN
 * is not.  @ret_checks: GPtrArray of qm_disk_check, pointing into @dom.
 */
bool qm__preflight_disks(const qm_op_context *ctx, unsigned flags,
                         const qm_domxml *dom, const qm_url *vault,
                         GPtrArray **ret_checks, GError **error);

/* Is the vault large enough for the VM's memory?  A directory's free space
 * is only warned about, and so is what is too little for live moves:
 * *@ret_warning (caller frees; NULL: fine). */
bool qm__preflight_size(const qm_op_context *ctx, unsigned flags,
                        const qm_domxml *dom, const qm_url *vault,
                        char **ret_warning, GError **error);

#endif
