/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_FILE_FILE_OWNERS_H
#define QM_FILE_FILE_OWNERS_H

/*
 * Who owns the files of a VM's disks.
 */
#include "engine/engine.h"

/* Will libvirt take a remote file away from QEMU when this domain ends?  Lists
 * them in the engine. */
bool qm__files_get_reset(qm_engine *e);
/* Is libvirt known to spare all of those after a migration of its own? */
bool qm__files_survive_migration(const qm_engine *e);
/* For a new definition with disks of the running domain: removes the labels
 * that a start adds anyway, which would pass for the administrator's. */
void qm__files_strip_labels(qm_engine *e, char **xml);

/* Does libvirt give a domain's files to QEMU's user? */
bool qm__libvirt_changes_owners(const qm_engine *e);
/* Gives the files of @xml's disks to QEMU's user.  Returns @xml with labels
 * that keep libvirt from taking them back; NULL: unchanged.  The caller frees.
 */
char *qm__files_claim(qm_engine *e, const char *xml);
/* Before a domain ends without libvirt, which cleans it up when it returns:
 * another node may be using its files by then.  False: they are not safe. */
bool qm__files_shield_from_cleanup(const qm_engine *e, const uint8_t *uuid);
/* Ends that for the domains that libvirt has cleaned up. */
void qm__files_end_shields(void);
/* Before a domain ends whose VM goes on elsewhere, and after that: files of its
 * disks keep their owner.  Never NULL. */
GArray *qm__files_hold(qm_engine *e);
void qm__files_let_go(qm_engine *e, GArray *files);

#endif
