/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_AGAIN_H
#define QM_CLI_AGAIN_H

/*
 * A VM whose resource was deleted is protected again: libvirt does not know it
 * any more, but its vault has its XML, and the memory that the last stop saved.
 */
#include "check.h"
#include "ops/op.h"
#include "reach.h"

/* The XML of VM @name, out of the vault at @url.  Free with qm__secret_free().
 * @missing: what libvirt has said; the error where the vault is of no help. */
bool
cli_again_read(const qm_op_context *ctx, const qm_url *url, const char *name,
               const GError *missing, char **ret_xml, GError **error);

/* Does its saved memory still fit?  REFUSED where a disk may have been written
 * to since, unless --force.  @checks: of cli_check_disks(). */
bool cli_again_fits(const qm_record *record, const char *xml,
                    const GPtrArray *checks, bool force, GError **error);

#endif
