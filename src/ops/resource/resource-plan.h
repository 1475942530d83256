/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_RESOURCE_PLAN_H
#define QM_OPS_RESOURCE_PLAN_H

/*
 * Plans a VM's cluster configuration (pacemaker/edit/vm-config.h) and its
 * timeouts.
 */
#include <stdint.h>
#include <quickmig/vault.h>
#include "config/params.h"
#include "pacemaker/edit/vm-config.h"
#include "ops/op.h"
#include "pacemaker/model/cib-model.h"

/*
 * Plans what to add to @cib.  REFUSED: the resource exists, or another one uses
 * this vault.
 */
bool
qm__vm_config_plan(const qm_cib *cib, const char *vm_name, const char *vault,
                   const char *hypervisor, unsigned vcpus, uint64_t memory,
                   bool stopped, qm_vm_config **ret, GError **error);
/* The same for resource @id, which is there already and will be changed. */
bool
qm__vm_config_plan_for(const qm_cib *cib, const char *id, const char *vault,
                       const char *hypervisor, unsigned vcpus, uint64_t memory,
                       bool stopped, qm_vm_config **ret, GError **error);
/* REFUSED: Pacemaker starts and stops nothing, because fencing is enabled and
 * there is no fence device. */
bool qm__require_managed(const qm_cib *cib, GError **error);
/* Timeouts for a storage that takes @rate bytes a second; 0: not known. */
void qm__vm_config_set_rate(qm_vm_config *p, uint64_t rate);
void qm__vm_config_free(qm_vm_config *p);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_vm_config, qm__vm_config_free)

/*
 * Ids of the constraints on resource @id: those created by protect and by
 * migrations (@ret_own), and all others (@ret_foreign).
 */
void qm__resource_constraints(const qm_cib *cib, const char *id, GStrv *ret_own,
                              GStrv *ret_foreign);

/* Adds the clone of quickmigd, as the first protect would. */
bool
qm__need_daemons(const qm_op_context *ctx, const qm_cib *cib, GError **error);

/* Has protect or a move made it for resource @id, rather than a choice of the
 * administrator? */
bool qm__constraint_is_generated(const char *constraint, const char *id);

#endif
