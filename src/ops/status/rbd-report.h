/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_RBD_REPORT_H
#define QM_OPS_RBD_REPORT_H

/*
 * Would a takeover blocklist the VM's RBD disks?
 */
#include "ops/op.h"
#include "vault/source-note.h"

typedef struct {
    char *disk;         /* "vda" */
    char *unfenced;     /* why not; NULL: it would */
    unsigned blocklist; /* long-lived entries in its Ceph cluster's blocklist */
} qm_rbd_report;

/* GPtrArray of qm_rbd_report, for a VM with this vault content. */
GPtrArray *qm__rbd_reports(const qm_op_context *ctx, const char *hypervisor,
                           const char *xml, const qm_source_note *sources,
                           const qm_record *record);
/* How many of them are fenced.  @reports may be NULL. */
unsigned qm__rbd_reports_fenced(const GPtrArray *reports);

#endif
