/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Formatting and rebuilding a vault.  The superblock is erased first and
 * written last, so an interrupted attempt leaves no vault rather than part of
 * one.
 */
#include "config.h"
#include <string.h>
#include <uuid/uuid.h>
#include "base/uuid-text.h"
#include "definition.h"
#include "part.h"
#include "vault-format.h"
#include "vault-internal.h"
#include "vault-relocate.h"

#define CREATED "vault created"

/* --- format -------------------------------------------------------------- */

static bool
is_zero(const uint8_t *buf, size_t length)
{
    return buf[0] == 0 && memcmp(buf, buf + 1, length - 1) == 0;
}

/* File systems and partition tables leave something in one of these places
 * (btrfs at 64 KiB). */
static bool
is_unused(qm_vault *v, const uint8_t *superblock, bool *ret_unused,
          GError **error)
{
    uint8_t buf[COPIES][QM_RECORD_SIZE];

    for (unsigned i = 0; i < COPIES; i++)
        if (!v->ops->read(v->backend, QM_AREA_RECORD, i, buf[i], sizeof buf[i],
                          error))
            return false;
    *ret_unused =
        is_zero(superblock, QM_SUPERBLOCK_SIZE) && is_zero(buf[0], sizeof buf);
    return true;
}

/* What is there already, and may it go?  @ret_old: the record of an older
 * vault, whose counters have to go on. */
bool
qm__vault_check_replaceable(qm_vault *v, bool force, qm_record *ret_old,
                            GError **error)
{
    uint8_t buf[QM_SUPERBLOCK_SIZE];
    g_autoptr(GError) why = NULL;
    g_autofree char *moved_to = NULL;
    qm_vault_info former;
    bool unused;

    memset(ret_old, 0, sizeof *ret_old);
    if (!v->ops->read(v->backend, QM_AREA_SUPERBLOCK, 0, buf, sizeof buf,
                      error) ||
        !is_unused(v, buf, &unused, error))
        return false;
    moved_to = qm__forward_in(buf, &former);
    if (unused || moved_to != NULL)
        return true;
    if (!qm__superblock_in(buf, &v->info, &why)) {
        /* Of a newer vault it cannot be told whether its VM runs. */
        if (g_error_matches(why, QM_ERROR, QM_ERROR_FORMAT))
            return qm__propagate(error, &why);
        if (force)
            return true;
        return qm__fail(error, QM_ERROR_REFUSED,
                        "it is not empty (%s); --force overwrites it",
                        why->message);
    }
    if (!force)
        return qm__fail(
            error, QM_ERROR_REFUSED,
            "it is the vault of VM \"%s\" (%s); --force replaces it",
            v->info.name, QM_UUID_TEXT(v->info.uuid));
    if (!qm__vault_read_copies(v, ret_old, &why)) {
        if (g_error_matches(why, QM_ERROR, QM_ERROR_CORRUPT) ||
            g_error_matches(why, QM_ERROR, QM_ERROR_MISMATCH))
            return true; /* nothing worth keeping */
        return qm__propagate(error, &why);
    }
    if (ret_old->state != QM_STATE_OFF)
        return qm__fail(error, QM_ERROR_REFUSED,
                        "VM \"%s\" is %s; stop it, or discard its saved state, "
                        "first",
                        v->info.name, qm_state_name(ret_old->state));
    return true;
}

typedef struct {
    qm_vault *vault;
    const uint8_t *uuid;
    bool force;
    qm_record old;
} format_query;

/* No superblock yet, and this VM's very first record: nothing can be lost. */
static bool
was_interrupted(format_query *q)
{
    qm_vault *v = q->vault;
    uint8_t buf[QM_SUPERBLOCK_SIZE];

    memcpy(v->info.uuid, q->uuid, QM_UUID_LEN);
    return qm__vault_read_area(v, QM_AREA_SUPERBLOCK, 0, buf, sizeof buf,
                               NULL) &&
           is_zero(buf, sizeof buf) &&
           qm__vault_read_copies(v, &q->old, NULL) &&
           q->old.state == QM_STATE_OFF && strcmp(q->old.cause, CREATED) == 0;
}

