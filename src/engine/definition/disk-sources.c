/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Snapshots send no event.  So every look at a running VM compares its disks
 * with those that it was started with; a difference is written to the vault, in
 * the same generation, before anything that depends on it is done.
 *
 * The note counts as long as its generation is not below the record's: each
 * start lifts both, the note first.  A node of a version that does not know the
 * note lifts the record's alone; what the note says is old then.
 */
#include "config.h"
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/fd.h"
#include "base/crash.h"
#include "base/share.h"
#include "engine/state/definition-sync.h"
#include "engine/state/disk-journal.h"
#include "domain/domxml-text.h"
#include "domain/edit/devices.h"
#include "engine/guest/libvirt-jobs.h"
#include "copy-edits.h"
#include "engine/definition/hotplug/iscsi/ungated-luns.h"
#include "disk-sources.h"
#include "virt/vm-busy.h"
#include "virt/vm-copy.h"
#include "virt/vm-snapshots.h"
#include "engine/engine-private.h"
#include "engine/firmware/firmware.h"
#include "vault/vault-storage.h"
#include "vault/vm-disks.h"
#include "engine/definition/hotplug/disk-move.h"
#include "engine/fencing/file/fencing-file.h"
#include "engine/data/data-job.h"
#include "engine/data/image-stamps.h"
#include "engine/data/journal.h"
#include "base/refuse.h"

/* --- looking ------------------------------------------------------------- */

static void
complete(qm_engine *e, qm_disk *s)
{
    s->place = qm__engine_place_of(e, s);
    s->proof = qm__proof_make(e, s);
    s->sample = qm__proof_sample(e, s);
}

/* After a merge, libvirt and the definition may name one file in two ways: as a
 * pool volume, and by its path. */
static void
drop_same_files(qm_engine *e, const GPtrArray *layers, GPtrArray *changed)
{
    for (guint i = changed->len; i-- > 0;) {
        const qm_disk *s = changed->pdata[i];
        const qm_disk *top = qm__layer_at_depth(layers, s->target, 0);
        g_autofree char *defined = qm__engine_defined_path(e, s->target);

        if (!s->merging && top != NULL && defined != NULL &&
            g_strcmp0(top->path, defined) == 0)
            g_ptr_array_remove_index(changed, i);
    }
}

/* @now: empty so far. */
static bool
find_changed(qm_engine *e, const char *live, const GPtrArray *layers,
             qm_source_note *now, GError **error)
{
    g_autoptr(GPtrArray) started = NULL;
    g_autoptr(GPtrArray) disks = NULL;
    g_autofree char *gates = NULL, *next = NULL;

    if (!qm__domxml_for_gates(e->xml, &gates, error) ||
        !qm__sources_read(gates, &started, error) ||
        !qm__direct_find(e, live, now, &next, error) ||
        !qm__sources_read(next, &disks, error))
        return false;
    g_ptr_array_unref(now->disks);
    now->disks = qm__sources_changed(started, disks);
    drop_same_files(e, layers, now->disks);
    for (guint i = 0; i < now->disks->len; i++)
        complete(e, now->disks->pdata[i]);
    g_ptr_array_unref(now->added);
    now->added = qm__sources_added(started, disks);
    QM_EACH_IN (qm_disk, s, now->added)
        s->place = qm__engine_place_of(e, s);
    g_strfreev(now->devices);
    now->devices = qm__devices_changed(e->xml, live);
    now->looked = e->record.generation;
    return true;
}

/* A boot must not take an image that was merged or left for a new one. */
static void
retire(const qm_engine *e, const GPtrArray *layers, qm_source_note *now)
{
    if (e->sources->retired_us > e->record.time_us)
        now->retired_us = e->sources->retired_us;
    for (int i = 0; i < 2; i++)
        QM_EACH_IN (const qm_disk, s,
                    i == 0 ? e->sources->disks : e->sources->unsure) {
            struct stat st;

            if (s->file && s->path != NULL &&
                qm__disks_find(now->unsure, s->target) == NULL &&
                qm__layer_with_path(layers, s->target, s->path) == NULL &&
                qm__path_stat(s->path, &st) == 0)
                now->retired_us =
                    MAX(now->retired_us,
                        st.st_mtim.tv_sec * QM_S + st.st_mtim.tv_nsec / 1000);
        }
}

