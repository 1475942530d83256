/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * UEFI variables and TPM state on their way between a node's files and the
 * vault.  A copy takes the place of files only where qm__fw_choose() says so.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/fail.h"
#include "firmware.h"
#include "image/image-pack.h"

#define NVRAM_MOST (64u << 20) /* AArch64's flash */
#define TPM_MOST   (4u << 20)

bool
qm__fw_ran_here(const qm_record *record, uint32_t self)
{
    return record->owner.id == self && record->owner.id != 0 &&
           record->state != QM_STATE_SAVED &&
           record->state != QM_STATE_RESTORING;
}

void
qm__fw_items(const qm_firmware *files, qm_fw_item items[QM_FW_ITEMS])
{
    items[0] = (qm_fw_item){QM_PART_NVRAM, "UEFI variables", files->nvram,
                            NVRAM_MOST, QM_PART_NVRAM_MAX - QM_PART_HEADER};
    items[1] = (qm_fw_item){QM_PART_TPM, "TPM state", files->tpm, TPM_MOST,
                            QM_PART_TPM_MAX - QM_PART_HEADER};
}

/* --- labels --------------------------------------------------------------- */

/* swtpm replaces its file, and a label would go with it. */
static char *
label_place(const qm_fw_item *item)
{
    return item->part == QM_PART_TPM ? g_path_get_dirname(item->path)
                                     : g_strdup(item->path);
}

static qm_run_label
label_of(const uint8_t *vm_uuid, const qm_record *record)
{
    qm_run_label label = {.generation = record->generation};

    memcpy(label.vm, vm_uuid, QM_UUID_LEN);
    memcpy(label.boot, record->owner.boot, QM_UUID_LEN);
    return label;
}

void
qm__fw_label(const qm_fw_item *item, const uint8_t *vm_uuid,
             const qm_record *record)
{
    g_autofree char *place = label_place(item);
    const qm_run_label label = label_of(vm_uuid, record);

    /* Else a power cut may leave the label and take what it speaks of. */
    if (qm__state_sync(item->path))
        qm__state_set_label(place, &label);
}

static void
look_at_label(const qm_fw_fetch *f, const qm_fw_item *item, qm_fw_facts *facts)
{
    g_autofree char *place = label_place(item);
    const qm_run_label last =
        label_of(qm_vault_get_info(f->vault)->uuid, &f->record);
    qm_run_label label;

    facts->labels = qm__state_get_label(place, &label);
    if (label.generation == 0 || memcmp(label.vm, last.vm, QM_UUID_LEN) != 0)
        return;
    facts->same_run = memcmp(&label, &last, sizeof label) == 0;
    facts->no_older = facts->kept && label.generation >= facts->kept_at;
}

/* --- from the vault ------------------------------------------------------- */

/* Is that what the file has already?  Or will it do? */
static bool
is_same(const qm_fw_fetch *f, const qm_fw_item *item, GBytes *data)
{
    g_autoptr(GBytes) have = NULL;
    qm_stamp now;

    if (f->load)
        return qm__state_look(item->path, &now, NULL) &&
               now.size == g_bytes_get_size(data);
    return qm__state_read(item->path, item->most, 0, &have, &now, NULL) &&
           g_bytes_equal(have, data);
}

static bool
put(const qm_fw_fetch *f, const qm_fw_item *item, GBytes *packed, bool aside,
    bool *ret_changed, GError **error)
{
    g_autoptr(GBytes) data = NULL;
    uid_t uid = f->uid;
    gid_t gid = f->gid;

    if (!qm__unpack(f->key, qm_vault_get_info(f->vault)->uuid, item->part,
                    packed, item->most, &data, error))
        return false;
    *ret_changed = !is_same(f, item, data);
    if (!*ret_changed)
        return true;
    if (item->part == QM_PART_TPM)
        qm__state_swtpm_user(&uid, &gid);
    return qm__state_write(item->path, data, uid, gid, aside, error);
}

bool
qm__fw_write(const qm_fw_item *item, GBytes *data, GError **error)
{
    uid_t uid = 0; /* libvirt gives the variables to QEMU */
    gid_t gid = 0;

    if (item->part == QM_PART_TPM)
        qm__state_swtpm_user(&uid, &gid);
    return is_same(&(qm_fw_fetch){0}, item, data) ||
           qm__state_write(item->path, data, uid, gid, true, error);
}

