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

/* A whole LUN is no obstacle: it is reserved for the node that runs the VM. */
void qm__attached_disks_accept(qm_hardware *hardware);
/* How many can. */
unsigned qm__attached_disks_count(const qm_domxml *dom);
/* INVALID: the vault would be stored on one of them. */
bool qm__attached_disks_check_vault(const qm_domxml *dom, const qm_url *vault,
                                    GError **error);

#endif
