/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Every image begins at the start of the area, so erasing from the end keeps
 * what is left in one piece, and its first header until last.
 */
#include "config.h"
#include "vault-erase.h"
#include "vault-format.h"
#include "vault-internal.h"

#define STEP (16 * UINT64_C(1048576)) /* bytes */

bool
qm__vault_keeps_images(const qm_vault *v)
{
    return v->ops->erase_image != NULL;
}

bool
qm__vault_read_image(qm_vault *v, uint64_t offset, void *buf, size_t length,
                     GError **error)
{
    return v->ops->read_image(v->backend, offset, buf, length, error) ||
           prefix(v, error);
}

bool
qm__vault_erase_image(qm_vault *v, uint64_t *left, qm_erase_pace pace,
                      void *opaque, GError **error)
{
    int64_t deadline;

    while (*left > 0 && (deadline = pace(opaque, *left)) != 0) {
        uint64_t from = (*left - 1) / STEP * STEP;

        qm__vault_set_deadline(v, deadline);
        if (!v->ops->erase_image(v->backend, from, *left - from, error))
            return prefix(v, error);
        *left = from;
    }
    return true;
}

static bool
erase_copies(qm_vault *v, qm_area area, size_t length, GError **error)
{
    g_autofree uint8_t *zeros = g_malloc0(length);

    return qm__vault_write_area(v, area, 0, zeros, length, error) &&
           qm__vault_write_area(v, area, 1, zeros, length, error);
}

bool
qm__vault_wipe(qm_vault *v, qm_erase_pace pace, void *opaque, GError **error)
{
    uint64_t size, left;

    if (!qm__vault_keeps_images(v))
        return true;
    return erase_copies(v, QM_AREA_NVRAM, QM_PART_NVRAM_MAX, error) &&
           erase_copies(v, QM_AREA_TPM, QM_PART_TPM_MAX, error) &&
           v->ops->room(v->backend, &size, &left, error) &&
           qm__vault_erase_image(v, &left, pace, opaque, error) &&
           (left == 0 ||
            qm__fail(error, QM_ERROR_CANCELLED, "erasing was interrupted"));
}

typedef struct {
    qm_vault *vault;
    const char *to;
} moved_query;

static bool
is_still_moved(void *opaque, GError **error)
{
    const moved_query *q = opaque;
    uint8_t superblock[QM_SUPERBLOCK_SIZE];
    g_autofree char *to = NULL;
    qm_vault_info info;

    if (!qm__vault_read_area(q->vault, QM_AREA_SUPERBLOCK, 0, superblock,
                             sizeof superblock, error))
        return false;
    to = qm__forward_in(superblock, &info);
    return g_strcmp0(to, q->to) == 0 ||
           qm__fail(error, QM_ERROR_REFUSED, "its storage is in use again");
}

bool
qm__vault_wipe_moved(const qm_vault_params *params, const char *moved_to,
                     int64_t deadline, qm_erase_pace pace, void *opaque,
                     GError **error)
{
    g_autoptr(qm_vault) v = NULL;
    moved_query q = {.to = moved_to};

    if (!qm__vault_open_backend(params, deadline, &v, error))
        return false;
    q.vault = v;
    return !qm__vault_keeps_images(v) ||
           (v->ops->acquire(v->backend, is_still_moved, &q, deadline, error) &&
            qm__vault_wipe(v, pace, opaque, error));
}
