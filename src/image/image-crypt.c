/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The saved state's encryption.  AES-GCM is safe only as long as no key ever
 * meets the same nonce twice.  Why it never does:
 *
 *  - A key is used for one save only: it is derived (HKDF-SHA256) from the
 *    secret, the VM, the image id, and a salt of 128 random bits that the
 *    writer draws when it begins.  So even an image id that comes back, with a
 *    LUN that was set back to an older state of it, or two VMs with the same
 *    secret, never share a key.
 *  - Within a save the nonce is the image id and the chunk's sequence.  The
 *    cipher refuses a sequence that it has seen (`sealed`), whichever thread
 *    comes with it, so a chunk is encrypted once: one that has to be sent again
 *    is sent as it is.
 *  - The sequence has 32 bits in the nonce; the cipher refuses to go on before
 *    they wrap.
 *
 * A key encrypts less than 2^32 chunks of less than 2^20 bytes, each of less
 * than 2^16 blocks, with one tag of 128 bits each: far within GCM's bounds.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <openssl/params.h>
#include <openssl/rand.h>
#include "base/codec.h"
#include "base/fail.h"
#include "image-crypt.h"

#define KEY_LEN   32 /* bytes: AES-256 */
#define NONCE_LEN 12
#define CONTEXT   "quickmig image 1" /* what the keys are for */
#define AAD_LEN   (sizeof CONTEXT + QM_UUID_LEN + 48)
#define WINDOW    256 /* chunks that may be encrypted out of order */

struct qm_image_key {
    qm_cipher kind;
    qm_ring ring; /* a writer's */
    size_t length;
    uint8_t secret[]; /* the administrator's, or that of a ring */
};

struct qm_image_cipher {
    qm_cipher kind;
    qm_ring ring;
    uint8_t vm_uuid[QM_UUID_LEN];
    uint8_t salt[QM_SALT_LEN];
    uint8_t check[QM_KEY_CHECK_LEN];
    uint8_t key[KEY_LEN];
    uint64_t image_id;
    /* One place for all sequences that are so far apart: the last one that was
     * sealed there, + 1.  It only rises, so that none is sealed twice. */
    uint64_t sealed[WINDOW];
};

static qm_image_key *
new_key(qm_cipher kind, size_t length)
{
    qm_image_key *key = g_malloc0(sizeof *key + length);

    key->kind = kind;
    key->length = length;
    return key;
}

bool
qm__image_key_for(const qm_public_key *readers, unsigned count,
                  qm_image_key **ret, GError **error)
{
    g_autoptr(qm_image_key) key = new_key(QM_CIPHER_RING, QM_RING_KEY_LEN);

    if (!qm__ring_new(readers, count, &key->ring, key->secret, error))
        return false;
    *ret = g_steal_pointer(&key);
    return true;
}

bool
qm__image_key_of_ring(const qm_ring *ring, const qm_node_key *own,
                      qm_image_key **ret, GError **error)
{
    g_autoptr(qm_image_key) key = new_key(QM_CIPHER_RING, QM_RING_KEY_LEN);

    if (!qm__ring_open(ring, own, key->secret, error))
        return false;
    *ret = g_steal_pointer(&key);
    return true;
}

bool
qm__image_key_new(const char *secret, qm_image_key **ret, GError **error)
{
    size_t length = strlen(secret);

    if (length < QM_IMAGE_SECRET_MIN)
        return qm__fail(
            error, QM_ERROR_INVALID,
            "the secret that encrypts saved states has %zu bytes and "
            "needs %d at least; \"openssl rand -base64 32\" makes one",
            length, QM_IMAGE_SECRET_MIN);
    *ret = new_key(QM_CIPHER_AES_256_GCM, length);
    memcpy((*ret)->secret, secret, length);
    return true;
}

void
qm__image_key_free(qm_image_key *key)
{
    if (key == NULL)
        return;
    explicit_bzero(key->secret, key->length);
    g_free(key);
}

static bool
failed(const char *what, GError **error)
{
    return qm__fail(error, QM_ERROR_INTERNAL,
                    "encryption of the saved state: %s failed", what);
}

