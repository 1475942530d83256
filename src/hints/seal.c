/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * X25519, SHA-256 and AES-256-GCM.  Both nonces go into the session's key, so a
 * recorded session cannot be replayed.  A message's nonce is its direction and
 * its number.
 */
#include "config.h"
#include <string.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include "base/codec.h"
#include "base/fail.h"
#include "seal.h"

#define KEY_LEN 32
#define TAG_LEN 16

struct qm_seal {
    bool caller;
    qm_node_key *own;
    qm_hello hello;
    uint8_t key[KEY_LEN];
    uint64_t sent, received;
};

static bool
failed(const char *what, GError **error)
{
    return qm__fail(error, QM_ERROR_IO,
                    "cannot %s the key for requests between nodes", what);
}

bool
qm__seal_new(const char *path, bool caller, qm_seal **ret, GError **error)
{
    g_autoptr(qm_seal) s = g_new0(qm_seal, 1);

    if (!qm__node_key_ensure(path, &s->own, error))
        return false;
    s->caller = caller;
    memcpy(s->hello.key, qm__node_key_public(s->own), sizeof s->hello.key);
    if (RAND_bytes(s->hello.nonce, sizeof s->hello.nonce) != 1)
        return failed("use", error);
    *ret = g_steal_pointer(&s);
    return true;
}

void
qm__seal_free(qm_seal *s)
{
    if (s == NULL)
        return;
    qm__node_key_free(s->own);
    explicit_bzero(s->key, sizeof s->key);
    g_free(s);
}

const qm_hello *
qm__seal_hello(const qm_seal *s)
{
    return &s->hello;
}

bool
qm__seal_meet(qm_seal *s, const qm_hello *other, GError **error)
{
    struct {
        uint8_t shared[KEY_LEN];
        qm_hello caller, callee;
    } input = {.caller = s->caller ? s->hello : *other,
               .callee = s->caller ? *other : s->hello};
    bool ok =
        qm__node_key_agree(s->own, other->key, input.shared) &&
        EVP_Digest(&input, sizeof input, s->key, NULL, EVP_sha256(), NULL) == 1;

    explicit_bzero(&input, sizeof input);
    return ok || failed("derive", error);
}

static bool
run_cipher(const qm_seal *s, bool wrap, const uint8_t *in, size_t length,
           uint8_t *out, uint8_t *tag)
{
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    uint8_t nonce[12] = {wrap == s->caller};
    int n;
    bool ok;

    qm__put64(nonce + 4, wrap ? s->sent : s->received);
    ok = ctx != NULL && length <= G_MAXINT &&
         EVP_CipherInit_ex(ctx, EVP_aes_256_gcm(), NULL, s->key, nonce, wrap) ==
             1 &&
         EVP_CipherUpdate(ctx, out, &n, in, (int) length) == 1 &&
         (wrap ||
          EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_GCM_SET_TAG, TAG_LEN, tag) == 1) &&
         EVP_CipherFinal_ex(ctx, out + n, &n) == 1 &&
         (!wrap ||
          EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_GCM_GET_TAG, TAG_LEN, tag) == 1);
    EVP_CIPHER_CTX_free(ctx);
    return ok;
}

GBytes *
qm__seal_wrap(qm_seal *s, const void *data, size_t length)
{
    uint8_t *out = g_malloc(TAG_LEN + length);

    if (!run_cipher(s, true, data, length, out + TAG_LEN, out))
        g_error("out of memory");
    s->sent++;
    return g_bytes_new_take(out, TAG_LEN + length);
}

GBytes *
qm__seal_unwrap(qm_seal *s, const void *data, size_t length)
{
    g_autofree uint8_t *out = g_malloc(length);
    uint8_t tag[TAG_LEN];

    if (length <= TAG_LEN)
        return NULL;
    memcpy(tag, data, TAG_LEN);
    if (!run_cipher(s, false, (const uint8_t *) data + TAG_LEN,
                    length - TAG_LEN, out, tag))
        return NULL;
    s->received++;
    return g_bytes_new_take(g_steal_pointer(&out), length - TAG_LEN);
}

/* The recipient's nonce is zero.  @nonce: the sender's; NULL for the sender. */
static qm_seal *
seal_for_letter(const char *path, const char *key, const void *nonce)
{
    size_t length;
    g_autofree guchar *raw = g_base64_decode(key, &length);
    g_autoptr(qm_seal) s = NULL;
    qm_hello other = {0};

    if (length != sizeof other.key ||
        !qm__seal_new(path, nonce == NULL, &s, NULL))
        return NULL;
    memcpy(other.key, raw, length);
    if (nonce != NULL) {
        memcpy(other.nonce, nonce, sizeof other.nonce);
        memset(s->hello.nonce, 0, sizeof s->hello.nonce);
    }
    return qm__seal_meet(s, &other, NULL) ? g_steal_pointer(&s) : NULL;
}

GBytes *
qm__letter_seal(const char *path, const char *key, const char *text)
{
    g_autoptr(qm_seal) s = seal_for_letter(path, key, NULL);
    GByteArray *letter;

    if (s == NULL)
        return NULL;
    letter = g_bytes_unref_to_array(qm__seal_wrap(s, text, strlen(text)));
    return g_byte_array_free_to_bytes(
        g_byte_array_prepend(letter, s->hello.nonce, sizeof s->hello.nonce));
}

char *
qm__letter_open(const char *path, const char *key, const void *data,
                size_t length)
{
    const size_t head = sizeof(qm_hello){0}.nonce;
    g_autoptr(qm_seal) s =
        length > head ? seal_for_letter(path, key, data) : NULL;
    g_autoptr(GBytes) text =
        s != NULL
            ? qm__seal_unwrap(s, (const uint8_t *) data + head, length - head)
            : NULL;

    return text != NULL
               ? g_strndup(g_bytes_get_data(text, NULL), g_bytes_get_size(text))
               : NULL;
}
