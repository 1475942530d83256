/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_MOVE_DISK_H
#define QM_OPS_MOVE_DISK_H

/*
 * Moves a disk of a running VM to other storage, and keeps the old one.
 */
#include "ops/vm/disks.h"

/* Both take a qm_disk_request. */
extern const qm_remote_op qm__remote_move_disk, qm__remote_cancel_disk_move;

#endif
