/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PROTECT_PROTECT_RUNNING_H
#define QM_PROTECT_PROTECT_RUNNING_H

/*
 * Protects a running guest.  Its resource is created or changed once the guest
 * is quickmig's.  Repeating the command finishes an interrupted run.
 */
#include "ops/handover/handover.h"
#include "pacemaker/placement.h"
#include "protect.h"
#include "virt/vm-define.h"

/* As qm__placement_look(), once no monitor of resource @id is pending. */
bool qm__placement_after_monitor(const qm_op_context *ctx, const char *id,
                                 qm_placement *ret, GError **error);
/* Is VirtualDomain's VM here, or nowhere?  REFUSED: it is elsewhere, or
 * something is done to it. */
bool qm__protect_check_vd(const qm_op_context *ctx, const qm_vd *before,
                          const char *node, GError **error);
/* Was a protect interrupted here?  @record: last owned by this node. */
bool qm__protect_was_interrupted(const qm_record *record, const uint8_t *uuid);

/* Requires a prepared vault.  It converts a VirtualDomain resource, but creates
 * no new one.  An error names the guest's state. */
bool qm__protect_guest(qm_protect_result *p, GError **error);
/* Where Pacemaker has to find it; NULL: nowhere. */
const char *qm__protect_place(const qm_protect_result *p);
/* Creating its resource has failed with @why, which it takes: returns the VM to
 * libvirt.  True: only the reply was lost. */
bool qm__protect_roll_back(qm_protect_result *p, GError *why, GError **error);

/* Removes libvirt's definition, if any, but keeps the file that @before (may be
 * NULL) starts the VM from. */
bool qm__protect_undefine(const qm_op_context *ctx, qm_vm *vm,
                          const qm_vd *before, GError **error);

/* Adds to @error how to finish with the still unmanaged resource.  Returns
 * false. */
bool qm__protect_fail_unmanaged(const char *id, GError **error);
/* Finishes a protect that was interrupted after its resource was created.
 * @ret_id NULL: there was none. */
bool qm__protect_finish(const qm_op_context *ctx, const char *vault,
                        char **ret_id, GError **error);

#endif
