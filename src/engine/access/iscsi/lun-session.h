/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ISCSI_LUN_SESSION_H
#define QM_ISCSI_LUN_SESSION_H

/*
 * The engine's own sessions with the LUNs of gated disks.
 */
#include "engine/engine-private.h"
#include "storage/scsi/reservation.h"

/* @writer false: on a nexus that never registers. */
bool qm__disk_log_in(qm_engine *e, const qm_disk *disk, bool writer,
                     int64_t deadline, qm_lun **ret, GError **error);
/* qm_fencing_ops.rehearse of gates.  The disk notes have been read. */
bool qm__gates_rehearse(qm_engine *e, int64_t deadline, GError **error);

#endif
