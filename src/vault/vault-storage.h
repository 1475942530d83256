/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VAULT_STORAGE_H
#define QM_VAULT_STORAGE_H

/*
 * The storage at a vault's address, whatever its backend.  None of this needs
 * a formatted vault.
 */
#include <quickmig/vault.h>

/* The path that the vault depends on, a directory or a device; NULL: none. */
const char *qm__vault_path(const qm_url *url);
/* The same, but only if the vault is stored in a file system. */
const char *qm__vault_directory(const qm_url *url);
/* The same, but only if it is a block device. */
const char *qm__vault_device(const qm_url *url);
/* What the vault shares an outage with: a remote mount, an iSCSI portal or a
 * Ceph pool.  NULL: none is known.  It does no remote I/O.  The caller frees.
 */
char *qm__vault_server(const char *address);

typedef struct {
    uint64_t bytes; /* UINT64_MAX: unknown */
    bool dedicated; /* @bytes is the vault's size, not shared free space */
    bool read_only; /* the storage reports write protection */
} qm_vault_space;

/* Before formatting: is the storage usable, and how large is it?  FOREIGN:
 * another program has reserved it. */
bool qm__vault_inspect(const qm_vault_params *params, int64_t deadline,
                       qm_vault_space *ret, GError **error);
/* Ends the reservation that outlasts the vault's last holder, if any. */
bool qm__vault_release(const qm_vault_params *params, int64_t deadline,
                       GError **error);

#endif
