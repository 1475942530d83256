/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Checkpoints and snapshots across moves and starts.  Their data is in the
 * disks (qcow2); libvirt's lists of them end with the domain.  The vault has
 * the lists, and the first look after a start puts back what the disks still
 * contain.
 *
 * A node failure leaves bitmaps that are not whole.  They are removed, because
 * even a full backup fails if it needs the name of one.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/fail.h"
#include "base/strv.h"
#include "domain/objects.h"
#include "disk-sources.h"
#include "vault/vm-disks.h"
#include "virt/vm-busy.h"
#include "virt/vm-checkpoints.h"
#include "virt/vm-snapshots.h"
#include "engine/engine-private.h"
#include "base/key-file.h"
#include "engine/data/snapshot-check.h"

/* Bytes of the vault's note.  Of a longer list the vault keeps an older one. */
#define CHECKPOINTS_ROOM 24576
#define SNAPSHOTS_ROOM   28672
#define SWEPT            "bitmaps-swept" /* note: what sweep_bitmaps() saw last */
#define CHECKED          "images" /* note: generation of the last check */

static char *
name_of(const char *xml)
{
    char *name = qm__object_name(xml);

    return name != NULL ? name : g_strdup("?");
}

static bool
has(GStrv list, const char *name)
{
    for (; *list != NULL; list++) {
        g_autofree char *other = name_of(*list);

        if (strcmp(other, name) == 0)
            return true;
    }
    return false;
}

/* Has libvirt refused, rather than not answered? */
static bool
is_refusal(qm_engine *e, const GError *why)
{
    qm_vm_state state;

    return why->code != QM_ERROR_TIMEOUT && why->code != QM_ERROR_BUSY &&
           qm__engine_state(e, &state, NULL) && state != QM_VM_NONE;
}

/* --- after a start ------------------------------------------------------- */

static unsigned
remove_broken(qm_engine *e, const qm_images *images)
{
    unsigned removed = 0;

    QM_EACH_IN (const qm_bitmap, bitmap, images->broken) {
        g_autoptr(GError) why = NULL;

        if (qm__vm_remove_bitmap(e->vm, bitmap, qm__engine_call(e, e->t.end),
                                 &why))
            removed++;
        else
            qm__engine_report(e, "disks", "cannot remove broken bitmap %s: %s",
                              bitmap->name, why->message);
    }
    return removed;
}

static bool
restore_checkpoints(qm_engine *e, unsigned *lost, GError **error)
{
    g_auto(GStrv) there = NULL;

    if (!qm__vm_checkpoints(e->vm, qm__engine_call(e, e->t.end), &there, error))
        return false;
    for (char **c = e->sources->checkpoints; *c != NULL; c++) {
        g_autofree char *name = name_of(*c);
        g_autoptr(GError) why = NULL;

        if (has(there, name) ||
            qm__vm_know_checkpoint(e->vm, *c, qm__engine_call(e, e->t.end),
                                   &why))
            continue;
        if (!is_refusal(e, why))
            return qm__propagate(error, &why);
        qm__engine_report(e, "checkpoint", "%s is lost: %s", name,
                          why->message);
        (*lost)++;
    }
    return true;
}

/* As they are now: a snapshot may have been taken since the look began. */
static bool
read_layers(qm_engine *e, GPtrArray **ret, GError **error)
{
    g_autofree char *live = NULL;

    return qm__vm_live_xml(e->vm, qm__engine_call(e, e->t.end), &live, error) &&
           qm__engine_layers(e, live, ret, error);
}

static bool
restore_snapshots(qm_engine *e, GError **error)
{
    g_auto(GStrv) list = qm__snapshots_unpack(e->sources->snapshots);

    for (char **s = list; *s != NULL; s++) {
        g_autofree char *name = name_of(*s);
        g_autoptr(GError) why = NULL;

        if (qm__vm_know_snapshot(e->vm, *s, qm__engine_call(e, e->t.end), &why))
            continue;
        if (!is_refusal(e, why))
            return qm__propagate(error, &why);
        qm__engine_add_history(e, "libvirt rejects snapshot %s: %s", name,
                               qm__engine_reason(why));
    }
    return true;
}

