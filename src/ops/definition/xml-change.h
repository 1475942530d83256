/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_XML_CHANGE_H
#define QM_OPS_XML_CHANGE_H

/*
 * Changing the domain XML in a vault.
 */
#include "ops/lookup/vm-report.h"
#include "ops/op.h"

typedef enum {
    QM_XML_REPAIR = 1 << 0,       /* the stored XML may be damaged */
    QM_XML_FROM_RUNNING = 1 << 1, /* the new disks are the running VM's */
    QM_XML_CHECKED = 1 << 2,      /* by qm__definition_check() */
} qm_xml_flag;

/* As qm__xml_may_change(), but the VM may be SAVED. */
bool qm__xml_may_edit(const qm_record *record, void *self, GError **error);
/* @ret NULL without an error: both copies are damaged, and --xml puts one
 * back. */
bool qm__xml_read(unsigned flags, qm_vault *vault, char **ret, GError **error);
/* Validates and writes @xml, with a history entry.  CONFLICT: @old was changed
 * meanwhile. */
bool qm__xml_change(const qm_op_context *ctx, unsigned flags, qm_vault *vault,
                    const char *old, const char *xml, GError **error);

#endif
