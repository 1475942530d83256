/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VAULT_VM_DISKS_H
#define QM_VAULT_VM_DISKS_H

/*
 * The storage that a VM uses now: its definition, corrected by the snapshots,
 * block copies and hot-plugged disks that its vault records.
 */
#include "domain/disks.h"
#include "source-note.h"

typedef enum {
    QM_DISKS_BOOT = 0, /* the writable hard disks that a cold boot opens */
    QM_DISKS_PLUGGED =
        1, /* and those that the guest has until it is shut down */
    QM_DISKS_READ_ONLY = 2, /* and the read-only ones that a start needs */
} qm_disk_scope;

/* Lists every layer (qm_disk) of the disks in @scope.  @xml is a definition
 * with its vault's @note, or a running domain's with NULL.  Pure.  CORRUPT. */
bool qm__vm_disks(const char *xml, const qm_source_note *note,
                  qm_disk_scope scope, GPtrArray **ret_layers, GError **error);

/* The image of disk @target at @depth in its backing chain; NULL: none. */
qm_disk *
qm__layer_at_depth(const GPtrArray *layers, const char *target, unsigned depth);
/* The same by its path. */
qm_disk *qm__layer_with_path(const GPtrArray *layers, const char *target,
                             const char *path);

/* The vault's XML with the disks that are in use.  @definable: except overlays
 * on a gate, which no definition may name.  The caller frees. */
bool qm__vault_current_xml(qm_vault *vault, bool definable, char **ret_xml,
                           GError **error);

#endif
