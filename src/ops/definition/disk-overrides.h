/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_DISK_OVERRIDES_H
#define QM_OPS_DISK_OVERRIDES_H

/*
 * The vault's record of disks that differ from the domain XML, after a
 * snapshot, block copy or hot-plug.
 */
#include "ops/op.h"
#include "ops/lookup/vault-access.h"
#include "vault/source-note.h"

/* "disk vda is in FILE, on n1 only (a snapshot, since 12:03): the VM cannot
 * leave n1; …"; one line a disk.  The caller frees. */
char *qm__disk_override_text(const qm_source_note *note, const qm_disk *source,
                             const char *vm);
/* REFUSED: the VM cannot leave the node that has its newest data. */
bool qm__disk_overrides_movable(const qm_source_note *note, const char *vm,
                                GError **error);

/* Do its hot-plugged devices belong to the VM's current run? */
bool
qm__devices_are_current(const qm_source_note *note, const qm_record *record);
/* "disk vdb (FILE) was attached past quickmig: …"; the caller frees. */
char *qm__disk_added_text(const qm_source_note *note, const qm_disk *source);

/* vault edit --from-running, for the VM that the command names. */
bool qm__edit_from_running(const qm_op_context *ctx, const char *vm,
                           qm_vault_info *ret_info, bool *ret_changed,
                           GError **error);

/* Chooses the disks for the next start.  @old: those of the domain XML; else
 * the recorded ones.  @ret_changed false: none were recorded. */
bool qm__disk_overrides_resolve(const qm_op_context *ctx, qm_vault *vault,
                                bool old, bool *ret_changed, GError **error);

#endif
