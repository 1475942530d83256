/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_INTEGRITY_WATERMARK_H
#define QM_INTEGRITY_WATERMARK_H

/*
 * Detects a vault that was restored from a backup or reverted to a snapshot.
 * The nodes remember the newest record that they have written: the watermark.
 * A record below it was rolled back.  A missing or lower watermark proves
 * nothing and blocks nothing.
 */
#include "engine/engine.h"

/* After a start or stop by the VM's owner.  A failure is only logged. */
void qm__watermark_raise(qm_engine *e);
/* At a probe: publishes what this node remembers from before it joined. */
void qm__watermark_publish(qm_engine *e);
/* At a start, with the vault acquired.  If it was rolled back, its saved state
 * becomes a failed restore and its counters continue above the watermark.
 * REFUSED: it names other disks than the VM last wrote to. */
bool qm__watermark_check(qm_engine *e, GError **error);

#endif
