/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_TARGET_ROLE_H
#define QM_OPS_TARGET_ROLE_H

/*
 * Asking Pacemaker to start or stop a VM's resource.
 */
#include "ops/op.h"

bool
qm__role_start(const qm_op_context *ctx, const char *resource, GError **error);
/* One CIB update sets the role and @request (engine/state/stop-request.h;
 * NULL: none), and ends all temporary settings (pacemaker/edit/temporary.h).
 * The stop still gets those: Pacemaker passes it the parameters of the last
 * start or reload. */
bool qm__role_stop(const qm_op_context *ctx, const char *resource,
                   const char *request, GError **error);
/* A temporary stop that keeps the VM on @node.  Its request to shut down counts
 * only for the boot with this @generation, also if the command dies. */
bool qm__role_shut_down_for_now(const qm_op_context *ctx, const char *resource,
                                const char *node, uint64_t generation,
                                GError **error);
/* Removes the request and temporary settings of an earlier command, and waits
 * until the resource has its configured parameters again.  The request of
 * quickmig stop stays as long as its role. */
bool qm__role_withdraw(const qm_op_context *ctx, const char *resource,
                       int64_t deadline, GError **error);
/* Removes the request of quickmig stop, but no other one. */
void qm__role_forget_keep(const qm_op_context *ctx, const char *resource);

#endif
