/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_HOTPLUG_ATTACH_H
#define QM_HOTPLUG_ATTACH_H

/*
 * Disks that come, grow and go while the VM runs on this node.
 */
#include "domain/edit/disk-edit.h"
#include "engine/engine.h"

/* Another disk, on @storage: behind a gate if it is a LUN, in the vault's XML,
 * and in the guest.  One that was attached by a call that was cut off is
 * completed.
 * @ret_target: its name.  REFUSED: the VM does not run here. */
bool qm__engine_attach(qm_engine *e, const qm_disk *storage, char **ret_target,
                       GError **error);
/* Grows an image to @least bytes, or follows a LUN or device that has grown to
 * at least that.  The guest sees @ret_size from now on.  REFUSED: it is
 * smaller. */
bool qm__engine_resize(qm_engine *e, const char *target, uint64_t least,
                       uint64_t *ret_size, GError **error);
/* The reverse; its LUN is free afterwards.  TIMEOUT: the guest does not let go
 * of it, and nothing has changed. */
bool qm__engine_detach(qm_engine *e, const char *target, GError **error);

/* --- their steps, which disk-move.c shares --- */

/* Takes the VM's lock and its vault.  REFUSED: it does not run here, or one of
 * its disks is being moved. */
bool qm__disk_change_begin(qm_engine *e, GError **error);
/* The engine works with @xml from now on; store() writes it to the vault. */
bool qm__disk_change_use(qm_engine *e, const char *xml, GError **error);
bool qm__disk_change_store(qm_engine *e, const char *what, const char *target,
                           GError **error);
/* Afterwards every LUN of that XML has an open gate. */
bool qm__disk_change_open(qm_engine *e, GError **error);

#endif
