/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VAULT_POOL_H
#define QM_VAULT_POOL_H

/*
 * Storage that holds many vaults.  A pooled vault is an ordinary one, whose
 * address is the pool's with a name added.
 */
#include <quickmig/vault.h>

/* Can the storage at @url hold many vaults? */
bool qm__pool_is_possible(const qm_url *url);
/* The address of the vault @name in @pool.  The caller frees. */
char *qm__pool_address(const char *pool, const char *name);
/* Is the vault at @address directly in @pool? */
bool qm__pool_contains(const char *pool, const char *address);

/* @params names a pool.  Prepares its storage; what is there stays. */
bool
qm__pool_init(const qm_vault_params *params, int64_t deadline, GError **error);
/* The names of its vaults that end in @suffix, sorted.  NOT_FOUND: it was not
 * prepared, or is not mounted. */
bool qm__pool_names(const qm_vault_params *params, const char *suffix,
                    int64_t deadline, GStrv *ret_names, GError **error);

/* @params names a vault.  Creates what formatting it needs. */
bool
qm__vault_make(const qm_vault_params *params, int64_t deadline, GError **error);
/* Deletes it, the superblock last.  A LUN is left as it is. */
bool qm__vault_remove(const qm_vault_params *params, int64_t deadline,
                      GError **error);

#endif
