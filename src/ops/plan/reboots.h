/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_REBOOTS_H
#define QM_OPS_REBOOTS_H

/*
 * Which of Pacemaker's actions cost a guest its memory.
 */
#include "ops/op.h"

/* Sets the member "reboot" of @effects (qm_effect; may be NULL).  @query_qemu:
 * also asks the VMs' nodes; no qm_peer may be open then. */
void qm__effects_find_reboots(const qm_op_context *ctx,
                              const GPtrArray *effects, bool query_qemu);

#endif
