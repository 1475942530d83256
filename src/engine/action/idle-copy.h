/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The working copy of a VM that is off.  The vault names the one node that may
 * have it, for one generation of the record.  A node that cannot confirm that
 * right removes its copy.  A saved VM has one only during a data job.
 */
#ifndef QM_IDLE_COPY_H
#define QM_IDLE_COPY_H

#include "engine/data/disk-state.h"

/* The note (base/runtime.h) with the copy's summary (virt/vm-copy.h) when it
 * last agreed with the vault. */
#define QM_NOTE_IDLE "idle"

/* A checkpoint without a bitmap, which the copy has if the VM is backed up with
 * virtnbdbackup alone.  That would overwrite its last increment while the
 * domain is off, but refuses a domain with a foreign checkpoint. */
#define QM_NO_INCREMENTS "vm-is-off-use-quickmig-backup"

/* The node that has the right; NULL: none. */
const char *
qm__idle_holder(const qm_record *record, const qm_source_note *note);

/* These need the VM's lock and its record. */

/* Gives this node the right, and compares vault, images and copy. */
bool qm__idle_claim(qm_engine *e, GError **error);
/* Stores the edits of this node's copy and updates it, or removes it. */
void qm__idle_sync(qm_engine *e);
/* Removes the copy, whatever the right. */
void qm__idle_withdraw(qm_engine *e);
/* Writes the engine's note, completes its journal, and makes a new copy. */
bool qm__idle_commit(qm_engine *e, GError **error);

/* Does this node have a working copy of a VM that it has not started? */
bool qm__idle_exists(const uint8_t *uuid);
/* Removes it without the vault, unless the VM's lock is taken. */
void qm__idle_discard(const uint8_t *uuid, const char *hypervisor);

#endif
