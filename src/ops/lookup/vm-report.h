/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_VM_REPORT_H
#define QM_OPS_VM_REPORT_H

/*
 * A VM's state according to its vault and its gates on this node.
 */
#include "ops/lookup/remote-vault.h"
#include "domain/domxml.h"
#include "engine/access/iscsi/gate-client.h"
#include "ops/op.h"
#include "fencing-report.h"
#include "ops/lookup/vault-access.h"
#include "vault/source-note.h"

typedef struct {
    char *disk;
    bool runs; /* a gate for it runs on this node */
    qm_gate_status status;
} qm_gate_report;

typedef struct {
    qm_vm_ref *target;
    qm_vault_info info;
    qm_record record;
    char *cause;            /* the whole of the record's */
    GPtrArray *gates;       /* qm_gate_report, one for each disk that has one */
    unsigned ungated_disks; /* protected by fencing only */
    GPtrArray *reserved;    /* char *: disks that the host has attached, and its
                               owner has reserved, as far as is seen here */
    GPtrArray *volumes;     /* char *: disks that are logical volumes here */
    GPtrArray *fencing;     /* qm_fencing_report; NULL: not read */
    qm_domxml *dom;         /* the vault's domain XML */
    GStrv files;            /* disks that are files or devices; NULL */
    GPtrArray *failures;    /* qm_node_failure, from its history; NULL: none */
    qm_source_note *sources; /* disks that differ from it */
    GError *error;           /* the vault cannot be read; the rest is empty */
    qm_remote_vault *away;   /* it is another node's now: that is why; NULL */
} qm_vm_report;

/* Takes @target. */
qm_vm_report *qm__vm_report_new(qm_vm_ref *target);
void qm__vm_report_free(qm_vm_report *look);
/* Queries this node's gates again, but no vault.  Are they unchanged? */
bool qm__vm_report_poll_gates(qm_vm_report *look);
/* A report, not yet read, for every resource of the cluster. */
bool
qm__vm_reports_all(const qm_op_context *ctx, GPtrArray **ret, GError **error);
/* Calls @read_one(item, ctx) for each item, so that their timeouts overlap. */
void qm__read_in_parallel(const qm_op_context *ctx, GFunc read_one,
                          GPtrArray *items);
/* Reads several vaults, some at a time, so that dead ones cost little. */
void qm__vm_reports_read(const qm_op_context *ctx, GPtrArray *looks);

/* Why its last backup has failed; NULL: it has not.  Its vault was read. */
const char *qm__vm_backup_error(const qm_vm_report *look);

/* A domain XML's disks that are files or devices of this host; NULL. */
GStrv qm__list_disk_files(const char *xml);

/* The one that @what names: address, resource id or VM name.  NOT_FOUND. */
bool qm__vm_ref_find(const qm_op_context *ctx, const char *what,
                     qm_vm_ref **ret, GError **error);
/* The same.  REFUSED: it is an address, and so has no resource. */
bool qm__vm_ref_find_resource(const qm_op_context *ctx, const char *what,
                              qm_vm_ref **ret, GError **error);

/* Warns, with the reason, if the VM was booted instead of resumed since its
 * record had this @sequence. */
void qm__warn_cold_boot(const qm_op_context *ctx, const qm_vm_ref *target,
                        uint64_t sequence);

/* About when its vault was made, in µs since 1970: image IDs start there. */
static inline int64_t
qm__created_us(const qm_record *record)
{
    return (int64_t) record->image_id;
}

#endif