/* A block copy may pivot at any moment, except that of move-disk. */
static bool
find_copies(qm_engine *e, const char *live, qm_source_note *now, GError **error)
{
    g_autoptr(qm_disk_journal) own = qm__disk_journal_read(qm__engine_uuid(e));

    if (!qm__sources_copies(live, now->unsure, error))
        return false;
    for (guint i = now->unsure->len; i-- > 0;) {
        qm_disk *s = now->unsure->pdata[i];

        if (own != NULL && strcmp(own->target, s->target) == 0)
            g_ptr_array_remove_index(now->unsure, i);
        else
            s->place = qm__engine_place_of(e, s);
    }
    now->own_copy = own != NULL ? g_strdup(own->created) : NULL;
    return true;
}

/* A difference that an edit explains is no hot-plug. */
static void
drop_pending_devices(qm_source_note *now)
{
    g_autoptr(GStrvBuilder) rest = g_strv_builder_new();

    for (char **line = now->devices; *line != NULL; line++) {
        const char *element = strstr(*line, "vCPUs") != NULL ? "vcpu" : *line;
        size_t length = strcspn(element, " ");
        bool pending = false;

        for (char **edit = now->pending; *edit != NULL; edit++)
            pending |= strncmp(*edit, element, length) == 0 &&
                       strcspn(*edit, " :") == length;
        if (!pending)
            g_strv_builder_add(rest, *line);
    }
    g_strfreev(now->devices);
    now->devices = g_strv_builder_end(rest);
}

/* False: some of it has to be tried again. */
static bool
follow_libvirt(qm_engine *e, const char *live, const GPtrArray *layers,
               qm_source_note *now)
{
    bool done = qm__copy_refresh(e, live, now);

    drop_pending_devices(now);
    qm__files_find_deferred(e, live, now);
    qm__size_look(e, live, now);
    return ((strstr(live, "qcow2") == NULL && e->sources->snapshots == NULL &&
             e->sources->checkpoints[0] == NULL) ||
            qm__checkpoints_look(e, layers, now)) &&
           done;
}

static void
sign(const qm_engine *e, qm_source_note *note)
{
    const qm_node *self = qm__cluster_self(e->cluster);

    note->node_id = self->id;
    g_strlcpy(note->node, self->name, sizeof note->node);
    note->generation = e->record.generation;
    note->time_us =
        e->sources->disks->len > 0 ? e->sources->time_us : g_get_real_time();
}

static void
tell(qm_engine *e, const qm_source_note *note)
{
    if (note->disks->len == 0 && e->sources->disks->len > 0)
        qm__engine_report(e, "disks", "they are what the vault's XML names");
    QM_EACH_IN (const qm_disk, s, note->disks)
        qm__engine_report(e, "disks", "%s is %s%s", s->target, s->source,
                          s->place == QM_SOURCE_HOST ? ", on this node only"
                                                     : "");
    QM_EACH_IN (const qm_disk, s, note->added)
        qm__engine_report(e, "disks", "%s, %s, was attached without quickmig",
                          s->target, s->source);
    for (char **line = note->devices; *line != NULL; line++)
        qm__engine_report(e, "devices", "%s", *line);
}

static void
touch(const uint8_t *uuid)
{
    g_autofree char *path = qm__vm_path(uuid, "looked");
    g_auto(qm_fd) fd =
        open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);

    if (fd < 0)
        return; /* then it is not known how old the look is */
    (void) futimens(fd, NULL);
}

int64_t
qm__sources_age(const uint8_t *uuid)
{
    g_autofree char *path = qm__vm_path(uuid, "looked");
    struct stat st;

    if (stat(path, &st) != 0)
        return -1;
    return MAX(g_get_real_time() - (int64_t) st.st_mtim.tv_sec * QM_S -
                   st.st_mtim.tv_nsec / 1000,
               0);
}

