/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_STATUS_FENCING_REPORT_H
#define QM_STATUS_FENCING_REPORT_H

/*
 * Would a takeover fence the disks that QEMU connects to itself?
 */
#include "ops/op.h"
#include "vault/source-note.h"

typedef struct {
    char *disk;         /* "vda" */
    char *kind;         /* see qm_disk */
    char *unfenced;     /* why not; NULL: it would */
    unsigned blocklist; /* clients that its storage keeps blocked */
} qm_fencing_report;

/* GPtrArray of qm_fencing_report, for a VM with this vault content. */
GPtrArray *qm__fencing_reports(const qm_op_context *ctx, const char *hypervisor,
                               const char *xml, const qm_source_note *sources,
                               const qm_record *record);
/* How many of them are fenced.  @reports may be NULL. */
unsigned qm__fencing_reports_fenced(const GPtrArray *reports);

#endif
