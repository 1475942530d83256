/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_IMAGE_PACK_H
#define QM_IMAGE_PACK_H

/*
 * Something small of the VM's, as it goes into its vault beside the image: one
 * chunk, compressed, and encrypted as a saved state is.
 */
#include "image-crypt.h"

/* @key NULL: in the clear.  @kind: what it is; it is not taken for another. */
bool qm__pack(const qm_image_key *key, const uint8_t *vm_uuid, uint32_t kind,
              GBytes *data, GBytes **ret, GError **error);
/* @most: bytes that @ret may have.  KEY: encrypted, and @key is NULL or another
 * one.  What is in the clear is taken with a key, too: it may be of the time
 * before there was one.  CORRUPT, MISMATCH, FORMAT. */
bool qm__unpack(const qm_image_key *key, const uint8_t *vm_uuid, uint32_t kind,
                GBytes *packed, size_t most, GBytes **ret, GError **error);

#endif
