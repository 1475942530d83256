/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * UEFI variables and the TPM's state in the course of an action.  The order
 * that makes qm__fw_choose() right:
 *
 *  - a node's files are as new as the vault's copy before the record names it;
 *  - they bear the label of a run from before its guest's first instruction on,
 *    or since a restored guest has brought its own;
 *  - a guest runs only after the copy is of this generation;
 *  - a guest that is saved is paused, and its copy complete, before the commit.
 *
 * In between the copy is behind the files by as long as quickmigd, or the next
 * monitor, needs to see a change.  A vault that cannot have them is no reason
 * to trouble a guest that runs: that is said once.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/fail.h"
#include "base/crash.h"
#include "firmware.h"
#include "image/image-pack.h"
#include "engine/engine-private.h"

bool
qm__firmware_is_there(qm_engine *e)
{
    g_auto(qm_firmware) files = {0};

    return !qm__engine_need_xml(e, NULL) ||
           !qm__firmware_parse(e->xml, &files, NULL) || files.nvram != NULL ||
           files.tpm != NULL;
}

bool
qm__firmware_is_taken(qm_engine *e)
{
    g_auto(qm_firmware) files = {0};

    return qm__engine_need_xml(e, NULL) &&
           qm__firmware_parse(e->xml, &files, NULL) && files.tpm != NULL &&
           qm__state_tpm_is_taken(files.tpm);
}

/* --- from the vault ------------------------------------------------------- */

/* For the history: the record's cause, when it says that this node boots it. */
static void
note_doubt(qm_engine *e, const qm_fw_item *item)
{
    char *text =
        e->start.firmware_doubt == NULL
            ? g_strdup_printf("booted; maybe old: %s", item->name)
            : g_strdup_printf("%s, %s", e->start.firmware_doubt, item->name);

    g_free(e->start.firmware_doubt);
    e->start.firmware_doubt = text;
}

static qm_fw_fetch
fetch_of(qm_engine *e, bool load)
{
    return (qm_fw_fetch){.vault = e->vault,
                         .record = e->record,
                         .self = qm__cluster_self(e->cluster)->id,
                         .load = load};
}

static bool
fetch_item(qm_engine *e, const qm_fw_fetch *f, const qm_fw_item *item,
           bool boot, GError **error)
{
    g_autofree char *text = NULL;
    bool doubt;

    if (item->path == NULL)
        return true;
    if (!qm__fw_fetch(f, item, &doubt, &text, error))
        return false;
    QM_CRASH_POINT("firmware-fetched");
    if (text != NULL && (boot || !doubt))
        qm__engine_report(e, "firmware", "%s", text);
    if (boot && doubt)
        note_doubt(e, item);
    return true;
}

static bool
fetch_items(qm_engine *e, const qm_firmware *files, bool boot, GError **error)
{
    qm_fw_item items[QM_FW_ITEMS];
    qm_fw_fetch f = fetch_of(e, !boot);
    g_autoptr(GError) no_key = NULL;
    GError *why = NULL;
    qm_stamp ignored;
    bool ok;

    qm__fw_items(files, items);
    /* Only what is encrypted needs it. */
    if (qm__engine_need_key(e, &no_key))
        f.key = e->image_key;
    /* A file that is there keeps its owner; and libvirt gives it to QEMU
     * anyway, unless it is told not to. */
    if (files->nvram != NULL && !qm__state_look(files->nvram, &ignored, NULL))
        (void) qm__vm_qemu_user(e->vm, qm__engine_call(e, e->t.end), &f.uid,
                                &f.gid, NULL);
    ok = fetch_item(e, &f, &items[0], boot, &why) &&
         fetch_item(e, &f, &items[1], boot, &why);
    if (ok)
        return true;
    if (g_error_matches(why, QM_ERROR, QM_ERROR_KEY) && no_key != NULL)
        g_prefix_error(&why, "%s: ", no_key->message);
    return qm__propagate(error, &why);
}

/* To begin with new ones instead would lock a disk that is sealed to the TPM:
 * that is the administrator's to say. @why is consumed. */
static bool
refuse(qm_engine *e, GError *why, GError **error)
{
    if (g_error_matches(why, QM_ERROR, QM_ERROR_KEY) ||
        g_error_matches(why, QM_ERROR, QM_ERROR_CORRUPT)) {
        g_set_error(error, QM_ERROR, why->code,
                    "%s; if it is permanently lost, quickmig vault edit %s "
                    "--new-firmware boots the guest without it",
                    why->message, qm_vault_get_info(e->vault)->name);
        g_error_free(why);
        return false;
    }
    return qm__propagate(error, &why);
}

