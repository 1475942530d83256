/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_DEFINITION_CHECK_H
#define QM_OPS_DEFINITION_CHECK_H

/*
 * What every domain XML goes through before it is stored.
 */
#include "ops/op.h"

/*
 * Has libvirt validate *@xml, and replaces it if its machine type is an alias
 * or missing.  INVALID: libvirt rejects it.  If libvirt is not running,
 * that is only a warning.  @lenient: errors are warnings.
 */
bool qm__definition_check(const qm_op_context *ctx, bool lenient, char **xml,
                          GError **error);

#endif
