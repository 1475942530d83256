/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_FENCING_FILE_H
#define QM_FENCING_FILE_H

/*
 * I/O errors of disks, and lost locks on a shared file system.
 */
#include "engine/engine.h"
#include "vault/source-note.h"

/* If the domain @xml has disks, frees *@changed and stores there a copy in
 * which their errors pause the guest.  For QEMU only, never for the vault. */
void qm__files_pause_on_error(qm_engine *e, const char *xml, char **changed);

/* Is QEMU known to have lost locks on its files? */
bool qm__files_lost_locks(qm_engine *e);

/* For a monitor that holds the VM's lock and finds the guest paused by an I/O
 * error.  True: it runs again, or waits for the next monitor. */
bool qm__engine_retry_io(qm_engine *e);

/* For a monitor of a running guest that errors may not pause: renews lost
 * locks. IO: it needs a restart instead. */
bool qm__files_watch(qm_engine *e, GError **error);

/* Adds to @now the disk settings that its QEMU, @live, lacks. */
void
qm__files_find_deferred(qm_engine *e, const char *live, qm_source_note *now);

/* lock-wait.c.  Before QEMU opens the disks: waits until no failed node has a
 * lock on those that are files.  BUSY: somebody still has. */
bool qm__engine_await_locks(qm_engine *e, bool boot, GError **error);

#endif
