/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A slot is the key XOR a pad: the SHA-256 of an X25519 agreement between the
 * ring's own key pair and the node's, and of both public keys.  The ring's
 * private key is forgotten at once, so a pad is used for one key only.
 */
#include "config.h"
#include <string.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include "base/fail.h"
#include "image-ring.h"

#define CONTEXT "quickmig ring 1"

/* Wraps and unwraps.  @own is the private half of the ring's sender or of
 * @reader, and @peer the other one. */
static bool
apply_pad(const qm_ring *ring, const qm_public_key *reader,
          const qm_node_key *own, const qm_public_key *peer, const uint8_t *in,
          uint8_t *out)
{
    struct {
        char context[sizeof CONTEXT];
        uint8_t shared[QM_NODE_KEY_LEN];
        qm_public_key sender, reader;
    } input = {.context = CONTEXT, .sender = ring->sender, .reader = *reader};
    uint8_t pad[QM_RING_KEY_LEN];
    bool ok =
        qm__node_key_agree(own, peer->bytes, input.shared) &&
        EVP_Digest(&input, sizeof input, pad, NULL, EVP_sha256(), NULL) == 1;

    for (size_t i = 0; ok && i < sizeof pad; i++)
        out[i] = in[i] ^ pad[i];
    explicit_bzero(&input, sizeof input);
    explicit_bzero(pad, sizeof pad);
    return ok;
}

static const qm_ring_slot *
find_slot(const qm_ring *ring, const qm_public_key *reader)
{
    for (uint32_t i = 0; i < ring->count; i++)
        if (memcmp(ring->slots[i].id, reader->bytes, QM_RING_ID_LEN) == 0)
            return &ring->slots[i];
    return NULL;
}

bool
qm__ring_has(const qm_ring *ring, const qm_public_key *reader)
{
    return find_slot(ring, reader) != NULL;
}

bool
qm__ring_new(const qm_public_key *readers, unsigned count, qm_ring *ret,
             uint8_t *ret_key, GError **error)
{
    g_autoptr(qm_node_key) sender = NULL;
    qm_ring ring = {0};

    if (!qm__node_key_generate(&sender, error))
        return false;
    if (RAND_priv_bytes(ret_key, QM_RING_KEY_LEN) != 1)
        return qm__fail(error, QM_ERROR_IO, "cannot generate random bytes");
    ring.sender = *qm__node_key_public(sender);
    for (unsigned i = 0; i < count && ring.count < QM_RING_MAX; i++) {
        const qm_public_key *reader = &readers[i];
        qm_ring_slot *slot = &ring.slots[ring.count];

        if (qm__ring_has(&ring, reader) ||
            !apply_pad(&ring, reader, sender, reader, ret_key, slot->wrapped))
            continue;
        memcpy(slot->id, reader->bytes, QM_RING_ID_LEN);
        ring.count++;
    }
    if (ring.count == 0)
        return qm__fail(error, QM_ERROR_KEY,
                        "no node has a key to encrypt the memory for");
    *ret = ring;
    return true;
}

bool
qm__ring_open(const qm_ring *ring, const qm_node_key *own, uint8_t *ret_key,
              GError **error)
{
    const qm_public_key *reader = qm__node_key_public(own);
    const qm_ring_slot *slot = find_slot(ring, reader);

    if (slot == NULL)
        return qm__fail(error, QM_ERROR_KEY,
                        "it was not encrypted for this node's key");
    return apply_pad(ring, reader, own, &ring->sender, slot->wrapped,
                     ret_key) ||
           qm__fail(error, QM_ERROR_CORRUPT, "its key ring is invalid");
}
