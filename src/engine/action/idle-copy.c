/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "idle-copy.h"
#include <string.h>
#include "base/cause.h"
#include "base/refuse.h"
#include "engine/data/data-job.h"
#include "domain/edit/marks.h"
#include "engine/definition/copy-edits.h"
#include "engine/state/definition-sync.h"
#include "engine/definition/disk-sources.h"
#include "engine/definition/working-copy.h"
#include "engine/engine-private.h"
#include "engine/firmware/firmware.h"
#include "engine/guest/permit.h"
#include "engine/local.h"
#include "engine/data/image-stamps.h"
#include "engine/data/journal.h"
#include "engine/data/snapshot-check.h"
#include "virt/vm-checkpoints.h"
#include "virt/vm-copy.h"
#include "virt/vm-snapshots.h"
#include "domain/objects.h"
#include "vault/switchover.h"

#define AGREED "idle-agreed" /* note: digest() after the last comparison */

static const char no_increments[] =
    "<domaincheckpoint><name>" QM_NO_INCREMENTS "</name>"
    "<creationTime>1</creationTime></domaincheckpoint>";

/* --- the right ------------------------------------------------------------ */

/* A direct migration passes through OFF, and stays there if it fails. */
static bool
is_recent(const qm_record *record)
{
    return ABS(g_get_real_time() - record->time_us) < 600 * QM_S;
}

static bool
is_stopped(const qm_record *record)
{
    return (record->state == QM_STATE_OFF || record->state == QM_STATE_SAVED) &&
           !(qm__switchover_is_committed(record) && is_recent(record)) &&
           qm__cause_of_record(record->cause) != QM_CAUSE_UNPROTECTED;
}

const char *
qm__idle_holder(const qm_record *record, const qm_source_note *note)
{
    return is_stopped(record) && note->data.held_in == record->generation
               ? note->data.holder
               : NULL;
}

static bool
may_hold(const qm_record *record, void *engine, GError **error)
{
    qm_engine *e = engine;
    bool quorate;

    if (!is_stopped(record) || qm__vm_started(qm__engine_uuid(e)) != 0 ||
        (record->state == QM_STATE_SAVED &&
         !qm__data_job_is_locked(qm__engine_uuid(e))))
        return qm__refuse(
            error, "%s is %s, and libvirt has it only while it runs or is off",
            qm_vault_get_info(e->vault)->name, qm_state_name(record->state));
    return qm__cluster_quorate(e->cluster, &quorate, error) &&
           (quorate || qm__refuse(error, "this partition has no quorum"));
}

static bool
is_holder(qm_engine *e)
{
    return g_strcmp0(qm__idle_holder(&e->record, e->sources),
                     qm__cluster_self(e->cluster)->name) == 0;
}

/* The engine reads a note that it does not understand as an empty one. */
static bool
acquire(qm_engine *e, GError **error)
{
    g_autoptr(qm_source_note) note = NULL;

    return (qm__vault_acquired(e->vault)
                ? may_hold(&e->record, e, error)
                : qm__engine_acquire(e, may_hold, qm__engine_call(e, e->t.work),
                                     error)) &&
           qm__source_note_read(e->vault, &note, error) &&
           qm__sources_reload(e, error);
}

static void
renew_claim(qm_engine *e)
{
    qm_source_note *note = e->sources;

    if (note->generation < e->record.generation) { /* as a start would */
        g_ptr_array_set_size(note->disks, 0);
        g_clear_pointer(&note->data.bases, g_strfreev);
        note->generation = e->record.generation;
    }
    g_free(note->data.holder);
    note->data.holder = g_strdup(qm__cluster_self(e->cluster)->name);
    note->data.held_in = e->record.generation;
    note->data.claim = (uint64_t) g_random_int() << 32 | g_random_int() | 1;
    note->restored = 0;
}

/* --- from the copy to the vault --------------------------------------------
 */

/* Was it made for the vault's claim, with all its snapshots? */
static bool
is_complete(qm_engine *e)
{
    g_auto(qm_copy_state) state = {0};
    g_autofree char *copy = NULL;

    return qm__copy_state_read(qm__engine_uuid(e), &state) &&
           state.claim == e->sources->data.claim &&
           qm__vm_read_copy(e->vm, qm__engine_call(e, e->t.end), &copy, NULL) &&
           copy != NULL;
}

/* A recorded overlay would hide the source that an edit has chosen. */
static void
drop_overridden(qm_engine *e, const char *before)
{
    for (guint i = e->sources->disks->len; i-- > 0;) {
        const qm_disk *s = e->sources->disks->pdata[i];
        g_autoptr(qm_disk) was = qm__disk_named(before, s->target);
        g_autoptr(qm_disk) is = qm__disk_named(e->xml, s->target);

        if (was != NULL && is != NULL &&
            g_strcmp0(was->source, is->source) != 0)
            g_ptr_array_remove_index(e->sources->disks, i);
    }
}

