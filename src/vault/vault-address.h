/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VAULT_ADDRESS_H
#define QM_VAULT_ADDRESS_H

/*
 * The questions of vault-storage.h, for an address that is still text.  One
 * that is NULL or invalid has none of these properties.
 */

/* See qm__vault_path(). */
bool qm__vault_has_path(const char *address);
/* See qm__vault_directory(). */
bool qm__vault_in_file_system(const char *address);

/* Is its storage reserved for this vault alone? */
bool qm__vault_is_reserved(const char *address);
/* See qm_backend_ops.disk_kind; NULL: none. */
const char *qm__vault_disk_kind(const char *address);

#endif
