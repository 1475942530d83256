/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Saved memory depends on this file, so a new key is durable before anybody
 * uses it, and a key that may still be readable is never replaced.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include "fail.h"
#include "fd.h"
#include "node-key.h"
#include "runtime.h"

struct qm_node_key {
    EVP_PKEY *pair;
    qm_public_key public;
};

static char *
key_path(const char *path)
{
    return path != NULL
               ? g_strdup(path)
               : g_build_filename(qm__state_dir(), QM_NODE_KEY_FILE, NULL);
}

/* Wipes @secret. */
static bool
from_secret(uint8_t *secret, qm_node_key **ret, GError **error)
{
    g_autoptr(qm_node_key) key = g_new0(qm_node_key, 1);
    size_t length = QM_NODE_KEY_LEN;

    key->pair =
        EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, NULL, secret, length);
    explicit_bzero(secret, length);
    if (key->pair == NULL ||
        EVP_PKEY_get_raw_public_key(key->pair, key->public.bytes, &length) != 1)
        return qm__fail(error, QM_ERROR_IO, "OpenSSL provides no X25519");
    *ret = g_steal_pointer(&key);
    return true;
}

bool
qm__node_key_read(const char *path, qm_node_key **ret, GError **error)
{
    g_autofree char *file = key_path(path), *secret = NULL;
    g_autoptr(GError) why = NULL;
    size_t length;

    if (!g_file_get_contents(file, &secret, &length, &why))
        return qm__fail(error,
                        why->code == G_FILE_ERROR_NOENT ? QM_ERROR_NOT_FOUND
                                                        : QM_ERROR_IO,
                        "cannot read this node's key: %s", why->message);
    if (length != QM_NODE_KEY_LEN)
        return qm__fail(error, QM_ERROR_NOT_FOUND,
                        "this node's key %s is damaged", file);
    return from_secret((uint8_t *) secret, ret, error);
}

static bool
sync_directory(const char *dir)
{
    g_auto(qm_fd) fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    return fd >= 0 && fsync(fd) == 0;
}

/* Of several processes, the first link() wins. */
static bool
create_file(const char *path, bool replace)
{
    g_autofree char *draft = g_strdup_printf("%s.%d", path, (int) getpid());
    g_autofree char *dir = g_path_get_dirname(path);
    uint8_t secret[QM_NODE_KEY_LEN];
    bool ok = g_mkdir_with_parents(dir, 0700) == 0 &&
              RAND_priv_bytes(secret, sizeof secret) == 1 &&
              g_file_set_contents_full(draft, (char *) secret, sizeof secret,
                                       G_FILE_SET_CONTENTS_CONSISTENT |
                                           G_FILE_SET_CONTENTS_DURABLE,
                                       0600, NULL) &&
              (replace ? rename(draft, path) == 0
                       : link(draft, path) == 0 || errno == EEXIST);

    (void) unlink(draft); /* it may not exist */
    explicit_bzero(secret, sizeof secret);
    return ok && sync_directory(dir);
}

bool
qm__node_key_ensure(const char *path, qm_node_key **ret, GError **error)
{
    g_autofree char *file = key_path(path);
    bool existed = access(file, F_OK) == 0;
    g_autoptr(GError) why = NULL;

    if (qm__node_key_read(file, ret, &why))
        return true;
    if (why->code != QM_ERROR_NOT_FOUND)
        return qm__propagate(error, &why);
    if (!create_file(file, existed))
        return qm__fail(
            error, QM_ERROR_IO,
            "cannot create this node's key %s: check the free space", file);
    return qm__node_key_read(file, ret, error);
}

bool
qm__node_key_generate(qm_node_key **ret, GError **error)
{
    uint8_t secret[QM_NODE_KEY_LEN];

    if (RAND_priv_bytes(secret, sizeof secret) != 1)
        return qm__fail(error, QM_ERROR_IO, "cannot generate random bytes");
    return from_secret(secret, ret, error);
}

void
qm__node_key_free(qm_node_key *key)
{
    if (key == NULL)
        return;
    EVP_PKEY_free(key->pair);
    g_free(key);
}

const qm_public_key *
qm__node_key_public(const qm_node_key *key)
{
    return &key->public;
}

bool
qm__node_key_agree(const qm_node_key *key, const uint8_t *peer,
                   uint8_t *ret_shared)
{
    size_t length = QM_NODE_KEY_LEN;
    EVP_PKEY *other =
        EVP_PKEY_new_raw_public_key(EVP_PKEY_X25519, NULL, peer, length);
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new(key->pair, NULL);
    bool ok = other != NULL && ctx != NULL && EVP_PKEY_derive_init(ctx) == 1 &&
              EVP_PKEY_derive_set_peer(ctx, other) == 1 &&
              EVP_PKEY_derive(ctx, ret_shared, &length) == 1;

    EVP_PKEY_CTX_free(ctx);
    EVP_PKEY_free(other);
    return ok;
}
