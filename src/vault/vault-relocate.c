/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: a VM never has two valid vaults.  The copy gets its superblock
 * only after the original's was replaced by the copy's address.  No release
 * opens either of them in between.
 */
#include "config.h"
#include <string.h>
#include "base/crash.h"
#include "part.h"
#include "vault-format.h"
#include "vault-internal.h"
#include "vault-relocate.h"

static bool
read_superblock(qm_vault *v, uint8_t *buf, GError **error)
{
    return qm__vault_read_area(v, QM_AREA_SUPERBLOCK, 0, buf,
                               QM_SUPERBLOCK_SIZE, error);
}

/* --- copy ---------------------------------------------------------------- */

typedef struct {
    qm_vault *to;
    const qm_vault_info *info;
    const qm_record *record;
    bool force;
} copy_query;

/* An interrupted copy, or an earlier vault of the same VM, is replaced. */
static bool
may_overwrite(void *opaque, GError **error)
{
    const copy_query *q = opaque;
    qm_record old;

    q->to->info = *q->info;
    if (qm__vault_read_copies(q->to, &old, NULL) &&
        old.image_id <= q->record->image_id)
        return true;
    return qm__vault_check_replaceable(q->to, q->force, &old, error);
}

static bool
copy_area(qm_vault *from, qm_vault *to, qm_area area, size_t length,
          GError **error)
{
    g_autofree uint8_t *buf = g_malloc(length);

    return qm__vault_read_area(from, area, 0, buf, length, error) &&
           qm__vault_write_area(to, area, 0, buf, length, error);
}

static bool
copy_parts(qm_vault *from, qm_vault *to, GError **error)
{
    for (qm_part part = 0; part < QM_PART_COUNT; part++) {
        g_autoptr(GBytes) data = NULL;
        const void *bytes = "";
        uint64_t generation;
        gsize length = 0;

        if (!qm__part_read(from, part, &data, &generation, error))
            return false;
        if (data != NULL)
            bytes = g_bytes_get_data(data, &length);
        if (!qm__part_write(to, part, bytes, length, generation, error))
            return false;
    }
    return true;
}

bool
qm__vault_copy(qm_vault *from, const qm_record *record,
               const qm_vault_params *to, bool force, int64_t deadline,
               GError **error)
{
    copy_query q = {.info = &from->info, .record = record, .force = force};
    uint8_t superblock[QM_SUPERBLOCK_SIZE];
    g_autoptr(qm_vault) v = NULL;
    g_autofree char *xml = NULL;
    qm_vault_info info;

    /* An earlier attempt's commit may have arrived since @from was opened. */
    if (!read_superblock(from, superblock, error) ||
        !qm__superblock_in(superblock, &info, error) ||
        !qm_vault_read_xml(from, &xml, error) ||
        !qm__vault_open_backend(to, deadline, &v, error))
        return false;
    q.to = v;
    if (!v->ops->acquire(v->backend, may_overwrite, &q, deadline, error))
        return prefix(v, error);
    v->info = from->info;
    if (!qm__vault_erase(v, QM_AREA_SUPERBLOCK, QM_SUPERBLOCK_SIZE, error) ||
        !qm__vault_write_copies(v, record, error))
        return prefix(v, error);
    return qm_vault_write_xml(v, xml, error) &&
           copy_area(from, v, QM_AREA_DISKS, QM_DISKS_SIZE, error) &&
           copy_area(from, v, QM_AREA_HISTORY, HISTORY_LENGTH, error) &&
           copy_parts(from, v, error);
}

/* --- forward ------------------------------------------------------------- */

bool
qm__vault_forward(qm_vault *from, const char *address, GError **error)
{
    static const uint8_t nothing[QM_RECORD_SIZE];
    char text[QM_SUPERBLOCK_SIZE] = {0};

    if (!qm__forward_out(&from->info, address, text))
        return qm__fail(error, QM_ERROR_INVALID, "the address %s is too long",
                        address);
    if (!qm__vault_write_area(from, QM_AREA_SUPERBLOCK, 0, text, sizeof text,
                              error))
        return false;
    QM_CRASH_POINT("vault-forwarded");
    /* For processes that have it open: they read the record to acquire it. */
    for (unsigned i = 0; i < COPIES; i++)
        if (!qm__vault_write_area(from, QM_AREA_RECORD, i, nothing,
                                  sizeof nothing, error))
            return false;
    return true;
}

bool
qm__vault_forwarded(const qm_vault_params *params, int64_t deadline,
                    char **ret_address, qm_vault_info *ret_info, GError **error)
{
    uint8_t superblock[QM_SUPERBLOCK_SIZE];
    g_autoptr(qm_vault) v = NULL;

    if (!qm__vault_open_backend(params, deadline, &v, error) ||
        !read_superblock(v, superblock, error))
        return false;
    *ret_address = qm__forward_in(superblock, ret_info);
    return true;
}

/* --- activate ------------------------------------------------------------ */

static bool
has_record(void *vault, GError **error)
{
    qm_record record;

    return qm__vault_read_copies(vault, &record, error);
}

bool
qm__vault_activate(const qm_vault_params *params, const qm_vault_info *info,
                   int64_t deadline, GError **error)
{
    g_autoptr(qm_vault) v = NULL;

    if (!qm__vault_open_backend(params, deadline, &v, error))
        return false;
    v->info = *info;
    return (v->ops->acquire(v->backend, has_record, v, deadline, error) &&
            v->ops->room(v->backend, &v->info.size, &v->info.image_capacity,
                         error) &&
            qm__vault_write_superblock(v, error)) ||
           prefix(v, error);
}