/* Snapshots are listed first: none is then seen without its overlays. */
static bool
store_edits(qm_engine *e, GError **error)
{
    g_autoptr(qm_source_note) now = qm__source_note_new();
    g_autofree char *before = g_strdup(e->xml);
    qm_source_note *note;

    if (!qm__vm_snapshots(e->vm, qm__engine_call(e, e->t.end), &now->snapshots,
                          error))
        return false;
    if (!qm__copy_commit(e, false, now))
        return qm__refuse(error, "an edit through libvirt could not be stored");
    note = e->sources;
    drop_overridden(e, before);
    g_free(note->rejected);
    g_free(note->rejected_of);
    g_free(note->unstored);
    note->rejected = g_steal_pointer(&now->rejected);
    note->rejected_of = g_steal_pointer(&now->rejected_of);
    note->unstored =
        g_strdup(qm__checkpoints_overflow(now->checkpoints, now->snapshots));
    if (note->unstored == NULL) {
        g_free(note->snapshots);
        note->snapshots = g_steal_pointer(&now->snapshots);
    }
    if (!qm__sources_write(e, note, error))
        return false;
    if (strcmp(before, e->xml) != 0) /* else the first monitor does it */
        (void) qm__size_follow_stopped(e->vault, e->resource, e->xml,
                                       qm__engine_call(e, e->t.end), NULL);
    return qm__sources_reload(e, error);
}

/* --- from the images to the vault ------------------------------------------
 */

/* NULL: an image cannot be read, which does not mean that it is lost. */
static GPtrArray *
list_internal(qm_engine *e, const GPtrArray *layers)
{
    g_autoptr(GPtrArray) names = g_ptr_array_new_with_free_func(g_free);

    QM_EACH_IN (const qm_disk, l, layers) {
        g_auto(qm_image_facts) image = {0};

        if (l->path == NULL ||
            !qm__image_inspect(l->path, l->format, qm__engine_call(e, e->t.end),
                               &image, NULL))
            return NULL;
        for (char **name = image.snapshots; *name != NULL; name++)
            g_ptr_array_add(names, g_strdup(*name));
    }
    return g_steal_pointer(&names);
}

static bool
check_images(qm_engine *e, GError **error)
{
    g_autoptr(GPtrArray) layers = NULL, internal = NULL;
    GStrv bases;

    if (!qm__stamps_follow_images(e, error) ||
        !qm__engine_layers(e, NULL, &layers, error))
        return false;
    if (e->sources->snapshots == NULL && e->sources->data.bases == NULL &&
        layers->len <= 1)
        return true;
    /* The right base may be put back, and with it the rest of the chain. */
    if (qm__stamps_check(e, NULL))
        internal = list_internal(e, layers);
    if (internal == NULL)
        return true;
    if (qm__snapshots_check(e, layers, internal, &e->sources->snapshots))
        qm__idle_withdraw(e);
    bases = qm__stamps_take(e, layers, true);
    g_strfreev(e->sources->data.bases);
    e->sources->data.bases = bases;
    return qm__sources_write(e, e->sources, error);
}

/* --- from the vault to the copy --------------------------------------------
 */

static bool
define(qm_engine *e, GError **error)
{
    g_auto(GStrv) snapshots = qm__snapshots_unpack(e->sources->snapshots);
    g_auto(qm_copy_state) state = {0};
    g_autofree char *name = NULL;
    bool fresh;

    (void) qm__copy_state_read(qm__engine_uuid(e), &state);
    name = qm__object_name(state.seen);
    fresh = !is_complete(e) || g_strcmp0(name, e->dom->name) != 0;
    if (fresh) {
        qm__idle_withdraw(e);
        qm__copy_state_clear(&state);
        state = (qm_copy_state){0};
        if (!qm__hook_activate(e->params.hypervisor, e->xml, e->t.work))
            return qm__refuse(error, "libvirt has not loaded quickmig's hook");
        if (!qm__firmware_fetch(e, true, error))
            return false;
    }
    if (!qm__copy_update(e, e->sources, &state, error))
        return false;
    for (char **s = snapshots; fresh && *s != NULL; s++)
        if (!qm__vm_know_snapshot(e->vm, *s, qm__engine_call(e, e->t.end),
                                  error))
            return false;
    if (fresh && g_strv_length(e->sources->checkpoints) > 1 &&
        e->sources->data.backup_us == 0 &&
        !qm__vm_know_checkpoint(e->vm, no_increments,
                                qm__engine_call(e, e->t.end), error))
        return false;
    state.claim = e->sources->data.claim;
    return qm__copy_state_write(qm__engine_uuid(e), &state, error);
}

