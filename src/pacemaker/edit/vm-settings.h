/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_VM_SETTINGS_H
#define QM_PACEMAKER_VM_SETTINGS_H

/*
 * A VM's resource and constraints as a document of its own, which another
 * cluster can take (doc/internals/backup-format.md).  Pure.
 */
#include "draft.h"

/* XPaths in it. */
#define QM_SETTINGS_NODES "//@node | //expression[@attribute='#uname']/@value"
#define QM_SETTINGS_VALUE(name)                                                \
    "/*/primitive/*[not(rule)]/nvpair[@name='" name "']/@value"

/* Lists of "OLD=NEW"; each may be NULL. */
typedef struct {
    GStrv nodes, networks, resources;
} qm_renames;

/* Without what is temporary, and without the constraints that @is_generated.
 * The caller frees. */
char *qm__settings_export(const qm_cib *cib, const qm_cib_rsc *vm,
                          bool (*is_generated)(const char *constraint,
                                               const char *resource));
/* Adds the image_secret that the VM inherits, as from a group, to *@xml.  Both
 * may be NULL. */
void qm__settings_keep_secret(char **xml, const char *secret);
/* CORRUPT, or FORMAT for a later version. */
bool qm__settings_rename(const char *xml, const qm_renames *renames, char **ret,
                         GError **error);

/* The rest takes a renamed one.  The new resource @vm keeps what depends on its
 * storage, and its role. */
void qm__settings_apply(qm_draft *d, const char *xml, const qm_cib_rsc *vm);
/* Adds those constraints that @cib lacks, if it has their resources. */
void qm__settings_constrain(qm_draft *d, const char *xml, const qm_cib *cib);

#endif