/* The rest concerned the VM while it was off. */
static void
carry_data(qm_engine *e, const GPtrArray *layers, qm_data_note *now)
{
    qm__data_note_copy(&e->sources->data, now);
    g_clear_pointer(&now->holder, g_free);
    g_clear_pointer(&now->tops, g_free);
    now->held_in = now->claim = 0;
    g_strfreev(now->bases);
    now->bases = qm__stamps_take(e, layers, false);
}

/* @plugged: see qm__direct_follow(). */
static bool
compare(qm_engine *e, bool plugged, GError **error)
{
    g_autoptr(qm_source_note) now = qm__source_note_new();
    uint64_t sequence = e->record.sequence;
    g_autofree char *live = NULL, *summary = NULL;
    g_autoptr(GPtrArray) layers = NULL;
    bool done;

    if (!qm__disk_move_recover(e, error) || !qm__engine_need_xml(e, error) ||
        !qm__vm_summary(e->vm, qm__engine_call(e, e->t.end), &summary, error))
        return false;
    qm__data_job_cancel(e);
    done = qm__copy_commit(e, true, now);
    if (!qm__engine_need_xml(e, error) ||
        !qm__vm_live_xml(e->vm, qm__engine_call(e, e->t.end), &live, error) ||
        !qm__direct_follow(e, live, plugged, error) ||
        !qm__engine_layers(e, live, &layers, error) ||
        !qm__stamps_follow_merges(e, layers, error) ||
        !find_changed(e, live, layers, now, error) ||
        !find_copies(e, live, now, error))
        return false;
    retire(e, layers, now);
    done &= follow_libvirt(e, live, layers, now);
    carry_data(e, layers, &now->data);
    sign(e, now);
    if (e->record.sequence != sequence ||
        !qm__source_note_same(now, e->sources) ||
        (!qm__source_note_empty(now) &&
         e->sources->generation < now->generation)) {
        bool redefined = e->record.sequence != sequence ||
                         !qm__source_note_same_disks(now, e->sources);

        if (!qm__sources_write(e, now, error))
            return false;
        tell(e, now);
        (redefined ? qm__definition_publish
                   : qm__definition_announce)(e->vault, e->resource);
        if (!qm__sources_reload(e, error))
            return false;
        qm__disks_standby_direct(e);
    }
    if (!qm__data_job_recover(e, error))
        return false;
    touch(qm__engine_uuid(e));
    if (done) /* without it, quickmigd runs another monitor */
        (void) qm__note_write(qm__engine_uuid(e), QM_NOTE_SUMMARY, summary,
                              NULL);
    return true;
}

/* Our own change of the definition outdates the summary.  A second look costs
 * less than the monitor that quickmigd would run for it. */
bool
qm__sources_look(qm_engine *e, GError **error)
{
    e->redefined = false;
    return compare(e, false, error) &&
           (!e->redefined || compare(e, false, error));
}

bool
qm__sources_adopt(qm_engine *e, GError **error)
{
    return compare(e, true, error);
}

bool
qm__sources_are_due(const qm_engine *e)
{
    int64_t age = qm__sources_age(qm__engine_uuid(e));

    return !e->routine || age < 0 || age >= 55 * QM_S;
}

void
qm__sources_watch(qm_engine *e)
{
    g_autoptr(GError) why = NULL;

    if (e->lock != NULL && e->record.state == QM_STATE_RUNNING &&
        !qm__sources_look(e, &why))
        qm__engine_report(e, "disks", "cannot compare them: %s", why->message);
}

/* --- moves and stops ----------------------------------------------------- */

static bool
may_leave(qm_engine *e, const GPtrArray *disks,
          char *(*find_remedy)(const qm_disk *, const char *), GError **error)
{
    QM_EACH_IN (const qm_disk, s, disks) {
        g_autofree char *remedy = NULL;

        if (s->place != QM_SOURCE_HOST)
            continue;
        remedy = find_remedy(s, qm_vault_get_info(e->vault)->name);
        return qm__refuse(error,
                          "disk %s is on %s only, in %s. First, there: %s",
                          s->target, e->sources->node, s->source, remedy);
    }
    return true;
}

