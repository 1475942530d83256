/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_POOL_H
#define QM_OPS_POOL_H

/*
 * Vault pools: what they contain, and whether they have enough space.
 */
#include "domain/hardware.h"
#include "pacemaker/pool-config.h"
#include "ops/lookup/vm-report.h"
#include "pacemaker/model/cib-model.h"

#define QM_POOL_DRAIN_AT_ONCE 4 /* migrations, as a drain makes by default */

typedef struct {
    char *name, *address;
    GError *error;      /* it cannot be read; the rest is empty */
    uint64_t free;      /* bytes; UINT64_MAX: unknown */
    unsigned used;      /* vaults that have a resource */
    GPtrArray *orphans; /* qm_vm_report: those that have none */
    uint64_t drain;     /* bytes that draining one node can need */
    char *drain_node;   /* the node that needs most; NULL: no VM runs */
    uint64_t shutdown;  /* bytes to save all VMs that a stop saves */
} qm_pool_report;

/* The pools in the CIB, as GPtrArray of qm_pool. */
bool qm__pools_load(const qm_op_context *ctx, GPtrArray **ret, GError **error);
/* NOT_FOUND, with the names that exist. */
const qm_pool *
qm__pool_require(const GPtrArray *pools, const char *name, GError **error);
/* The pool for a new vault: the one called @name, or else the only one, or else
 * the only one on the storage of the disks in @xml.  Both may be NULL. */
const qm_pool *qm__pool_choose(const GPtrArray *pools, const char *name,
                               const char *xml, GError **error);
/* The address that a VM's vault gets in @pool.  The caller frees. */
char *
qm__pool_new_address(const qm_pool *pool, const char *vm, const uint8_t *uuid);

/* The addresses of its vaults.  @uuid: only those that were named for this VM;
 * NULL: all. */
bool qm__pool_vaults(const qm_op_context *ctx, const qm_pool *pool,
                     const uint8_t *uuid, GStrv *ret, GError **error);
/* GPtrArray of qm_pool_report.  @vms: a qm_vm_report, already read, for every
 * resource. */
GPtrArray *qm__pool_reports(const qm_op_context *ctx, const qm_cib *cib,
                            const GPtrArray *vms);
/* Pure: sets @report's used, drain and shutdown. */
void qm__pool_demand(qm_pool_report *report, const GPtrArray *vms);
/* What does not fit into it, as a sentence; NULL: all does. */
char *qm__pool_shortage(const qm_pool_report *report);

/* Was its VM returned to libvirt? */
bool qm__is_unprotected(const qm_record *record);
/* Pure: was @a written after @b?  Both are of the same VM. */
bool qm__record_is_later(const qm_record *a, const qm_record *b);
/* Files on the mount of a pool are shared: adding the pool proved that. */
bool qm__pools_share(const GPtrArray *pools, const char *path);
void qm__pools_accept(qm_hardware *hardware, const GPtrArray *pools);

/* @ret: GPtrArray of qm_pool_report. */
bool
qm__op_pool_list(const qm_op_context *ctx, GPtrArray **ret, GError **error);
/* Leaves the storage as it is.  REFUSED: a resource has its vault there. */
bool
qm__op_pool_remove(const qm_op_context *ctx, const char *name, GError **error);

#endif