bool
qm__firmware_fetch(qm_engine *e, bool boot, GError **error)
{
    g_auto(qm_firmware) files = {0};
    GError *why = NULL;
    bool ok;

    g_clear_pointer(&e->start.firmware_doubt, g_free);
    if (!qm__engine_need_xml(e, error))
        return false;
    ok = qm__firmware_parse(e->xml, &files, &why) &&
         ((files.nvram == NULL && files.tpm == NULL) ||
          fetch_items(e, &files, boot, &why));
    if (ok)
        return true;
    if (boot)
        return refuse(e, why, error);
    qm__engine_report(e, "firmware", "%s", why->message);
    g_error_free(why);
    return true;
}

/* --- into the vault ------------------------------------------------------- */

/* The note, with the paths that the VM has in this generation. */
static bool
need_note(qm_engine *e, qm_fw_note *note, GError **error)
{
    qm_firmware files = {0};
    bool told;

    if (qm__fw_note_read(qm__engine_uuid(e), note) &&
        note->generation == e->record.generation)
        return true;
    told = note->told;
    qm__fw_note_clear(note);
    if (!qm__engine_need_xml(e, error) ||
        !qm__firmware_parse(e->xml, &files, error))
        return false;
    note->generation = e->record.generation;
    note->told = told;
    note->items[0].path = files.nvram;
    note->items[1].path = files.tpm;
    return qm__fw_note_write(qm__engine_uuid(e), note, error);
}

/* The items of a note, which they point to. */
static void
items_of(const qm_fw_note *note, qm_fw_item items[QM_FW_ITEMS])
{
    const qm_firmware files = {note->items[0].path, note->items[1].path};

    qm__fw_items(&files, items);
}

/* It stays on this node.  What the vault has is of an earlier time, and says so
 * from now on. */
static bool
leave_out(qm_engine *e, const qm_fw_item *item, qm_fw_seen *seen,
          const GError *why, GError **error)
{
    if (!qm__fw_outdate(e->vault, item->part, e->record.generation, error))
        return false;
    if (!seen->left_out)
        qm__engine_report(e, "firmware",
                          "WARNING: %s; a boot on another node will not have "
                          "their current contents",
                          why->message);
    seen->left_out = true;
    return true;
}

typedef enum {
    BEGINS, /* or is paused */
    RUNS,
    ENDED, /* if it ran here at all: its start may have been cut off */
} moment;

/* Reading comes first: a vault is not taken for a file that is not ready. */
static bool
copy_item(qm_engine *e, const qm_fw_item *item, moment when, qm_stamp *stamp,
          GError **error)
{
    g_autoptr(GBytes) data = NULL;

    if (!qm__state_read(item->path, item->most, when == RUNS ? qm__now() : 0,
                        &data, stamp, error) ||
        !qm__engine_need_vault(e, qm__engine_call(e, e->t.end), error) ||
        !qm__fw_store(e->vault, item, data, e->record.generation, e->image_key,
                      error))
        return false;
    qm__engine_report(e, "firmware", "%s stored, %zu bytes", item->name,
                      g_bytes_get_size(data));
    return true;
}

static bool
store_item(qm_engine *e, const qm_fw_item *item, qm_fw_seen *seen, moment when,
           GError **error)
{
    const qm_fw_fetch f = fetch_of(e, false);
    g_autoptr(GError) why = NULL;
    bool latest = true;
    qm_stamp stamp;

    if (!qm__state_look(item->path, &stamp, error) ||
        (when == ENDED && !qm__fw_is_latest(&f, item, &latest, error)))
        return false;
    if (!latest)
        return true;
    if (copy_item(e, item, when, &stamp, &why))
        seen->left_out = false;
    else if (!g_error_matches(why, QM_ERROR, QM_ERROR_NO_SPACE))
        return qm__propagate(error, &why);
    else if (!qm__engine_need_vault(e, qm__engine_call(e, e->t.end), error) ||
             !leave_out(e, item, seen, why, error))
        return false;
    QM_CRASH_POINT("firmware-stored");
    qm__fw_label(item, qm__engine_uuid(e), &e->record);
    seen->generation = e->record.generation;
    seen->stamp = stamp;
    return true;
}

