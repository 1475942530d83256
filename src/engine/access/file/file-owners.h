/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_FILE_FILE_OWNERS_H
#define QM_FILE_FILE_OWNERS_H

/* Companions of qm__files_claim(). */
#include "engine/engine.h"

/* Will libvirt take a remote file away from QEMU when this domain ends?  Lists
 * them in the engine. */
bool qm__files_get_reset(qm_engine *e);
/* Is libvirt known to spare all of those after a migration of its own? */
bool qm__files_survive_migration(const qm_engine *e);
/* For a new definition with disks of the running domain: removes the labels
 * that a start adds anyway, which would pass for the administrator's. */
void qm__files_strip_labels(qm_engine *e, char **xml);

#endif
