/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PROTECT_CONVERT_H
#define QM_PROTECT_CONVERT_H

/*
 * What protect does only for a VM that has a VirtualDomain resource.
 */
#include "ops/remote/remote.h"
#include "protect.h"

/* The node that has to convert it; NULL: this one.  The caller frees. */
char *
qm__convert_node(const qm_op_context *ctx, const qm_cib *cib, const qm_vd *vd);
/* Replaces libvirt's @p->xml (may be NULL) with what VirtualDomain would boot.
 */
bool qm__convert_read_xml(qm_protect_result *p, GError **error);
/* Converts a copy of the CIB by the complete plan, and sets @p->changes. */
bool qm__convert_rehearse(qm_protect_result *p, GError **error);
/* After a failure: removes the new vault if VirtualDomain has the VM again. */
void qm__convert_withdraw(const qm_protect_result *p);

extern const qm_remote_op qm__remote_test_file;

/* Appends a line to a preview. */
void qm__step_add(GStrv *steps, const char *format, ...) G_GNUC_PRINTF(2, 3);

#endif
