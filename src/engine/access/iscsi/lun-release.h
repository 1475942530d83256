/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ISCSI_LUN_RELEASE_H
#define QM_ISCSI_LUN_RELEASE_H

/*
 * LUNs that a VM no longer uses.
 */
#include "engine/engine-private.h"

/* Ends the reservation of a LUN that has no gate any more. */
bool qm__disk_release(qm_engine *e, const qm_disk *disk, GError **error);
/* Ends the gate of a disk that the VM no longer uses, and
 * releases its LUN.  A failure is only logged. */
void qm__disk_retire(qm_engine *e, const qm_disk *disk);

#endif