/* HKDF-SHA256: @length bytes for @use, of this save only. */
static bool
derive(const qm_image_key *key, const qm_image_cipher *c, const char *use,
       uint8_t *out, size_t length, GError **error)
{
    EVP_KDF *kdf = EVP_KDF_fetch(NULL, OSSL_KDF_NAME_HKDF, NULL);
    EVP_KDF_CTX *ctx = kdf != NULL ? EVP_KDF_CTX_new(kdf) : NULL;
    uint8_t info[sizeof CONTEXT + QM_UUID_LEN + 8 + 16] = CONTEXT;
    uint8_t *at = info + sizeof CONTEXT;
    OSSL_PARAM params[5];
    bool ok;

    memcpy(at, c->vm_uuid, QM_UUID_LEN);
    qm__put64(at + QM_UUID_LEN, c->image_id);
    g_strlcpy((char *) at + QM_UUID_LEN + 8, use, 16);
    params[0] = OSSL_PARAM_construct_utf8_string(OSSL_KDF_PARAM_DIGEST,
                                                 (char *) "SHA256", 0);
    params[1] = OSSL_PARAM_construct_octet_string(
        OSSL_KDF_PARAM_KEY, (void *) (uintptr_t) key->secret, key->length);
    params[2] = OSSL_PARAM_construct_octet_string(
        OSSL_KDF_PARAM_SALT, (void *) (uintptr_t) c->salt, QM_SALT_LEN);
    params[3] = OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_INFO, info,
                                                  sizeof info);
    params[4] = OSSL_PARAM_construct_end();
    ok = ctx != NULL && EVP_KDF_derive(ctx, out, length, params) == 1;
    EVP_KDF_CTX_free(ctx);
    EVP_KDF_free(kdf);
    return ok || failed("deriving a key", error);
}

/* 16 bits: another secret has the same mark once in 65,536 times, and for the
 * same reason whoever guesses secrets cannot tell by it which guess is right.
 * Always the same ones, so that they do not add up. */
bool
qm__image_key_mark(const qm_image_key *key, char *ret, GError **error)
{
    static const qm_image_cipher no_save;
    uint8_t bits[2];

    if (!derive(key, &no_save, "mark", bits, sizeof bits, error))
        return false;
    g_snprintf(ret, QM_KEY_MARK_MAX, "%02x%02x", bits[0], bits[1]);
    return true;
}

static bool
set_keys(qm_image_cipher *c, const qm_image_key *key, GError **error)
{
    c->kind = key->kind;
    c->ring = key->ring;
    return derive(key, c, "key", c->key, KEY_LEN, error) &&
           derive(key, c, "check", c->check, QM_KEY_CHECK_LEN, error);
}

bool
qm__image_cipher_new(const qm_image_key *key, const uint8_t *vm_uuid,
                     uint64_t image_id, qm_image_cipher **ret, GError **error)
{
    g_autoptr(qm_image_cipher) c = g_new0(qm_image_cipher, 1);

    memcpy(c->vm_uuid, vm_uuid, QM_UUID_LEN);
    c->image_id = image_id;
    if (RAND_bytes(c->salt, QM_SALT_LEN) != 1)
        return failed("generating random bytes", error);
    if (!set_keys(c, key, error))
        return false;
    *ret = g_steal_pointer(&c);
    return true;
}

bool
qm__image_cipher_for(const qm_image_key *key, const uint8_t *vm_uuid,
                     const qm_chunk *first, qm_image_cipher **ret,
                     GError **error)
{
    g_autoptr(qm_image_cipher) c = g_new0(qm_image_cipher, 1);

    memcpy(c->vm_uuid, vm_uuid, QM_UUID_LEN);
    memcpy(c->salt, first->salt, QM_SALT_LEN);
    c->image_id = first->image_id;
    if (!set_keys(c, key, error))
        return false;
    if (memcmp(c->check, first->key_check, QM_KEY_CHECK_LEN) != 0)
        return qm__fail(error, QM_ERROR_KEY,
                        "saved state %" PRIu64
                        " was encrypted with another secret than the one that "
                        "image_secret names on this node; it is kept",
                        first->image_id);
    *ret = g_steal_pointer(&c);
    return true;
}

const qm_ring *
qm__image_cipher_ring(const qm_image_cipher *c)
{
    return &c->ring;
}

void
qm__image_cipher_free(qm_image_cipher *c)
{
    if (c == NULL)
        return;
    explicit_bzero(c->key, KEY_LEN);
    g_free(c);
}

/* What is not encrypted, but must be as it was: every field of the header that
 * says what the chunk is.  The payload's checksum and the digest follow from
 * the encrypted bytes, which the tag covers. */
