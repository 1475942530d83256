/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ERROR_POLICY_H
#define QM_ERROR_POLICY_H

/*
 * A guest whose disk fails is paused instead of seeing the error, so that it
 * can continue when the disk is back.  The user's own policies are kept.
 */
#include "base/xml-walk.h"

/* Changes a <disk> that has a source.  Returns its <driver>. */
xmlNode *qm__error_policy_add(xmlNode *disk);
/* The same for disk @target of a domain XML.  @bypass_cache: a write that fails
 * in the host's page cache cannot be retried.  The caller frees. */
char *
qm__disk_pause_on_error(const char *xml, const char *target, bool bypass_cache);
/* What that would add: "disk vda: error_policy='stop'".  NULL: nothing. */
char *qm__disk_missing_policies(const char *xml, const char *target,
                                bool bypass_cache);
/* Removes the settings that the user's <disk>, @own, does not have. */
void qm__error_policy_remove(xmlNode *disk, const xmlNode *own);

#endif
