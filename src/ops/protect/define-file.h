/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_DEFINE_FILE_H
#define QM_OPS_DEFINE_FILE_H

/*
 * The file that a resource's parameter "config" names, and its vault.
 */
#include "domain/edit/origin.h"
#include "domain/hardware.h"
#include "ops/op.h"
#include "pacemaker/model/cib-model.h"

/* Sets @o->uuid if the file has none: that of libvirt's domain of its name, or
 * else one that every node derives alike. */
void qm__origin_choose_uuid(const qm_op_context *ctx, const qm_cib *cib,
                            qm_origin *o);
/* The address of the vault that this VM has already; NULL: none.  Fails if a
 * pool that may hold it cannot be read. */
bool qm__origin_find_vault(const qm_op_context *ctx, const qm_cib *cib,
                           const char *resource, const qm_origin *o, char **ret,
                           GError **error);
/* REFUSED: a disk that the definition @stored (may be NULL) lacks is missing,
 * or may not be shared. */
bool qm__origin_check_disks(const qm_cib *cib, const char *xml,
                            const char *stored, GError **error);
/* Stores an edit of the file in the vault of a VM that is off. */
bool qm__origin_apply(const qm_op_context *ctx, const qm_cib *cib,
                      const qm_origin *o, const char *vault, const char *node,
                      bool *ret_changed, GError **error);

#endif
