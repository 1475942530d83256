/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VAULT_RELOCATE_H
#define QM_VAULT_RELOCATE_H

/*
 * Moves a vault to other storage, in three steps: copy, forward, activate.  See
 * doc/internals/protocol.md, "Moving a vault".
 */
#include <quickmig/vault.h>

/* Copies all of @from but its superblock and image.  @from is acquired, and has
 * @record.  REFUSED: @to holds something else, which @force overwrites. */
bool qm__vault_copy(qm_vault *from, const qm_record *record,
                    const qm_vault_params *to, bool force, int64_t deadline,
                    GError **error);
/* The commit: @from, still acquired, is no vault afterwards, and names the
 * copy's @address. */
bool qm__vault_forward(qm_vault *from, const char *address, GError **error);
/* Where the vault at @params has gone, and whose it is.  @ret_address NULL: it
 * was not forwarded. */
bool qm__vault_forwarded(const qm_vault_params *params, int64_t deadline,
                         char **ret_address, qm_vault_info *ret_info,
                         GError **error);
/* Turns the copy at @params into the vault of @info's VM, unless it is that. */
bool
qm__vault_activate(const qm_vault_params *params, const qm_vault_info *info,
                   int64_t deadline, GError **error);

#endif
