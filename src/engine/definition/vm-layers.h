/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VM_LAYERS_H
#define QM_VM_LAYERS_H

/*
 * The storage that a VM uses now: its definition, corrected by the snapshots,
 * block copies and hot-plugged disks that its vault records.
 */
#include "domain/layers.h"
#include "vault/source-note.h"

/* Pure.  @note may be NULL.  @plugged: include disks attached with virsh, which
 * the guest has only until it is shut down. */
bool qm__vm_layers(const char *xml, const qm_source_note *note, bool plugged,
                   GPtrArray **ret_layers, GError **error);

#endif