/* One that fails does not keep the other one out. */
static bool
store_changed(qm_engine *e, qm_fw_note *note, moment when, GError **error)
{
    qm_fw_item items[QM_FW_ITEMS];
    char mark[QM_KEY_MARK_MAX];
    bool changed = false, ok = true;

    items_of(note, items);
    if (items[0].path == NULL && items[1].path == NULL)
        return true;
    /* Never in the clear instead. */
    if (!qm__engine_need_key(e, error) || !qm__engine_key_mark(e, mark, error))
        return false;
    for (int i = 0; i < QM_FW_ITEMS; i++) {
        qm_fw_seen *seen = &note->items[i];

        if (strcmp(seen->mark, mark) != 0)
            seen->generation = 0; /* with another secret, or none */
        if (!qm__fw_seen_is_due(seen, note->generation))
            continue;
        if (store_item(e, &items[i], seen, when, ok ? error : NULL)) {
            g_strlcpy(seen->mark, mark, sizeof seen->mark);
            changed = true;
        } else {
            ok = false;
        }
    }
    if (ok && changed)
        note->told = false;
    return (!changed ||
            qm__fw_note_write(qm__engine_uuid(e), note, ok ? error : NULL)) &&
           ok;
}

/* Whose generation is it?  Nobody stores what another one's guest has. */
static bool
store(qm_engine *e, moment when, GError **error)
{
    g_auto(qm_fw_note) note = {0};

    if (!qm__fw_ran_here(&e->record, qm__cluster_self(e->cluster)->id))
        return true;
    return need_note(e, &note, error) && store_changed(e, &note, when, error);
}

static void
tell(qm_engine *e, const GError *why)
{
    if (qm__fw_note_first(qm__engine_uuid(e)))
        qm__engine_report(e, "firmware",
                          "WARNING: cannot store UEFI variables or TPM state "
                          "in the vault: %s",
                          why->message);
}

/* Files that are not there yet get their label when they are stored. */
static bool
label(qm_engine *e, GError **error)
{
    qm_fw_item items[QM_FW_ITEMS];
    g_auto(qm_fw_note) note = {0};

    if (!need_note(e, &note, error))
        return false;
    items_of(&note, items);
    for (int i = 0; i < QM_FW_ITEMS; i++)
        if (items[i].path != NULL)
            qm__fw_label(&items[i], qm__engine_uuid(e), &e->record);
    return true;
}

void
qm__firmware_boots(qm_engine *e)
{
    g_autoptr(GError) why = NULL;

    if (!label(e, &why) || !store(e, BEGINS, &why))
        tell(e, why);
}

void
qm__firmware_ended(qm_engine *e)
{
    g_autoptr(GError) why = NULL;

    if (!store(e, ENDED, &why))
        tell(e, why);
}

void
qm__firmware_leaves(qm_engine *e)
{
    uint64_t now = e->record.generation;
    g_autoptr(GError) why = NULL;

    if (!qm__fw_outdate(e->vault, QM_PART_NVRAM, now, &why) ||
        !qm__fw_outdate(e->vault, QM_PART_TPM, now, &why))
        qm__engine_report(e, "firmware", "%s", why->message);
}

void
qm__firmware_renew(qm_engine *e)
{
    uint64_t now = e->record.generation;
    g_autoptr(GError) why = NULL;
    qm_fw_item items[QM_FW_ITEMS];
    g_auto(qm_fw_note) note = {0};
    bool ok = need_note(e, &note, &why);

    items_of(&note, items);
    for (int i = 0; ok && i < QM_FW_ITEMS; i++)
        ok = items[i].path == NULL ||
             qm__fw_restamp(e->vault, items[i].part, now - 1, now, &why);
    QM_CRASH_POINT("firmware-renewed");
    if (!ok)
        tell(e, why);
}

void
qm__firmware_resumed(qm_engine *e)
{
    g_autoptr(GError) why = NULL;

    if (!label(e, &why))
        tell(e, why);
}

bool
qm__firmware_save(qm_engine *e, GError **error)
{
    g_autoptr(GError) why = NULL;

    if (store(e, BEGINS, &why))
        return true;
    if (qm__is_lost(why) || g_error_matches(why, QM_ERROR, QM_ERROR_TIMEOUT))
        return qm__propagate(error, &why);
    tell(e, why);
    return true;
}

void
qm__firmware_watch(qm_engine *e)
{
    g_autoptr(GError) why = NULL;

    if ((e->record.state == QM_STATE_RUNNING || e->migration.link != NULL) &&
        !store(e, RUNS, &why) && !g_error_matches(why, QM_ERROR, QM_ERROR_BUSY))
        tell(e, why);
}