static char *
describe(const qm_fw_item *item, qm_fw_source source, const qm_fw_facts *facts,
         bool changed, bool doubt)
{
    g_autofree char *old =
        doubt ? g_strdup_printf(", maybe old: the vault did not get all of "
                                "the VM's last run (generation %" PRIu64 ")",
                                facts->record_at)
              : g_strdup("");

    if (source == QM_FW_VAULT && (changed || doubt))
        return g_strdup_printf("%s from the vault (generation %" PRIu64 ")%s",
                               item->name, facts->kept_at, old);
    if (!doubt)
        return NULL;
    return source == QM_FW_HERE
               ? g_strdup_printf("%s of this node%s", item->name, old)
               : g_strdup_printf("%s: neither this node nor the vault has any, "
                                 "the guest starts with new ones",
                                 item->name);
}

/* Nodes that share the file have the newest one, and perhaps a guest that uses
 * it.  A guest that is loaded brings its TPM along. */
static bool
will_do(const qm_fw_fetch *f, const qm_fw_item *item)
{
    qm_stamp ignored;

    return (f->load && item->part == QM_PART_TPM) ||
           (qm__state_look(item->path, &ignored, NULL) &&
            qm__state_is_shared(item->path));
}

/* @ret_packed: the vault's copy; NULL: it has none. */
static bool
look(const qm_fw_fetch *f, const qm_fw_item *item, qm_fw_facts *ret,
     GBytes **ret_packed, GError **error)
{
    qm_fw_facts facts = {.record_at = f->record.generation,
                         .ran_here = qm__fw_ran_here(&f->record, f->self)};
    qm_stamp ignored;

    if (!qm__part_read(f->vault, item->part, ret_packed, &facts.kept_at, error))
        return false;
    facts.outdated = (facts.kept_at & QM_PART_OUTDATED) != 0;
    facts.kept_at &= ~QM_PART_OUTDATED;
    facts.here = qm__state_look(item->path, &ignored, NULL);
    facts.kept = *ret_packed != NULL;
    look_at_label(f, item, &facts);
    *ret = facts;
    return true;
}

bool
qm__fw_is_latest(const qm_fw_fetch *f, const qm_fw_item *item, bool *ret,
                 GError **error)
{
    g_autoptr(GBytes) ignored = NULL;
    qm_fw_facts facts;
    bool doubt;

    if (!look(f, item, &facts, &ignored, error))
        return false;
    *ret = qm__fw_choose(&facts, &doubt) == QM_FW_HERE;
    return true;
}

bool
qm__fw_fetch(const qm_fw_fetch *f, const qm_fw_item *item, bool *ret_doubt,
             char **ret_text, GError **error)
{
    g_autoptr(GBytes) packed = NULL;
    bool changed = false;
    qm_fw_source source;
    qm_fw_facts facts;

    *ret_doubt = false;
    *ret_text = NULL;
    if (will_do(f, item))
        return true;
    if (!look(f, item, &facts, &packed, error))
        return false;
    source = qm__fw_choose(&facts, ret_doubt);
    if (source == QM_FW_VAULT &&
        !put(f, item, packed, facts.here && *ret_doubt, &changed, error))
        return qm__fail_prefixed(error, "%s in the vault: ", item->name);
    *ret_text = describe(item, source, &facts, changed, *ret_doubt);
    return true;
}

/* --- into the vault ------------------------------------------------------- */

bool
qm__fw_store(qm_vault *vault, const qm_fw_item *item, GBytes *data,
             uint64_t generation, const qm_image_key *key, GError **error)
{
    g_autoptr(GBytes) packed = NULL;
    const void *from;
    size_t length;

    if (!qm__pack(key, qm_vault_get_info(vault)->uuid, item->part, data,
                  &packed, error))
        return qm__fail_prefixed(error, "%s: ", item->name);
    from = g_bytes_get_data(packed, &length);
    if (length <= item->room)
        return qm__part_write(vault, item->part, from, length, generation,
                              error);
    return qm__fail(error, QM_ERROR_NO_SPACE,
                    "%s: %zu bytes, compressed; the vault has space for %zu",
                    item->name, length, item->room);
}

/* No guest has run since, or it is no copy of what has: so the contents stay.
 */
bool
qm__fw_restamp(qm_vault *vault, qm_part part, uint64_t from, uint64_t to,
               GError **error)
{
    uint64_t generation;
    g_autoptr(GBytes) packed = NULL;
    const void *data;
    size_t length;

    if (!qm__part_read(vault, part, &packed, &generation, error))
        return false;
    if (packed == NULL || generation != from)
        return true;
    data = g_bytes_get_data(packed, &length);
    return qm__part_write(vault, part, data, length, to, error);
}

bool
qm__fw_outdate(qm_vault *vault, qm_part part, uint64_t generation,
               GError **error)
{
    return qm__fw_restamp(vault, part, generation,
                          generation | QM_PART_OUTDATED, error);
}
