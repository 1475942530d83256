/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A shorter image leaves the rest of a longer one behind.  So the first header
 * of an encrypted image says how much of the area may still be in the clear,
 * and each save goes on erasing until that is nothing.
 */
#include "config.h"
#include <string.h>
#include "image-scrub.h"
#include "image.h"

/* Bytes behind a gap that an interrupted save may have written. */
#define IN_FLIGHT (64 * (uint64_t) QM_CHUNK_MAX)

/* Images have a header in every QM_CHUNK_MAX bytes, so they end before a piece
 * of that size which is all zero. */
static bool
find_end(qm_vault *vault, uint64_t capacity, uint64_t *ret, GError **error)
{
    g_autofree uint8_t *piece = g_malloc(QM_CHUNK_MAX);
    uint64_t used = 0, unused = capacity / QM_CHUNK_MAX;

    while (used + 1 < unused) {
        uint64_t middle = (used + unused) / 2;

        if (!qm__vault_read_image(vault, middle * QM_CHUNK_MAX, piece,
                                  QM_CHUNK_MAX, error))
            return false;
        if (piece[0] == 0 && memcmp(piece, piece + 1, QM_CHUNK_MAX - 1) == 0)
            unused = middle;
        else
            used = middle;
    }
    *ret = MIN(unused * QM_CHUNK_MAX + IN_FLIGHT, capacity);
    return true;
}

static bool
find_exposed(qm_vault *vault, uint64_t *ret, GError **error)
{
    const qm_vault_info *info = qm_vault_get_info(vault);
    uint8_t header[QM_CHUNK_HEADER];
    g_autoptr(GError) why = NULL;
    uint64_t stated = QM_EXPOSED_UNKNOWN;
    qm_chunk first;

    if (!qm__vault_read_image(vault, 0, header, sizeof header, error))
        return false;
    if (qm__chunk_in(header, info->uuid, &first, &why))
        stated = qm__chunk_get_exposed(header);
    else if (why->code == QM_ERROR_CORRUPT) /* nothing was ever saved */
        stated = QM_EXPOSED_NOTHING;
    if (stated == QM_EXPOSED_UNKNOWN)
        return find_end(vault, info->image_capacity, ret, error);
    *ret = MIN(stated - stated % QM_CHUNK_HEADER, info->image_capacity);
    return true;
}

bool
qm__image_is_exposed(qm_vault *vault)
{
    uint64_t left;

    return qm__vault_keeps_images(vault) && find_exposed(vault, &left, NULL) &&
           left > 0;
}

bool
qm__image_scrub(qm_vault *vault, qm_erase_pace pace, void *opaque,
                uint64_t *ret_exposed, GError **error)
{
    uint64_t left = 0;
    bool ok;

    *ret_exposed = QM_EXPOSED_UNKNOWN;
    if (qm__vault_keeps_images(vault) && !find_exposed(vault, &left, error))
        return false;
    ok = qm__vault_erase_image(vault, &left, pace, opaque, error);
    *ret_exposed = left > 0 ? left : QM_EXPOSED_NOTHING;
    return ok;
}
