/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_REPROTECT_H
#define QM_OPS_REPROTECT_H

/*
 * A VM whose resource was deleted is protected again: libvirt does not know it
 * any more, but its vault has its XML, and the memory that the last stop saved.
 */
#include "ops/check/preflight.h"
#include "ops/op.h"
#include "ops/lookup/vault-access.h"

/* Reads the XML of VM @name from the vault at @url.  Free it with
 * qm__secret_free().  @missing: libvirt's error, returned if the vault does not
 * have that VM. */
bool qm__reprotect_read_xml(const qm_op_context *ctx, const qm_url *url,
                            const char *name, const GError *missing,
                            char **ret_xml, GError **error);

/* Does its saved memory still fit?  REFUSED where a disk may have been written
 * to since, unless --force.  @checks: of qm__preflight_disks(). */
bool
qm__reprotect_check_disks(const qm_record *record, const char *xml,
                          const GPtrArray *checks, bool force, GError **error);

#endif
