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
/* A write that fails in the host's page cache cannot be retried. */
void qm__error_policy_bypass_cache(xmlNode *driver);
/* Removes the settings that the user's <disk>, @own, does not have. */
void qm__error_policy_remove(xmlNode *disk, const xmlNode *own);

#endif
