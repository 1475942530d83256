/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "cli.h"
#include "disks-now.h"
#include "reach.h"

/* --- showing ------------------------------------------------------------- */

char *
cli_disks_now_text(const qm_source_note *note, const qm_source *s,
                   const char *vm)
{
    g_autofree char *since = cli_local_time(note->time_us);
    g_autofree char *remedy = qm__source_remedy(s, vm);
    const char *what = s->snapshot ? "a snapshot" : "a copy";

    if (s->kind == QM_SOURCE_HOST)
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
cli_devices_now(const qm_source_note *note, const qm_record *record)
{
    return note != NULL && record->state == QM_STATE_RUNNING &&
           note->generation == record->generation;
}

char *
cli_disk_added_text(const qm_source_note *note, const qm_source *s)
{
    if (s->element != NULL)
        return g_strdup_printf(
            "disk %s (%s) was attached past quickmig and has no gate: if its "
            "LUN is free, it joins the VM's definition at the next move, stop "
            "or failover",
            s->target, s->source);
    return g_strdup_printf(
        "disk %s (%s) was attached past quickmig%s%s%s: %sits next boot lacks "
        "it",
        s->target, s->source, s->kind == QM_SOURCE_HOST ? ", is on " : "",
        s->kind == QM_SOURCE_HOST ? note->node : "",
        s->kind == QM_SOURCE_HOST ? " only" : "",
        strncmp(s->source, "iscsi:", 6) == 0
            ? "nothing keeps a lost node's writes away from it, and "
            : "");
}

static void
disks_json(JsonBuilder *b, const char *name, const qm_source_note *note,
           const GPtrArray *disks)
{
    json_builder_set_member_name(b, name);
    json_builder_begin_array(b);
    for (guint i = 0; i < disks->len; i++) {
        const qm_source *s = disks->pdata[i];

        json_builder_begin_object(b);
        cli_json_string(b, "disk", s->target);
        cli_json_string(b, "source", s->source);
        cli_json_string(b, "only_on",
                        s->kind == QM_SOURCE_HOST ? note->node : NULL);
        cli_json_bool(b, "snapshot", s->snapshot);
        cli_json_number(b, "since_us", (uint64_t) MAX(note->time_us, 0));
        json_builder_end_object(b);
    }
    json_builder_end_array(b);
}

void
cli_disks_now_json(JsonBuilder *b, const qm_source_note *note)
{
    disks_json(b, "disks_now", note, note->disks);
    disks_json(b, "disks_added", note, note->added);
    json_builder_set_member_name(b, "devices_changed");
    json_builder_begin_array(b);
    for (char **line = note->devices; *line != NULL; line++)
        json_builder_add_string_value(b, *line);
    json_builder_end_array(b);
}

bool
cli_disks_now_movable(const qm_source_note *note, const char *vm,
                      GError **error)
{
    for (guint i = 0; i < note->disks->len; i++) {
        const qm_source *s = note->disks->pdata[i];
        g_autofree char *text = NULL;

        if (s->kind != QM_SOURCE_HOST)
            continue;
        text = cli_disks_now_text(note, s, vm);
        return cli_refuse(error, "%s: %s", vm, text);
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
        return cli_refuse(error,
                          "the VM is %s on %s: wait until that has ended",
                          qm_state_name(record->state), record->owner.name);
    return record->state != QM_STATE_SAVED || !*old ||
           cli_refuse(error, "the VM's saved memory belongs to its present "
                             "disks: quickmig discard first");
}

static bool
change(const cli_options *o, qm_vault *vault, qm_source_note *note,
       GError **error)
{
    g_autoptr(qm_lock) lock = NULL;
    bool old = o->old_disks;
    qm_record record;

    if (!cli_lock_vm(o, qm_vault_get_info(vault)->uuid, &lock, error) ||
        !qm_vault_acquire(vault, may_settle, &old, cli_deadline(o), &record,
                          error))
        return false;
    if (old) {
        /* What has changed since a checkpoint is not known of older disks. */
        g_ptr_array_set_size(note->disks, 0);
        g_strfreev(note->checkpoints);
        note->checkpoints = g_new0(char *, 1);
    } else
        note->ended = record.generation;
    note->generation = record.generation;
    return qm__source_note_write(vault, note, error);
}

bool
cli_vault_settle_disks(const cli_options *o, qm_vault *vault, GString *out,
                       GError **error)
{
    const char *vm = qm_vault_get_info(vault)->name;
    g_autoptr(qm_source_note) note = NULL;
    g_autoptr(GError) why = NULL;
    bool any;

    if (!qm__source_note_read(vault, &note, &why)) {
        if (!o->old_disks ||
            !g_error_matches(why, QM_ERROR, QM_ERROR_CORRUPT)) {
            g_propagate_error(error, g_steal_pointer(&why));
            return false;
        }
        note = qm__source_note_new(); /* a damaged one goes, too */
    }
    any = note->disks->len > 0 || why != NULL;
    if (any && !change(o, vault, note, error))
        return false;
    if (o->json) {
        g_autoptr(JsonBuilder) b = json_builder_new();

        json_builder_begin_object(b);
        cli_json_string(b, "vm", vm);
        cli_json_uuid(b, "uuid", qm_vault_get_info(vault)->uuid);
        cli_json_bool(b, "changed", any);
        json_builder_end_object(b);
        cli_json_print(b, out);
    } else {
        g_string_append_printf(out, "%s starts on the disks %s.\n", vm,
                               !any || o->old_disks ? "of its domain XML"
                                                    : "that were noted last");
    }
    return true;
}
