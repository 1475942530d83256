/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ENGINE_DISK_LEFTOVERS_H
#define QM_ENGINE_DISK_LEFTOVERS_H

/*
 * Removes what the move of a disk leaves behind: gates, their links, and
 * copies.
 */
#include "engine/state/disk-journal.h"
#include "engine/engine.h"

bool qm__gate_is_link(const uint8_t *uuid, const char *alias);
/* @remove: them too. */
bool qm__disk_move_find_links(qm_engine *e, bool remove);
/* Does nothing if disk @target of @xml is no LUN. */
void qm__disk_move_release(qm_engine *e, const char *xml, const char *target);
void qm__disk_move_discard(qm_engine *e, const qm_disk_journal *j);
/* All of it, after QEMU has ended. */
void qm__disk_move_forget(qm_engine *e);

#endif