static bool
may_format(void *opaque, GError **error)
{
    format_query *q = opaque;

    return was_interrupted(q) ||
           qm__vault_check_replaceable(q->vault, q->force, &q->old, error);
}

/* Nothing of another VM stays; most vaults have none to clear. */
static bool
clear_parts(qm_vault *v, GError **error)
{
    static const qm_area areas[] = {QM_AREA_SOURCES, QM_AREA_NVRAM, QM_AREA_TPM,
                                    QM_AREA_FINGERPRINT, QM_AREA_SECRET};
    static const uint8_t nothing[QM_PART_HEADER];

    for (unsigned i = 0; i < 2 * G_N_ELEMENTS(areas); i++) {
        uint8_t header[QM_PART_HEADER];

        if (!v->ops->read(v->backend, areas[i / 2], i % 2, header,
                          sizeof header, error) ||
            (memcmp(header, nothing, sizeof nothing) != 0 &&
             !v->ops->write(v->backend, areas[i / 2], i % 2, nothing,
                            sizeof nothing, error)))
            return false;
    }
    return true;
}

bool
qm__vault_erase(qm_vault *v, qm_area area, size_t length, GError **error)
{
    g_autofree uint8_t *zeros = g_malloc0(length);

    return v->ops->write(v->backend, area, 0, zeros, length, error);
}

bool
qm__vault_write_superblock(qm_vault *v, GError **error)
{
    uint8_t buf[QM_SUPERBLOCK_SIZE] = {0};

    qm__superblock_out(&v->info, buf);
    return v->ops->write(v->backend, QM_AREA_SUPERBLOCK, 0, buf, sizeof buf,
                         error);
}

static bool
write_all(qm_vault *v, const qm_record *old, const char *xml, GError **error)
{
    qm_record record = {
        .state = QM_STATE_OFF,
        .sequence = old->sequence + 1,
        .generation = old->generation,
        .time_us = g_get_real_time(),
        .key = v->backend->key,
        .cause = CREATED,
    };
    qm_history entry = {.time_us = record.time_us,
                        .sequence = record.sequence,
                        .generation = record.generation,
                        .cause = CREATED};

    /* Ids of images never come back, not even on a vault made anew: what is
     * left of older images must never pass for one of a later save. */
    record.image_id = MAX(old->image_id + 1, (uint64_t) record.time_us);
    return qm__vault_erase(v, QM_AREA_SUPERBLOCK, QM_SUPERBLOCK_SIZE, error) &&
           qm_vault_write_xml(v, xml, error) &&
           qm__vault_write_copies(v, &record, error) &&
           qm__vault_erase(v, QM_AREA_DISKS, QM_DISKS_SIZE, error) &&
           clear_parts(v, error) &&
           qm__vault_erase(v, QM_AREA_HISTORY, HISTORY_LENGTH, error) &&
           qm_vault_append_history(v, &entry, error) &&
           qm__vault_write_superblock(v, error);
}

bool
qm_vault_format(const qm_vault_params *params, const uint8_t *vm_uuid,
                const char *vm_name, const char *xml, bool force,
                int64_t deadline, GError **error)
{
    g_autoptr(qm_vault) v = NULL;
    format_query query = {.uuid = vm_uuid, .force = force};

    if (vm_name[0] == '\0' || strlen(vm_name) >= QM_NAME_MAX ||
        uuid_is_null(vm_uuid))
        return qm__fail(error, QM_ERROR_INVALID,
                        "VM \"%s\": a UUID and a name of 1 to %d bytes are "
                        "needed",
                        vm_name, QM_NAME_MAX - 1);
    if (!qm__vault_open_backend(params, deadline, &v, error))
        return false;
    query.vault = v;
    if (!v->ops->acquire(v->backend, may_format, &query, deadline, error))
        return prefix(v, error);
    memcpy(v->info.uuid, vm_uuid, QM_UUID_LEN);
    memset(v->info.name, 0, sizeof v->info.name);
    g_strlcpy(v->info.name, vm_name, sizeof v->info.name);
    if (!v->ops->room(v->backend, &v->info.size, &v->info.image_capacity,
                      error) ||
        !write_all(v, &query.old, xml, error))
        return prefix(v, error);
    return true;
}

