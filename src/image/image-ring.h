/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_IMAGE_RING_H
#define QM_IMAGE_RING_H

/*
 * The key ring in an image's first header: the save's random key, wrapped once
 * for each node that may read it.
 */
#include "base/node-key.h"

#define QM_RING_MAX     64 /* nodes; Pacemaker supports 32 */
#define QM_RING_ID_LEN  16 /* bytes */
#define QM_RING_KEY_LEN 32

typedef struct {
    uint8_t id[QM_RING_ID_LEN]; /* the start of the node's public key */
    uint8_t wrapped[QM_RING_KEY_LEN];
} qm_ring_slot;

typedef struct {
    qm_public_key sender; /* of a key pair that was made for this ring */
    uint32_t count;
    qm_ring_slot slots[QM_RING_MAX];
} qm_ring;

/* Draws @ret_key (QM_RING_KEY_LEN bytes), and wraps it for the first
 * QM_RING_MAX valid ones of @readers.  KEY: there is none. */
bool qm__ring_new(const qm_public_key *readers, unsigned count, qm_ring *ret,
                  uint8_t *ret_key, GError **error);
bool qm__ring_has(const qm_ring *ring, const qm_public_key *reader);
/* Only the image's key check proves @ret_key right.  KEY: it was not wrapped
 * for @own.  CORRUPT. */
bool qm__ring_open(const qm_ring *ring, const qm_node_key *own,
                   uint8_t *ret_key, GError **error);

#endif
