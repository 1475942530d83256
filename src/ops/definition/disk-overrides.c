/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "base/units.h"
#include "disk-overrides.h"
#include "ops/lookup/vault-access.h"
#include "engine/data/image-stamps.h"
#include "engine/integrity/disk-fingerprints.h"

/* --- showing ------------------------------------------------------------- */

char *
qm__disk_override_text(const qm_source_note *note, const qm_disk *s,
                       const char *vm)
{
    g_autofree char *since = qm__local_time(note->time_us);
    g_autofree char *remedy = qm__source_remedy(s, vm);
    const char *what = s->snapshot ? "a snapshot" : "a copy";

    if (s->place == QM_SOURCE_HOST)
        return g_strdup_printf(
            "disk %s is in %s since %s (%s), on %s only: the "
            "VM can neither leave that node nor survive its "
            "loss with all its data. There: %s",
            s->target, s->source, since, what, note->node, remedy);
    return g_strdup_printf("disk %s is in %s since %s (%s), not on the disk of "
                           "its domain XML",
                           s->target, s->source, since, what);
}

bool
qm__devices_are_current(const qm_source_note *note, const qm_record *record)
{
    return note != NULL && record->state == QM_STATE_RUNNING &&
           note->generation == record->generation;
}

char *
qm__disk_added_text(const qm_source_note *note, const qm_disk *s)
{
    if (s->adoptable != NULL)
        return g_strdup_printf(
            "disk %s (%s) was attached outside quickmig and has no gate: if "
            "its LUN is free, it joins the VM's definition at the next move, "
            "stop or failover",
            s->target, s->source);
    return g_strdup_printf(
        "disk %s (%s) was attached outside quickmig%s%s%s: %sits next boot "
        "lacks it",
        s->target, s->source, s->place == QM_SOURCE_HOST ? ", is on " : "",
        s->place == QM_SOURCE_HOST ? note->node : "",
        s->place == QM_SOURCE_HOST ? " only" : "",
        s->gated ? "nothing blocks a failed node's writes to it, and " : "");
}

bool
qm__disk_overrides_movable(const qm_source_note *note, const char *vm,
                           GError **error)
{
    QM_EACH_IN (const qm_disk, s, note->disks) {
        g_autofree char *text = NULL;

        if (s->place != QM_SOURCE_HOST)
            continue;
        text = qm__disk_override_text(note, s, vm);
        return qm__refuse(error, "%s: %s", vm, text);
    }
    return true;
}

/* --- deciding ------------------------------------------------------------ */

/* An image is continued on the disks that it was saved with. */
static bool
may_settle(const qm_record *record, void *opaque, GError **error)
{
    const bool *old = opaque;

    if (record->state == QM_STATE_SAVING || record->state == QM_STATE_RESTORING)
        return qm__refuse(error,
                          "the VM is %s on %s: wait until that has ended",
                          qm_state_name(record->state), record->owner.name);
    return record->state != QM_STATE_SAVED || !*old ||
           qm__refuse(error, "the VM's saved memory belongs to its present "
                             "disks: quickmig discard first");
}

static bool
change(const qm_op_context *ctx, qm_vault *vault, qm_source_note *note,
       bool old, GError **error)
{
    g_autoptr(qm_lock) lock = NULL;
    qm_record record;

    if (!qm__lock_vm(ctx, qm_vault_get_info(vault)->uuid, &lock, error) ||
        !qm_vault_acquire(vault, may_settle, &old, qm__op_deadline(ctx),
                          &record, error))
        return false;
    if (note->unsure->len > 0 && old) {
        qm__source_note_decide(note, false); /* recorded overlays stay */
    } else if (old) {
        /* What has changed since a checkpoint is not known of older disks. */
        g_ptr_array_set_size(note->disks, 0);
        g_strfreev(note->checkpoints);
        note->checkpoints = g_new0(char *, 1);
    } else {
        qm__source_note_decide(note, true);
        qm__stamps_accept(note, record.generation);
        g_clear_pointer(&note->data.journal, g_strfreev);
    }
    note->generation = record.generation;
    return qm__source_note_write(vault, note, error) &&
           (old || qm__fingerprint_confirm(vault, &record, error));
}

bool
qm__disk_overrides_resolve(const qm_op_context *ctx, qm_vault *vault, bool old,
                           bool *ret_changed, GError **error)
{
    g_autoptr(qm_source_note) note = NULL;
    g_autoptr(GError) why = NULL;
    qm_record record;
    bool any;

    if (!qm_vault_read_record(vault, &record, error))
        return false;
    if (!qm__source_note_read(vault, &note, &why)) {
        if (!old || !g_error_matches(why, QM_ERROR, QM_ERROR_CORRUPT))
            return qm__propagate(error, &why);
        note = qm__source_note_new(); /* replaces a damaged one */
    }
    any = (!old && (note->data.bases != NULL || note->data.journal != NULL ||
                    qm__fingerprint_is_in_doubt(vault, &record))) ||
          note->disks->len > 0 || why != NULL;
    any |= note->unsure->len > 0;
    if (any && !change(ctx, vault, note, old, error))
        return false;
    *ret_changed = any;
    return true;
}
