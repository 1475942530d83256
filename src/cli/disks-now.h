/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_DISKS_NOW_H
#define QM_CLI_DISKS_NOW_H

/*
 * What the vault notes of disks that are not what its XML names.
 */
#include "reach.h"
#include "vault/source-note.h"
#include "options.h"
#include "output.h"

/* "disk vda is in FILE, on n1 only (a snapshot, since 12:03): the VM cannot
 * leave n1; …"; one line a disk.  The caller frees. */
char *cli_disks_now_text(const qm_source_note *note, const qm_source *source,
                         const char *vm);
/* The member "disks_now" of the object that is being built. */
void cli_disks_now_json(JsonBuilder *b, const qm_source_note *note);
/* REFUSED: the VM cannot leave the node that has its newest data. */
bool cli_disks_now_movable(const qm_source_note *note, const char *vm,
                           GError **error);

/* Is what it says of plugged devices of the VM as it runs? */
bool cli_devices_now(const qm_source_note *note, const qm_record *record);
/* "disk vdb (FILE) was attached past quickmig: …"; the caller frees. */
char *cli_disk_added_text(const qm_source_note *note, const qm_source *source);

/* vault edit --from-running, for the VM that the command names. */
bool cli_edit_from_running(const cli_options *o, qm_vault_info *ret_info,
                           bool *ret_changed, GError **error);

/* vault edit --old-disks, --noted-disks */
bool cli_vault_settle_disks(const cli_options *o, qm_vault *vault, GString *out,
                            GError **error);

#endif
