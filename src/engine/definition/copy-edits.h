/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DEFINITION_COPY_EDITS_H
#define QM_DEFINITION_COPY_EDITS_H

/*
 * Keeps a VM's working copy (working-copy.h) and its vault in step.  All of it
 * needs the VM's lock.  Failures are only reported: no action fails for them,
 * and the next look tries again.
 */
#include "engine/engine.h"
#include "vault/source-note.h"
#include "working-copy.h"

/* Stores an edit of the copy in the vault, or rejects it into @now.  @running:
 * the domain is active.  False: the edit is still waiting. */
bool qm__copy_commit(qm_engine *e, bool running, qm_source_note *now);
/* The same, if the guest has ended and the record does not say so yet. */
void qm__copy_commit_last(qm_engine *e);
/* Makes the copy what the next boot would use, with the disks of @now, and adds
 * the changes that wait for it to @now.  False: that has failed. */
bool qm__copy_refresh(qm_engine *e, const char *live, qm_source_note *now);
/* Only the first half of that, for the copy that @state describes. */
bool qm__copy_update(qm_engine *e, const qm_source_note *now,
                     qm_copy_state *state, GError **error);

/* The domain is gone.  An edit that is not in the vault is kept in a file. */
void qm__copy_remove(qm_engine *e, const uint8_t *uuid, int64_t deadline);

/* --- definition/allowed-edits.c ------------------------------------------- */

/* Makes the vault's XML from the edited copy @xml.  @before: the copy as it
 * was.  @live: NULL if the guest has ended.  @ret_xml NULL: only libvirt has
 * changed it.  The caller frees. */
bool qm__edit_translate(qm_engine *e, const char *before, const char *xml,
                        const char *live, char **ret_xml, GError **error);
/* May @xml replace the vault's?  REFUSED, INVALID: no. */
bool
qm__edit_check(qm_engine *e, const char *xml, const char *live, GError **error);

/* --- definition/resource-size.c ------------------------------------------- */

/* Adapts the resource's utilization and timeouts to the larger of the
 * definition and the running domain, and records both sizes in @now. */
void qm__size_look(qm_engine *e, const char *live, qm_source_note *now);
/* Call it before the XML @old of the acquired @vault is replaced by @new. */
bool qm__size_remember(qm_vault *vault, const char *old, const char *new,
                       GError **error);
/* qm__size_look() for a VM that does not run.  @vault is acquired. */
bool qm__size_follow_stopped(qm_vault *vault, const char *resource,
                             const char *xml, int64_t deadline, GError **error);

#endif
