/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VAULT_LONG_CAUSE_H
#define QM_VAULT_LONG_CAUSE_H

/*
 * Causes that do not fit into QM_CAUSE_MAX.  The record and qm_history have
 * their beginning; the stored history entry also has the rest.
 */
#include <quickmig/vault.h>

/* As qm_vault_append_history().  @whole begins with the entry's cause; it may
 * be NULL. */
bool qm__vault_append_long(qm_vault *vault, const qm_history *entry,
                           const char *whole, GError **error);
/* All of @cause, which is that of the entry or record with @sequence, as
 * qm__reason_tidy() gives it.  It ends in "..." if the rest is not stored.  The
 * caller frees. */
char *
qm__vault_whole_cause(qm_vault *vault, uint64_t sequence, const char *cause);

#endif
