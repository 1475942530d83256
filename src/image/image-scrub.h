/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_IMAGE_SCRUB_H
#define QM_IMAGE_SCRUB_H

/*
 * Erases the unencrypted memory that earlier releases have left on a LUN.
 */
#include "vault/vault-erase.h"

/* Is there anything to erase?  False also if that cannot be read. */
bool qm__image_is_exposed(qm_vault *vault);
/* The vault is acquired, and its record names no image that exists.  Destroys
 * the last one.  @ret_exposed is for qm__image_writer_exposed(), and is also
 * set after a failure. */
bool qm__image_scrub(qm_vault *vault, qm_erase_pace pace, void *opaque,
                     uint64_t *ret_exposed, GError **error);

#endif