/* An empty note is not stored, so this node remembers that it has checked. */
static bool
restore(qm_engine *e, GError **error)
{
    g_autofree char *checked = qm__note_read(qm__engine_uuid(e), CHECKED);
    g_autofree char *generation =
        g_strdup_printf("%" PRIu64, e->record.generation);
    g_auto(qm_images) images = {0};
    g_autoptr(GPtrArray) layers = NULL;
    unsigned broken, lost = 0;

    if (e->sources->restored == e->record.generation ||
        (g_strcmp0(checked, generation) == 0 && e->sources->snapshots == NULL &&
         e->sources->checkpoints[0] == NULL))
        return true;
    if (!qm__vm_images(e->vm, qm__engine_call(e, e->t.end), &images, error))
        return false;
    if (e->sources->snapshots != NULL) {
        if (!read_layers(e, &layers, error))
            return false;
        if (qm__snapshots_check(e, layers, images.snapshots,
                                &e->sources->snapshots) &&
            !qm__sources_write(e, e->sources, error))
            return false;
    }
    broken = remove_broken(e, &images);
    if (!restore_checkpoints(e, &lost, error) || !restore_snapshots(e, error))
        return false;
    if (broken + lost > 0)
        qm__engine_add_history(
            e,
            "the next backup must be a full one: checkpoints "
            "lost: %u, broken bitmaps removed: %u",
            lost, broken);
    (void) qm__note_write(qm__engine_uuid(e), CHECKED, generation, NULL);
    return true;
}

/* --- at every look ------------------------------------------------------- */

/* Leaves @ret empty during a job, which may be changing them. */
static bool
read_idle_images(qm_engine *e, qm_images *ret, GError **error)
{
    int64_t deadline = qm__engine_call(e, e->t.end);
    g_autofree char *job = NULL;

    return qm__vm_busy(e->vm, deadline, &job, error) &&
           (job != NULL || qm__vm_images(e->vm, deadline, ret, error));
}

/* Have all its bitmaps gone, or was one merged into a raw image? */
static bool
is_dangling(const char *checkpoint, const GPtrArray *layers,
            const qm_images *images)
{
    g_auto(GStrv) bitmaps = qm__checkpoint_bitmaps(checkpoint);
    g_auto(GStrv) disks = qm__checkpoint_disks(checkpoint);

    for (char **target = disks; *target != NULL; target++) {
        const qm_disk *top = qm__layer_at_depth(layers, *target, 0);

        if (top != NULL && g_strcmp0(top->format, "raw") == 0)
            return true;
    }
    for (guint i = 0; i < images->bitmaps->len; i++)
        if (qm__strv_has(bitmaps,
                         ((qm_bitmap *) images->bitmaps->pdata[i])->name))
            return false;
    return bitmaps[0] != NULL;
}

/* virtnbdbackup defines lost checkpoints again.  libvirt then cannot delete
 * them, which fails even a full backup.  A backup job lists its checkpoint
 * before it has the bitmap. */
static bool
list_checkpoints(qm_engine *e, GStrv *ret, GError **error)
{
    int64_t deadline = qm__engine_call(e, e->t.end);
    g_autoptr(GStrvBuilder) sound = g_strv_builder_new();
    g_auto(qm_images) images = {0};
    g_autoptr(GPtrArray) layers = NULL;
    g_auto(GStrv) all = NULL;

    if (!qm__vm_checkpoints(e->vm, deadline, &all, error) ||
        (all[0] != NULL && (!read_idle_images(e, &images, error) ||
                            !read_layers(e, &layers, error))))
        return false;
    for (char **c = all; *c != NULL; c++) {
        g_autofree char *name = name_of(*c);

        if (images.bitmaps == NULL || !is_dangling(*c, layers, &images))
            g_strv_builder_add(sound, *c);
        else if (qm__vm_forget_checkpoint(e->vm, name, deadline, error))
            qm__engine_report(e, "checkpoint", "%s has no bitmap: removed",
                              name);
        else
            return false;
    }
    *ret = g_strv_builder_end(sound);
    return true;
}

/* The checkpoints are listed after the bitmaps, so a new one's is kept. */
static bool
remove_orphans(qm_engine *e, const qm_images *images, GError **error)
{
    g_auto(GStrv) checkpoints = NULL;

    if (!qm__vm_checkpoints(e->vm, qm__engine_call(e, e->t.end), &checkpoints,
                            error))
        return false;
    QM_EACH_IN (const qm_bitmap, b, images->bitmaps)
        if (g_str_has_prefix(b->name, QM_CHECKPOINT) &&
            !has(checkpoints, b->name) &&
            qm__vm_remove_bitmap(e->vm, b, qm__engine_call(e, e->t.end), NULL))
            qm__engine_report(e, "checkpoint",
                              "bitmap %s has no checkpoint: removed", b->name);
    return true;
}

/* virtnbdbackup reuses its names, so the bitmap of a dropped checkpoint fails
 * the next backup. One in a base image is read-only until a merge.  Checkpoints
 * that did not fit into the vault are not dropped: virtnbdbackup defines them
 * again. */