/* --- rebuild ------------------------------------------------------------- */

typedef struct {
    qm_vault *vault;
    const qm_rebuild *how;
    qm_record old; /* zero: no record of this VM is left */
} rebuild_query;

/* A superblock that can be read must be this VM's, in a known format. */
static bool
check_superblock(const qm_vault *v, const uint8_t *buf, bool *ret_own,
                 GError **error)
{
    g_autoptr(GError) why = NULL;
    qm_vault_info info;

    *ret_own = qm__superblock_in(buf, &info, &why);
    if (g_error_matches(why, QM_ERROR, QM_ERROR_FORMAT))
        return qm__propagate(error, &why);
    if (!*ret_own || memcmp(info.uuid, v->info.uuid, QM_UUID_LEN) == 0)
        return true;
    return qm__fail(error, QM_ERROR_REFUSED,
                    "it is the vault of another VM, \"%s\"", info.name);
}

static bool
may_rebuild(void *opaque, GError **error)
{
    rebuild_query *q = opaque;
    qm_vault *v = q->vault;
    uint8_t buf[QM_SUPERBLOCK_SIZE];
    g_autoptr(GError) why = NULL;
    bool own, unused;

    if (!qm__vault_read_area(v, QM_AREA_SUPERBLOCK, 0, buf, sizeof buf,
                             error) ||
        !check_superblock(v, buf, &own, error) ||
        !is_unused(v, buf, &unused, error))
        return false;
    if (qm__vault_read_copies(v, &q->old, &why))
        return q->how->right(&q->old, q->how->opaque, error);
    if (!g_error_matches(why, QM_ERROR, QM_ERROR_CORRUPT))
        return qm__propagate(error, &why);
    if (own || unused || q->how->force)
        return true;
    return qm__fail(error, QM_ERROR_REFUSED,
                    "it holds data that is not a vault: check that this is the "
                    "right storage; --force overwrites it");
}

/* History, UEFI variables and TPM state stay if they are this VM's. */
static bool
write_rebuilt(qm_vault *v, const qm_rebuild *how, const qm_record *old,
              GError **error)
{
    qm_record record = how->record;

    record.image_id =
        MAX(MAX(old->image_id, how->definition->record.image_id) + 1,
            (uint64_t) record.time_us);
    v->sequence = MAX(v->sequence, how->definition->record.sequence);
    return qm__vault_erase(v, QM_AREA_SUPERBLOCK, QM_SUPERBLOCK_SIZE, error) &&
           (old->sequence > 0 ||
            qm__vault_erase(v, QM_AREA_HISTORY, HISTORY_LENGTH, error)) &&
           qm__definition_write_notes(how->definition, v, record.generation,
                                      error) &&
           qm__vault_change_xml(v, how->self, &record, how->definition->xml,
                                record.cause, error) &&
           qm__vault_write_superblock(v, error);
}

bool
qm__vault_rebuild(const qm_vault_params *params, const qm_rebuild *how,
                  int64_t deadline, GError **error)
{
    g_autoptr(qm_vault) v = NULL;
    rebuild_query query = {.how = how};

    if (!qm__vault_open_backend(params, deadline, &v, error))
        return false;
    query.vault = v;
    memcpy(v->info.uuid, how->definition->uuid, QM_UUID_LEN);
    g_strlcpy(v->info.name, how->definition->name, sizeof v->info.name);
    if (!v->ops->acquire(v->backend, may_rebuild, &query, deadline, error) ||
        !v->ops->room(v->backend, &v->info.size, &v->info.image_capacity,
                      error))
        return prefix(v, error);
    return write_rebuilt(v, how, &query.old, error);
}
