/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * "virsh ... --config" raises no event, so each look compares the copy with
 * what it was.  A copy that has only been edited is not defined again: that
 * could overwrite the next edit.
 *
 * Invariant: only a copy that this node has made in the record's generation is
 * ever stored.  Any other edit ends in a file, never in the vault.
 */
#include "config.h"
#include <unistd.h>
#include <string.h>
#include "base/fail.h"
#include "base/refuse.h"
#include "engine/state/definition-sync.h"
#include "domain/iscsi/gates.h"
#include "domain/edit/marks.h"
#include "domain/pending.h"
#include "copy-edits.h"
#include "engine/definition/hotplug/iscsi/ungated-luns.h"
#include "disk-sources.h"
#include "virt/vm-busy.h"
#include "virt/vm-copy.h"
#include "virt/vm-define.h"
#include "engine/guest/permit.h"
#include "working-copy.h"
#include "engine/access/iscsi/lun-release.h"

static char *
checksum(const char *xml)
{
    return g_compute_checksum_for_string(G_CHECKSUM_SHA256, xml, -1);
}

static void
replace(char **text, char *next)
{
    g_free(*text);
    *text = next;
}

static bool
is_current(const qm_engine *e, const qm_copy_state *state)
{
    return state->generation == e->record.generation && state->seen != NULL;
}

/* For a copy that is about to be replaced or undefined. */
static bool
keep_unstored(qm_engine *e, const uint8_t *uuid, const char *copy,
              const qm_copy_state *state, GError **error)
{
    g_autofree char *path = qm__rejected_path(uuid);

    if (copy == NULL ||
        (state->seen != NULL ? !qm__definitions_differ(state->seen, copy)
                             : qm__mark_is_set(copy, QM_MARK_COPY)))
        return true;
    if (!qm__rejected_keep(uuid, copy, error))
        return false;
    qm__engine_report(e, "definition",
                      "libvirt has a definition that is not in the vault: it "
                      "is kept in %s",
                      path);
    return true;
}

/* --- from the copy to the vault ------------------------------------------ */

static bool
store(qm_engine *e, const char *xml, GError **error)
{
    static const char cause[] = "domain XML changed through libvirt";
    g_autoptr(qm_domxml) before = NULL;

    qm__vault_set_deadline(e->vault, qm__engine_storage(e));
    if (!qm__domxml_parse(e->xml, &before, error) ||
        !qm__engine_need_vault(e, qm__engine_storage(e), error) ||
        !qm__size_remember(e->vault, e->xml, xml, error) ||
        !qm__vault_change_xml(e->vault, qm__cluster_self(e->cluster),
                              &e->record, xml, cause, error))
        return false;
    qm__engine_report(e, "definition", "%s", cause);
    qm__definition_publish(e->vault, e->resource);
    if (!qm__sources_reload(e, error))
        return false;
    QM_EACH_IN (const qm_disk, disk, before->disks)
        if (e->record.state != QM_STATE_OFF &&
            qm__gated_disk(e->dom, disk->target) == NULL)
            qm__disk_retire(e, disk);
    return true;
}

static bool
reject(qm_engine *e, const char *copy, const GError *why, qm_source_note *now,
       GError **error)
{
    g_autofree char *path = qm__rejected_path(qm__engine_uuid(e));

    if (!qm__rejected_keep(qm__engine_uuid(e), copy, error))
        return false;
    now->rejected = g_strdup_printf(
        "an edit through libvirt was rejected and undone: %s; it is kept on %s "
        "in %s",
        why->message, qm__cluster_self(e->cluster)->name, path);
    now->rejected_of = checksum(e->xml);
    qm__engine_report(e, "definition", "%s", now->rejected);
    return true;
}

static bool
is_acceptable(qm_engine *e, const qm_copy_state *state, const char *xml,
              const char *live, GError **error)
{
    g_autofree char *stored = checksum(e->xml);

    if (g_strcmp0(stored, state->stored) == 0)
        return qm__edit_check(e, xml, live, error);
    return qm__refuse(error,
                      "quickmig changed the definition at the same time");
}

