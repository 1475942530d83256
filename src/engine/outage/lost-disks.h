/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OUTAGE_LOST_DISKS_H
#define QM_OUTAGE_LOST_DISKS_H

/*
 * Has a running guest lost a disk that it writes to?  Its vault does not count,
 * and neither does a doubt.
 */
#include "engine/local.h"

/* In ascending severity. */
typedef enum {
    QM_LOSS_NONE,
    QM_LOSS_FENCEABLE, /* a new owner makes the storage reject its writes */
    QM_LOSS_UNFENCED,  /* only fencing this node discards its queued writes */
} qm_loss;

/* What its gates know, or a check has recorded. */
qm_loss qm__known_loss(const qm_local *vm);
/* Of all disks; may take half a minute.  @ret_silent: neither a gate nor a
 * monitor would notice the loss of one of them.  @ret_server: the cause is a
 * file server that hangs. */
qm_loss qm__disks_loss(const qm_local *vm, const char *vault, bool *ret_silent,
                       bool *ret_server);

/* For a minute, the agent then need not wait for timeouts of its own. */
void qm__loss_record(const char *resource, bool lost);
bool qm__loss_is_recorded(const char *resource);

#endif
