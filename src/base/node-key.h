/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_BASE_NODE_KEY_H
#define QM_BASE_NODE_KEY_H

/*
 * A node's X25519 key.  The private half never leaves a file that only root can
 * read.  The public half counts as the CIB has it (pacemaker/node-keys.h).
 */
#include <stdint.h>
#include <quickmig/error.h>

#define QM_NODE_KEY      "quickmig-node-key" /* a permanent node attribute */
#define QM_NODE_KEY_FILE "node.key"          /* in the state directory */
#define QM_NODE_KEY_LEN  32                  /* bytes */

typedef struct {
    uint8_t bytes[QM_NODE_KEY_LEN];
} qm_public_key;

typedef struct qm_node_key qm_node_key;

/* @path NULL: this node's.  NOT_FOUND: the file is missing or damaged, so the
 * key is lost.  IO: it may still be there. */
bool qm__node_key_read(const char *path, qm_node_key **ret, GError **error);
/* The same, but a lost key is replaced by a new one. */
bool qm__node_key_ensure(const char *path, qm_node_key **ret, GError **error);
/* A random key that is stored nowhere. */
bool qm__node_key_generate(qm_node_key **ret, GError **error);
void qm__node_key_free(qm_node_key *key); /* wipes it */
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_node_key, qm__node_key_free)

const qm_public_key *qm__node_key_public(const qm_node_key *key);
/* The secret that @key shares with the owner of @peer.  Both arrays have
 * QM_NODE_KEY_LEN bytes.  False: @peer is not a valid key. */
bool qm__node_key_agree(const qm_node_key *key, const uint8_t *peer,
                        uint8_t *ret_shared);

#endif