/* --- all of it --------------------------------------------------------------
 */

static char *
digest(qm_engine *e, const char *summary)
{
    g_autofree char *note = qm__source_note_out(e->sources);
    g_autofree char *all = g_strconcat(e->xml, note, summary, NULL);

    return g_compute_checksum_for_string(G_CHECKSUM_SHA256, all, -1);
}

static char *
summarize(qm_engine *e)
{
    char *summary = NULL;

    return qm__vm_summary(e->vm, qm__engine_call(e, e->t.end), &summary, NULL)
               ? summary
               : g_strdup("none");
}

/* Without these notes, the comparison is only repeated. */
static void
remember(qm_engine *e, const char *summary)
{
    g_autofree char *agreed = digest(e, summary);

    (void) qm__note_write(qm__engine_uuid(e), AGREED, agreed, NULL);
    (void) qm__note_write(qm__engine_uuid(e), QM_NOTE_IDLE, summary, NULL);
}

/* A restore must work even if libvirt cannot define the VM here. */
static bool
compare(qm_engine *e, GError **error)
{
    g_autofree char *summary = summarize(e);
    g_autoptr(GError) why = NULL;
    bool complete = is_complete(e);

    if (!qm__data_job_recover(e, error))
        return false;
    if (e->record.state == QM_STATE_OFF &&
        ((complete && !store_edits(e, error)) ||
         (qm__journal_can_run(e->sources->data.journal, NULL) &&
          !qm__journal_run(e, error)) ||
         !check_images(e, error)))
        return false;
    if (!define(e, &why)) {
        qm__engine_report(e, "definition", "cannot define it in libvirt: %s",
                          why->message);
        qm__idle_withdraw(e);
    }
    if (!complete) { /* nobody can have edited it */
        g_free(summary);
        summary = summarize(e);
    }
    remember(e, summary);
    return true;
}

bool
qm__idle_commit(qm_engine *e, GError **error)
{
    qm__idle_withdraw(e);
    renew_claim(e);
    if (!qm__sources_write(e, e->sources, error) || !compare(e, error))
        return false;
    qm__definition_publish(e->vault, e->resource);
    return true;
}

bool
qm__idle_claim(qm_engine *e, GError **error)
{
    return acquire(e, error) &&
           (is_holder(e) ? compare(e, error) : qm__idle_commit(e, error));
}

/* Acquiring the vault could disturb a start on another node. */
static bool
is_unchanged(qm_engine *e)
{
    g_autofree char *agreed = qm__note_read(qm__engine_uuid(e), AGREED);
    g_autofree char *summary = summarize(e), *now = digest(e, summary);

    if (g_strcmp0(agreed, now) != 0 ||
        qm__data_job_is_orphaned(qm__engine_uuid(e)))
        return false;
    remember(e, summary);
    return true;
}

void
qm__idle_sync(qm_engine *e)
{
    g_auto(qm_copy_state) state = {0};
    g_autoptr(GError) why = NULL;

    if (qm__copy_state_read(qm__engine_uuid(e), &state) && state.claim != 0 &&
        may_hold(&e->record, e, NULL) && qm__sources_reload(e, &why) &&
        is_holder(e) &&
        (is_unchanged(e) ||
         (acquire(e, &why) && is_holder(e) && compare(e, &why))))
        return;
    if (why != NULL)
        qm__engine_report(e, "definition", "%s", why->message);
    qm__idle_withdraw(e);
}

void
qm__idle_withdraw(qm_engine *e)
{
    qm__copy_remove(e, qm__engine_uuid(e), e->t.end);
}

bool
qm__idle_exists(const uint8_t *uuid)
{
    g_auto(qm_copy_state) state = {0};
    g_auto(qm_local) note = {0};

    if (!qm__copy_state_read(uuid, &state))
        return false;
    if (state.claim != 0)
        return true;
    return !qm__local_find_vm(uuid, &note) && qm__vm_started(uuid) == 0;
}

/* A definition without the mark is the administrator's by now. */
void
qm__idle_discard(const uint8_t *uuid, const char *hypervisor)
{
    g_autoptr(qm_engine) e = qm__engine_new(&(qm_engine_setup){
        .params = qm__config_params(NULL), .action = "undefine"});
    g_autofree char *copy = NULL;

    e->params.hypervisor = hypervisor;
    if (!qm__engine_try_lock_vm(e, uuid) || !qm__idle_exists(uuid) ||
        !qm__engine_reconnect(e, uuid, NULL) ||
        !qm__vm_read_copy(e->vm, qm__engine_call(e, e->t.end), &copy, NULL))
        return;
    if (copy != NULL && qm__mark_is_set(copy, QM_MARK_COPY))
        qm__copy_remove(e, uuid, e->t.end);
    else
        qm__copy_state_remove(uuid);
}