static bool
check_size(qm_engine *e, GError **error)
{
    g_autofree char *live = NULL;

    return qm__vm_live_xml(e->vm, qm__engine_call(e, e->t.end), &live, error) &&
           qm__xml_check_size(strlen(live), error);
}

bool
qm__sources_may_move(qm_engine *e, GError **error)
{
    if (!qm__data_job_displace(e))
        return qm__refuse(
            error,
            "an operation on the disks of %s is in progress: see quickmig jobs",
            qm_vault_get_info(e->vault)->name);
    if (qm__data_job_is_orphaned(qm__engine_uuid(e)))
        qm__sources_watch(e);
    return check_size(e, error) && qm__busy_wait(e, error) &&
           qm__sources_adopt(e, error) && qm__stamps_check(e, error) &&
           may_leave(e, e->sources->disks, qm__source_remedy, error) &&
           may_leave(e, e->sources->added, qm__source_added_remedy, error);
}

bool
qm__sources_shelve_snapshots(qm_engine *e, GError **error)
{
    if (e->sources->snapshots == NULL || e->sources->unstored != NULL)
        return true;
    e->sources->restored = 0;
    return qm__sources_write(e, e->sources, error) &&
           qm__vm_forget_snapshots(e->vm, qm__engine_call(e, e->t.end), error);
}

void
qm__sources_settle(qm_engine *e)
{
    g_autoptr(GError) why = NULL;

    qm__busy_end(e);
    if (!qm__sources_adopt(e, &why))
        qm__engine_report(e, "disks", "cannot compare them: %s", why->message);
}

static bool
all_hold(qm_engine *e, bool *ret_hold, GError **error)
{
    *ret_hold = true;
    for (guint i = 0; *ret_hold && i < e->sources->disks->len; i++)
        if (!qm__proof_holds(e, e->sources->disks->pdata[i], ret_hold, error))
            return false;
    return true;
}

/* Reservations are forgotten when a target restarts; this is not. */
void
qm__sources_ended(qm_engine *e)
{
    g_autoptr(GError) why = NULL;
    bool hold;

    if (!qm__engine_need_xml(e, &why) || e->sources->disks->len == 0)
        return;
    if (all_hold(e, &hold, &why) && hold) {
        e->sources->ended = e->record.generation;
        (void) qm__sources_write(e, e->sources, &why);
    }
    if (why != NULL)
        qm__engine_report(e, "disks", "%s", why->message);
}

/* --- starts -------------------------------------------------------------- */

bool
qm__sources_keep(qm_engine *e, GError **error)
{
    if (e->sources->disks->len == 0)
        return true;
    e->sources->generation = e->record.generation + 1;
    return qm__sources_write(e, e->sources, error);
}

bool
qm__sources_taken(qm_engine *e, GError **error)
{
    const qm_node *self = qm__cluster_self(e->cluster);

    if (!qm__engine_need_xml(e, error))
        return false;
    if (e->sources->disks->len == 0)
        return true;
    QM_EACH_IN (qm_disk, s, e->sources->disks) {
        char *proof = qm__proof_make(e, s);

        g_free(s->proof);
        s->proof = proof;
    }
    e->sources->node_id = self->id;
    g_strlcpy(e->sources->node, self->name, sizeof e->sources->node);
    return qm__sources_write(e, e->sources, error);
}

bool
qm__engine_definitions(qm_engine *e, const char **ret_stored,
                       const qm_source_note **ret_sources, char **ret_live,
                       GError **error)
{
    if (!qm__engine_need_xml(e, error) ||
        !qm__vm_live_xml(e->vm, qm__engine_call(e, e->t.end), ret_live, error))
        return false;
    *ret_stored = e->xml;
    *ret_sources = e->sources;
    return true;
}

bool
qm__engine_record_guest(qm_engine *e, GError **error)
{
    if (!qm__engine_read_record(e, error) || !qm__engine_need_xml(e, error))
        return false;
    qm__sources_watch(e);
    qm__firmware_watch(e);
    qm__definition_publish(e->vault, e->resource);
    return true;
}
