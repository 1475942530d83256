/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_RESOURCE_PLAN_H
#define QM_OPS_RESOURCE_PLAN_H

/*
 * The cluster's configuration for one VM: resource, constraints, the node
 * daemon; as XML for the CIB, and as commands for crm and pcs that come to the
 * same.
 */
#include <stdbool.h>
#include <stdint.h>
#include <quickmig/vault.h>
#include "base/xml-walk.h"
#include "pacemaker/vm-config.h"
#include "op.h"

/*
 * What is to be made on top of @cib.  REFUSED: the resource is there already,
 * or another one has this vault.
 */
bool qm__vm_config_plan(xmlNode *cib, const char *vm_name, const char *vault,
                        const char *hypervisor, unsigned vcpus, uint64_t memory,
                        bool stopped, qm_vm_config **ret, GError **error);
/* The same for resource @id, which is there already and will be changed. */
bool
qm__vm_config_plan_for(xmlNode *cib, const char *id, const char *vault,
                       const char *hypervisor, unsigned vcpus, uint64_t memory,
                       bool stopped, qm_vm_config **ret, GError **error);
/* REFUSED: Pacemaker starts and stops nothing, because it has no fence devices
 * and was not told to do without. */
bool qm__require_managed(xmlNode *cib, GError **error);
/* Timeouts for a storage that takes @rate bytes a second; 0: not known. */
void qm__vm_config_set_rate(qm_vm_config *p, uint64_t rate);
void qm__vm_config_free(qm_vm_config *p);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_vm_config, qm__vm_config_free)

/* What the slowest node made of its last move, bytes a second, as far as nodes
 * have told; 0: not known. */
uint64_t qm__slowest_rate(xmlNode *cib);

/* What the last save into this vault made, likewise. */
uint64_t qm__vault_rate(qm_vault *vault);
/* A VM's memory by its resource's utilization, bytes; 0: unknown. */
uint64_t qm__cib_vm_memory(xmlNode *cib, const char *id);
/* The same from the current CIB, for a VM whose vault cannot be read here. */
uint64_t qm__configured_memory(const qm_op_context *ctx, const char *resource);
/* How long to wait for its VM to be moved, seconds. */
int qm__vault_move_time(const qm_op_context *ctx, qm_vault *vault);

/*
 * What belongs to resource @id besides itself: ids of constraints, those that
 * protect and the tools for moves make (@ret_own), and those that somebody
 * else has written (@ret_foreign).
 */
void qm__resource_constraints(xmlNode *cib, const char *id, GStrv *ret_own,
                              GStrv *ret_foreign);

#endif
