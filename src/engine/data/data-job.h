/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A snapshot, backup, restore or clone in progress.  It may take hours, so it
 * holds a lock of its own instead of the VM's.  The vault names it; once its
 * lock is free, whoever looks at the VM next cleans up after it.
 */
#ifndef QM_DATA_JOB_H
#define QM_DATA_JOB_H

#include "disk-state.h"

/* BUSY: the VM has another one.  @yields: it gives way to a migration. */
bool qm__data_job_lock(const uint8_t *uuid, bool yields, qm_lock **ret,
                       GError **error);
/* Does any process on this node hold that lock? */
bool qm__data_job_is_locked(const uint8_t *uuid);
/* For quickmigd: has one died on this node? */
bool qm__data_job_is_orphaned(const uint8_t *uuid);

/* For a migration that holds the VM's lock: ends the one that yields, if any.
 * False: one is left. */
bool qm__data_job_displace(qm_engine *e);

/* These need the VM's lock.  The first two leave writing the note to the
 * caller. */
void qm__data_job_begin(qm_engine *e, const char *name);
void qm__data_job_end(qm_engine *e);
bool qm__data_job_is_alive(const qm_engine *e);
/* A guest that is paused already stays so. */
bool qm__data_job_pause(qm_engine *e, GError **error);
bool qm__data_job_resume(qm_engine *e, GError **error);

/* Cancels the libvirt jobs of one that has died, and thaws the guest.  Call it
 * before the running domain's disks are recorded, and the next one afterwards.
 */
void qm__data_job_cancel(qm_engine *e);
bool qm__data_job_recover(qm_engine *e, GError **error);

#endif
