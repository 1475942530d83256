/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_OTHER_GUESTS_H
#define QM_OPS_OTHER_GUESTS_H

/*
 * The domains that run in a node's libvirt and are not quickmig's.
 */
#include "remote.h"

/* @vms: qm_vm_report of all resources.  @ret: their names, with commas; NULL:
 * there are none.  Another node needs a quickmigd, which standby stops. */
bool qm__other_guests(const qm_op_context *ctx, const char *node,
                      const GPtrArray *vms, char **ret, GError **error);

extern const qm_remote_op qm__remote_guests;

#endif