/* The live XML is read after the copy: a device that was added to both is then
 * never seen in the copy alone. */
static bool
take_edit(qm_engine *e, bool running, const char *copy, qm_copy_state *state,
          qm_source_note *now, GError **error)
{
    g_autofree char *live = NULL, *xml = NULL, *plain = NULL;
    g_autoptr(GError) why = NULL;

    if ((running &&
         !qm__vm_live_xml(e->vm, qm__engine_call(e, e->t.end), &live, error)) ||
        !qm__edit_translate(e, state->seen, copy, live, &xml, error))
        return false;
    replace(&state->wanted, NULL); /* the copy is defined again, unless: */
    if (xml == NULL)
        return true;
    /* They are equal if the last look was killed after storing it. */
    if (strcmp(xml, e->xml) != 0) {
        if (!is_acceptable(e, state, xml, live, &why)) {
            if (why->code == QM_ERROR_REFUSED || why->code == QM_ERROR_INVALID)
                return reject(e, copy, why, now, error);
            return qm__propagate(error, &why);
        }
        if (!store(e, xml, error))
            return false;
    }
    replace(&state->stored, checksum(xml));
    plain = qm__marks_strip(copy);
    if (strcmp(plain, xml) == 0)
        state->wanted = checksum(xml);
    return true;
}

static bool
commit(qm_engine *e, bool running, qm_source_note *now, GError **error)
{
    g_auto(qm_copy_state) state = {0};
    g_autofree char *copy = NULL;

    if (!qm__copy_state_read(qm__engine_uuid(e), &state) ||
        !is_current(e, &state))
        return true;
    if (!qm__vm_read_copy(e->vm, qm__engine_call(e, e->t.end), &copy, error))
        return false;
    if (copy == NULL || strcmp(copy, state.seen) == 0)
        return true;
    if (!qm__engine_need_xml(e, error) ||
        !take_edit(e, running, copy, &state, now, error))
        return false;
    replace(&state.seen, g_steal_pointer(&copy));
    return qm__copy_state_write(qm__engine_uuid(e), &state, error);
}

/* A rejection is shown until the definition changes or its file is deleted. */
static void
carry_rejection(const qm_engine *e, qm_source_note *now)
{
    g_autofree char *path = qm__rejected_path(qm__engine_uuid(e));
    g_autofree char *stored = NULL;

    if (now->rejected != NULL || e->dom == NULL ||
        e->sources->rejected == NULL || !g_file_test(path, G_FILE_TEST_EXISTS))
        return;
    stored = checksum(e->xml);
    if (g_strcmp0(stored, e->sources->rejected_of) != 0)
        return;
    now->rejected = g_strdup(e->sources->rejected);
    now->rejected_of = g_steal_pointer(&stored);
}

bool
qm__copy_commit(qm_engine *e, bool running, qm_source_note *now)
{
    g_autoptr(GError) why = NULL;

    if (!commit(e, running, now, &why))
        qm__engine_report(e, "definition",
                          "cannot check for edits through libvirt: %s",
                          why->message);
    carry_rejection(e, now);
    return why == NULL;
}

void
qm__copy_commit_last(qm_engine *e)
{
    g_autoptr(qm_source_note) ignored = qm__source_note_new();
    qm_vm_state state;

    if (e->lock != NULL && e->record.state == QM_STATE_RUNNING &&
        qm__engine_owner(e) == QM_OWNER_SELF &&
        qm__engine_state(e, &state, NULL) && state == QM_VM_NONE)
        (void) qm__copy_commit(e, false, ignored); /* else it is kept */
}

/* --- from the vault to the copy ------------------------------------------ */

