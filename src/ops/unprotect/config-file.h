/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_CONFIG_FILE_H
#define QM_OPS_CONFIG_FILE_H

/*
 * The file that a VirtualDomain resource's config= names, on all nodes.
 */
#include "ops/remote/remote.h"
#include "unprotect.h"

/* REFUSED: a node that may run the VM cannot get its definition. */
bool qm__config_files_check(const qm_unprotect_result *r, GError **error);
/* Writes the definition, and removes libvirt's own.  Call this once the record
 * is OFF. */
bool qm__config_files_write(const qm_unprotect_result *r, GError **error);

extern const qm_remote_op qm__remote_config_file;

#endif
