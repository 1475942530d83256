/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_TRANSFER_RATE_H
#define QM_OPS_TRANSFER_RATE_H

/*
 * Migration rates, and the timeouts that follow from them.
 */
#include <quickmig/vault.h>
#include "config/params.h"
#include "ops/op.h"
#include "pacemaker/model/cib-model.h"

/* The lowest rate that a node has published for its last migration, bytes a
 * second; 0: unknown. */
uint64_t qm__slowest_rate(const qm_cib *cib);

/* What the last save into this vault made, likewise. */
uint64_t qm__vault_rate(qm_vault *vault);
/* A VM's memory by its resource's utilization, bytes; 0: unknown. */
uint64_t qm__cib_vm_memory(const qm_cib *cib, const char *id);
/* The same from the current CIB, for a VM whose vault cannot be read here. */
uint64_t qm__configured_memory(const qm_op_context *ctx, const char *resource);
/* The bandwidth limit of a migration from a busy node, bytes/s; 0: none. */
uint64_t qm__lowest_speed(const qm_params *params);
/* The timeout that a migration needs to keep to that @speed, seconds. */
unsigned qm__limited_time(uint64_t memory, uint64_t speed);
/* How long to wait for its VM to be moved, seconds. */
int qm__vault_move_time(const qm_op_context *ctx, qm_vault *vault);

#endif