static bool
define(qm_engine *e, const char *xml, const char *copy, qm_copy_state *state,
       GError **error)
{
    const uint8_t *uuid = qm__engine_uuid(e);
    g_autofree char *marked = qm__mark_as_copy(xml);
    g_autofree char *seen = NULL;
    const qm_copy_state begun = {.generation = e->record.generation};
    GError *why = NULL;

    if (!keep_unstored(e, uuid, copy, state, error) ||
        !qm__copy_state_write(uuid, &begun, error))
        return false;
    if (!qm__vm_write_copy(e->vm, copy, marked, qm__engine_call(e, e->t.end),
                           &seen, &why)) {
        if (why->code == QM_ERROR_CONFLICT) /* the next look stores that edit */
            (void) qm__copy_state_write(uuid, state, NULL);
        return qm__propagate(error, &why);
    }
    e->redefined = true;
    state->generation = e->record.generation;
    state->claim = 0;
    replace(&state->stored, checksum(e->xml));
    replace(&state->wanted, checksum(xml));
    replace(&state->seen, g_steal_pointer(&seen));
    return qm__copy_state_write(uuid, state, error);
}

bool
qm__copy_update(qm_engine *e, const qm_source_note *now, qm_copy_state *state,
                GError **error)
{
    g_autofree char *copy = NULL, *overridden = NULL, *wanted = NULL;
    g_autofree char *stored = checksum(e->xml);
    const char *xml;

    if (!qm__vm_read_copy(e->vm, qm__engine_call(e, e->t.end), &copy, error) ||
        (now->disks->len > 0 &&
         !qm__sources_apply(e->xml, now->disks, &overridden, error)))
        return false;
    xml = overridden != NULL ? overridden : e->xml;
    wanted = checksum(xml);
    if (copy != NULL && is_current(e, state) &&
        (strcmp(copy, state->seen) != 0 || /* an edit for the next look */
         (g_strcmp0(wanted, state->wanted) == 0 &&
          g_strcmp0(stored, state->stored) == 0 &&
          qm__mark_is_set(copy, QM_MARK_COPY))))
        return true;
    return define(e, xml, copy, state, error);
}

/* The mark travels with the guest's memory, and ends at a cold boot. */
static bool
find_pending(qm_engine *e, const char *copy, const char *live,
             qm_source_note *now, GError **error)
{
    g_autofree char *booted = qm__mark_get(live, QM_MARK_RUNNING, "booted");
    g_autofree char *mark = NULL;

    if (booted != NULL) {
        g_strfreev(now->pending);
        now->pending = qm__pending_changes(booted, copy, live);
        return true;
    }
    booted = qm__pending_baseline(copy);
    mark = qm__mark_running(copy, booted);
    return qm__vm_mark_running(e->vm, mark, qm__engine_call(e, e->t.end),
                               error);
}

bool
qm__copy_refresh(qm_engine *e, const char *live, qm_source_note *now)
{
    g_auto(qm_copy_state) state = {0};
    g_autoptr(GError) why = NULL;

    if (!qm__copy_state_read(qm__engine_uuid(e), &state) &&
        !qm__hook_is_active())
        return true;
    if (qm__copy_update(e, now, &state, &why) &&
        (state.seen == NULL || find_pending(e, state.seen, live, now, &why)))
        return true;
    qm__engine_report(e, "definition", "cannot update libvirt's copy: %s",
                      why->message);
    return false;
}

void
qm__copy_remove(qm_engine *e, const uint8_t *uuid, int64_t deadline)
{
    g_autofree char *bitmaps = qm__vm_path(uuid, QM_NOTE_BITMAPS);
    g_auto(qm_copy_state) state = {0};
    g_autofree char *copy = NULL;
    g_autoptr(GError) why = NULL;

    (void) unlink(bitmaps); /* most VMs have none */
    if (!qm__copy_state_read(uuid, &state))
        return;
    if (qm__vm_read_copy(e->vm, qm__engine_call(e, deadline), &copy, &why) &&
        keep_unstored(e, uuid, copy, &state, &why) &&
        qm__vm_undefine_copy(e->vm, qm__engine_call(e, deadline), &why))
        qm__copy_state_remove(uuid);
    else
        qm__engine_report(e, "definition", "cannot remove libvirt's copy: %s",
                          why->message);
}
