/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VAULT_ERASE_H
#define QM_VAULT_ERASE_H

/*
 * Erases what a guest has left on a LUN.  Other storage deletes its images, and
 * the whole vault in the end, so there these functions do nothing.
 */
#include "vault-backend.h"

/* Called before each step, with the bytes that are left.  Returns the step's
 * deadline, or 0 to stop. */
typedef int64_t (*qm_erase_pace)(void *opaque, uint64_t left);

bool qm__vault_keeps_images(const qm_vault *vault);
/* From the image area of such a vault.  Whole blocks of 4096 bytes. */
bool qm__vault_read_image(qm_vault *vault, uint64_t offset, void *buf,
                          size_t length, GError **error);
/* Zeroes the first *@left bytes of the image area, from their end.  *@left then
 * says what remains, also after a failure.  Needs qm_vault_acquire(). */
bool qm__vault_erase_image(qm_vault *vault, uint64_t *left, qm_erase_pace pace,
                           void *opaque, GError **error);
/* Zeroes the UEFI variables, the TPM state and the whole image area.  Needs
 * qm_vault_acquire().  CANCELLED: @pace has stopped it. */
bool qm__vault_wipe(qm_vault *vault, qm_erase_pace pace, void *opaque,
                    GError **error);
/* The same for a vault that was moved.  REFUSED: it does not point to @moved_to
 * any more. */
bool qm__vault_wipe_moved(const qm_vault_params *params, const char *moved_to,
                          int64_t deadline, qm_erase_pace pace, void *opaque,
                          GError **error);

#endif