static bool
sweep_bitmaps(qm_engine *e, const GPtrArray *layers, GStrv checkpoints,
              GError **error)
{
    g_autofree char *swept = qm__note_read(qm__engine_uuid(e), SWEPT);
    g_autofree char *now =
        g_strdup_printf("%" PRIu64 " %u %u", e->record.generation, layers->len,
                        g_strv_length(checkpoints));
    g_auto(qm_images) images = {0};

    if (g_strcmp0(swept, now) == 0)
        return true;
    if (!read_idle_images(e, &images, error))
        return false;
    if (images.bitmaps == NULL)
        return true;
    if (e->sources->unstored == NULL && !remove_orphans(e, &images, error))
        return false;
    (void) qm__note_write(qm__engine_uuid(e), SWEPT, now,
                          NULL); /* or it is repeated */
    return true;
}

const char *
qm__checkpoints_overflow(GStrv checkpoints, const char *snapshots)
{
    size_t length = 0;

    for (; *checkpoints != NULL; checkpoints++)
        length += strlen(*checkpoints);
    if (snapshots != NULL && strlen(snapshots) > SNAPSHOTS_ROOM)
        return "snapshots";
    return length > CHECKPOINTS_ROOM ? "checkpoints" : NULL;
}

/* A merge leaves the metadata of external snapshots behind, and of internal
 * ones in the overlay.  The vault gets the corrected list before libvirt loses
 * its own. */
static bool
list_snapshots(qm_engine *e, char **ret, GError **error)
{
    g_auto(qm_images) images = {0};
    g_autoptr(GPtrArray) layers = NULL;

    if (!qm__vm_snapshots(e->vm, qm__engine_call(e, e->t.end), ret, error))
        return false;
    if (*ret == NULL || strlen(*ret) > SNAPSHOTS_ROOM)
        return true;
    if (!read_layers(e, &layers, error) || !read_idle_images(e, &images, error))
        return false;
    if (!qm__snapshots_check(e, layers, images.snapshots, ret))
        return true;
    g_free(e->sources->snapshots);
    e->sources->snapshots = g_strdup(*ret);
    e->sources->restored = 0;
    return qm__sources_write(e, e->sources, error) &&
           qm__vm_forget_snapshots(e->vm, qm__engine_call(e, e->t.end),
                                   error) &&
           restore_snapshots(e, error);
}

/* QEMU reverts no image that has bitmaps, and libvirt has ended the guest by
 * then.  Its hook runs in between. */
static void
tell_hook(qm_engine *e, const GPtrArray *layers)
{
    g_autofree char *path = qm__vm_path(qm__engine_uuid(e), QM_NOTE_BITMAPS);
    g_autoptr(GString) text = g_string_new(NULL);

    QM_EACH_IN (const qm_disk, l, layers)
        if (l->use == QM_USE_EXCLUSIVE && l->path != NULL &&
            g_strcmp0(l->format, "qcow2") == 0)
            g_string_append_printf(text, "%s\n", l->path);
    (void) qm__store_text(path, text->str,
                          NULL); /* the next look tries again */
}

static void
set_lists(qm_source_note *now, GStrv checkpoints, const char *snapshots)
{
    g_strfreev(now->checkpoints);
    now->checkpoints = g_strdupv(checkpoints);
    now->snapshots = g_strdup(snapshots);
}

bool
qm__checkpoints_look(qm_engine *e, const GPtrArray *layers, qm_source_note *now)
{
    static char *none[] = {NULL};
    const qm_source_note *was = e->sources;
    g_autoptr(GError) why = NULL;
    g_auto(GStrv) checkpoints = NULL;
    g_autofree char *snapshots = NULL;

    if (!restore(e, &why) || !list_checkpoints(e, &checkpoints, &why) ||
        !sweep_bitmaps(e, layers, checkpoints, &why) ||
        !list_snapshots(e, &snapshots, &why)) {
        qm__engine_report(e, "snapshots", "%s", why->message);
        set_lists(now, was->checkpoints, was->snapshots);
        now->restored = was->restored;
        return false;
    }
    if (snapshots != NULL || checkpoints[0] != NULL)
        tell_hook(e, layers);
    now->restored = e->record.generation;
    now->unstored = g_strdup(qm__checkpoints_overflow(checkpoints, snapshots));
    set_lists(now,
              qm__checkpoints_overflow(checkpoints, NULL) ? was->checkpoints
                                                          : checkpoints,
              qm__checkpoints_overflow(none, snapshots) ? was->snapshots
                                                        : snapshots);
    return true;
}
