/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_PROTECT_NEW_QEMU_H
#define QM_OPS_PROTECT_NEW_QEMU_H

/*
 * The last step of protect: a guest that was adopted in place gets the disk
 * settings that a running QEMU cannot take.
 */
#include "protect.h"

/* Completes @p->handover, or warns that only a reboot applies them. */
bool qm__protect_plan_new_qemu(qm_protect_result *p, GError **error);
/* For a wave whose resources run.  Sets the error of a VM that still lacks the
 * settings, or has not returned to its node. */
void qm__protect_new_qemus(const GPtrArray *wave);

#endif
