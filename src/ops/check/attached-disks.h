/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_ATTACHED_DISKS_H
#define QM_OPS_ATTACHED_DISKS_H

/*
 * Reservations for disks that the host has attached.
 */
#include "domain/domxml.h"
#include "base/url.h"
#include "domain/hardware.h"
#include "ops/op.h"
#include "pacemaker/edit/vm-config.h"
#include "pacemaker/model/cib-model.h"

/* A whole LUN is no obstacle: it is reserved for the node that runs the VM. */
void qm__attached_disks_accept(qm_hardware *hardware);
/* How many can. */
unsigned qm__attached_disks_count(const qm_domxml *dom);
/* At least one, and every node of the cluster knows that. */
bool qm__attached_disks_reservable(const qm_cib *cib, const qm_domxml *dom);
/* Why they are not, where @luns could be. */
char *qm__attached_disks_warning(unsigned luns);
/* Decides whether the new resource reserves them.  If the cluster has no
 * quickmigd yet, creates its clone and waits for the nodes' facts. */
bool qm__attached_disks_plan(const qm_op_context *ctx, const qm_domxml *dom,
                             bool dry_run, qm_vm_config *plan, GError **error);
/* INVALID: the vault would be stored on one of them. */
bool qm__attached_disks_check_vault(const qm_domxml *dom, const qm_url *vault,
                                    GError **error);

#endif
