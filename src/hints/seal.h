/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_HINTS_SEAL_H
#define QM_HINTS_SEAL_H

/*
 * Encrypts and authenticates what two nodes send over a channel.  Anybody in
 * Pacemaker's group haclient can read and send on corosync, even with a
 * read-only ACL.  So each node has a key that only root can read, and its
 * public half counts only as the CIB's configuration has it.
 */
#include <stdint.h>
#include "base/node-key.h"

/* What each side sends first, in the clear. */
typedef struct {
    uint8_t key[32]; /* X25519, public */
    uint8_t nonce[16];
} qm_hello;

typedef struct qm_seal qm_seal;

/* With the node's key in the file @path, see qm__node_key_ensure(). */
bool qm__seal_new(const char *path, bool caller, qm_seal **ret, GError **error);
void qm__seal_free(qm_seal *seal);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_seal, qm__seal_free)

const qm_hello *qm__seal_hello(const qm_seal *seal);
/* Derives the session's key.  The caller has checked whose key @other has. */
bool qm__seal_meet(qm_seal *seal, const qm_hello *other, GError **error);
GBytes *qm__seal_wrap(qm_seal *seal, const void *data, size_t length);
/* NULL: it is not the next message of the other side. */
GBytes *qm__seal_unwrap(qm_seal *seal, const void *data, size_t length);

/* A single message, without a session, so it can be replayed.  @path: as above.
 * @key: the other node's, in base64.  NULL: a key is wrong. */
GBytes *qm__letter_seal(const char *path, const char *key, const char *text);
char *qm__letter_open(const char *path, const char *key, const void *data,
                      size_t length);

#endif