static void
authenticated(const qm_image_cipher *c, const qm_chunk *chunk, uint8_t *out)
{
    uint8_t *at = out + sizeof CONTEXT + QM_UUID_LEN;

    memset(out, 0, AAD_LEN);
    memcpy(out, CONTEXT, sizeof CONTEXT);
    memcpy(out + sizeof CONTEXT, c->vm_uuid, QM_UUID_LEN);
    qm__put64(at, chunk->image_id);
    qm__put64(at + 8, chunk->sequence);
    qm__put32(at + 16, chunk->raw_length);
    qm__put32(at + 20, chunk->stored_length);
    qm__put32(at + 24, chunk->codec);
    qm__put32(at + 28, chunk->flags);
    qm__put64(at + 32, chunk->total_length);
    qm__put32(at + 40, chunk->cipher);
}

/* A context of its own for each chunk, so that threads share nothing.  NULL:
 * failed.  Its end wipes the key. */
static EVP_CIPHER_CTX *
begin(const qm_image_cipher *c, const qm_chunk *chunk, bool sealing,
      GError **error)
{
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    uint8_t nonce[NONCE_LEN], aad[AAD_LEN];
    int n;

    qm__put64(nonce, chunk->image_id);
    qm__put32(nonce + 8, (uint32_t) chunk->sequence);
    authenticated(c, chunk, aad);
    if (ctx != NULL &&
        EVP_CipherInit_ex(ctx, EVP_aes_256_gcm(), NULL, c->key, nonce,
                          sealing ? 1 : 0) == 1 &&
        EVP_CipherUpdate(ctx, NULL, &n, aad, sizeof aad) == 1)
        return ctx;
    EVP_CIPHER_CTX_free(ctx);
    (void) failed("beginning a chunk", error);
    return NULL;
}

/* true: once for each sequence. */
static bool
claim(qm_image_cipher *c, uint64_t sequence)
{
    uint64_t *place = &c->sealed[sequence % WINDOW];
    uint64_t last = __atomic_load_n(place, __ATOMIC_RELAXED);

    while (last <= sequence)
        if (__atomic_compare_exchange_n(place, &last, sequence + 1, false,
                                        __ATOMIC_RELAXED, __ATOMIC_RELAXED))
            return true;
    return false;
}

static bool
encrypt(EVP_CIPHER_CTX *ctx, qm_chunk *chunk, uint8_t *payload)
{
    int n = 0, rest = 0;

    return EVP_CipherUpdate(ctx, payload, &n, payload,
                            (int) chunk->stored_length) == 1 &&
           EVP_CipherFinal_ex(ctx, payload + n, &rest) == 1 &&
           EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_GCM_GET_TAG, QM_TAG_LEN,
                               chunk->tag) == 1;
}

bool
qm__image_seal(qm_image_cipher *c, qm_chunk *chunk, uint8_t *payload,
               GError **error)
{
    EVP_CIPHER_CTX *ctx;
    bool ok;

    if (chunk->sequence >= UINT32_MAX || !claim(c, chunk->sequence))
        return failed("counting chunks", error);
    chunk->cipher = c->kind;
    memcpy(chunk->salt, c->salt, QM_SALT_LEN);
    memcpy(chunk->key_check, c->check, QM_KEY_CHECK_LEN);
    ctx = begin(c, chunk, true, error);
    if (ctx == NULL)
        return false;
    ok = encrypt(ctx, chunk, payload);
    EVP_CIPHER_CTX_free(ctx);
    return ok || failed("encrypting a chunk", error);
}

static bool
decrypt(EVP_CIPHER_CTX *ctx, const qm_chunk *chunk, const uint8_t *payload,
        uint8_t *plain)
{
    uint8_t tag[QM_TAG_LEN];
    int n = 0, rest = 0;

    memcpy(tag, chunk->tag, sizeof tag);
    return EVP_CipherUpdate(ctx, plain, &n, payload,
                            (int) chunk->stored_length) == 1 &&
           EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_GCM_SET_TAG, QM_TAG_LEN, tag) ==
               1 &&
           EVP_CipherFinal_ex(ctx, plain + n, &rest) == 1;
}

bool
qm__image_unseal(const qm_image_cipher *c, const qm_chunk *chunk,
                 const uint8_t *payload, uint8_t *plain, GError **error)
{
    EVP_CIPHER_CTX *ctx = begin(c, chunk, false, error);
    bool ok;

    if (ctx == NULL)
        return false;
    ok = memcmp(chunk->salt, c->salt, QM_SALT_LEN) == 0 &&
         chunk->image_id == c->image_id && chunk->sequence < UINT32_MAX &&
         decrypt(ctx, chunk, payload, plain);
    EVP_CIPHER_CTX_free(ctx);
    return ok || qm__fail(error, QM_ERROR_CORRUPT, "it fails authentication");
}
