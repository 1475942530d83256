/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Deleting an external snapshot merges its overlays into the images below.  The
 * guest reads the same data at every moment of that, but the snapshot is lost
 * from the first one, so the vault says that it is being deleted.
 */
#include "config.h"
#include "snapshot.h"
#include "base/share-files.h"
#include "engine/data/data-job.h"
#include "tools.h"
#include "vault/vm-disks.h"
#include "virt/confinement.h"
#include "virt/vm-block.h"
#include "virt/vm-busy.h"
#include "virt/vm-devices.h"

#define POLL_EVERY (100 * QM_MS)
#define PIVOT_TIME (30 * QM_S)

/* libvirt compares the snapshot's disks with the VM's, but does not resolve its
 * pool volumes. */
static bool
delete_in_qemu(qm_session *s, const qm_vm_snapshot *snapshot,
               const GPtrArray *layers, const char *name, GError **error)
{
    g_autofree char *xml = qm__snapshot_with_paths(snapshot, layers);

    qm__session_leave(s);
    return (xml == NULL ||
            qm__session_change(s, QM_VM_SNAPSHOT_REDEFINE, xml, error)) &&
           qm__session_change(s, QM_VM_SNAPSHOT_DELETE, name, error) &&
           qm__session_enter(s, error);
}

static bool
delete_internal(qm_session *s, qm_vm_snapshot *snapshot, const char *name,
                GError **error)
{
    g_autoptr(GPtrArray) layers = NULL;
    GStrv journal = NULL;

    if (!qm__snapshot_layers(s, snapshot, &layers, error))
        return false;
    QM_EACH_IN (const qm_disk, l, layers) {
        if (l->depth > 0 && s->running)
            return qm__refuse(error,
                              "snapshot %s is in the base image %s: delete the "
                              "later external snapshots first, or shut %s down",
                              name, l->path, s->name);
        if (l->depth > 0 && !qm__session_need_own(s, l, error))
            return false;
    }
    if (!qm__session_begin(s, error))
        return false;
    if (s->running)
        return delete_in_qemu(s, snapshot, layers, name, error);
    QM_EACH_IN (qm_disk, disk, layers)
        qm__journal_add(&journal, QM_STEP_FORGET, disk->path, name, NULL);
    qm__snapshots_remove(s->snapshots, snapshot);
    return qm__session_commit(s, journal, error);
}

/* Until the job is ready for its pivot, or has ended. */
static bool
await_commit(qm_session *s, const char *target, const char *doing,
             GError **error)
{
    for (int64_t due = 0; qm__session_poll(s, error); g_usleep(POLL_EVERY)) {
        int64_t deadline = qm__deadline_in(2 * PIVOT_TIME);
        g_autoptr(qm_disk) disk = NULL;
        uint64_t done, total;

        if (!qm__vm_copy_progress(s->vm, target, deadline, &done, &total,
                                  error) ||
            !qm__vm_disk(s->vm, target, deadline, &disk, error))
            return false;
        if (disk == NULL || disk->mirror == QM_MIRROR_READY ||
            (total == 0 && disk->mirror == QM_MIRROR_NONE))
            return true;
        qm__report_percent(s, doing, done * 100 / MAX(total, 1), &due);
    }
    return false;
}

/* The guest writes nothing to the base before the vault names it. */
static bool
pivot(qm_session *s, const char *target, GError **error)
{
    int64_t deadline = qm__deadline_in(PIVOT_TIME);

    if (!qm__data_job_pause(s->local.engine, error) ||
        !qm__vm_end_copy(s->vm, target, true, deadline, error))
        return false;
    for (;; g_usleep(POLL_EVERY / 10)) {
        g_autoptr(qm_disk) disk = NULL;

        if (!qm__vm_disk(s->vm, target, deadline, &disk, error))
            return false;
        if (disk == NULL || disk->mirror == QM_MIRROR_NONE)
            return qm__session_enter(s, error) &&
                   qm__data_job_resume(s->local.engine, error);
    }
}

/* QEMU writes to the image below @overlay, and to the header of the one above.
 */
static bool
unblock_neighbors(const qm_session *s, const qm_disk *overlay, GError **error)
{
    QM_EACH_IN (const qm_disk, l, s->layers)
        if (g_str_equal(l->target, overlay->target) &&
            (l->depth == overlay->depth + 1 ||
             l->depth + 1 == overlay->depth) &&
            !qm__apparmor_unblock(s->local.info.uuid, l->path, error))
            return false;
    return true;
}

/* An overlay that the definition names stays in use until that is changed. */
static bool
merge_running(qm_session *s, const qm_disk *overlay, const char *doing,
              GError **error)
{
    g_autofree char *which = g_strjoin(
        " ", overlay->target, overlay->depth > 0 ? overlay->path : NULL, NULL);
    const qm_disk *top;

    if (!unblock_neighbors(s, overlay, error) ||
        !qm__session_change(s, QM_VM_COMMIT, which, error) ||
        !await_commit(s, overlay->target, doing, error) ||
        !qm__session_enter(s, error) ||
        (overlay->depth == 0 && !pivot(s, overlay->target, error)))
        return false;
    top = qm__disks_find(s->disks, overlay->target);
    if (top == NULL ||
        qm__layer_with_path(s->layers, overlay->target, overlay->path) != NULL)
        return qm__refuse(
            error,
            "%s was cancelled, or has failed; libvirt's log has the cause",
            doing);
    return qm__engine_define_source(s->local.engine, top->target, top->path,
                                    top->format, error) &&
           qm__session_enter(s, error) && qm__file_remove(overlay->path, error);
}

static bool
merge_stopped(qm_session *s, const qm_disk *overlay, const char *doing,
              GError **error)
{
    const char *target = overlay->target;
    const qm_disk *base =
        qm__layer_at_depth(s->layers, target, overlay->depth + 1);
    const qm_disk *top =
        overlay->depth == 0 ? base : qm__disks_find(s->disks, target);
    const char *format = base->format != NULL ? base->format : "raw";
    g_autofree char *before = qm__session_images(s), *after = NULL;
    g_auto(GStrv) journal = NULL;

    if (overlay->depth > 0)
        qm__journal_add(
            &journal, QM_STEP_REBASE,
            qm__layer_at_depth(s->layers, target, overlay->depth - 1)->path,
            base->path, format);
    qm__journal_add(&journal, QM_STEP_SOURCE, target, top->path,
                    top == base ? format : top->format);
    qm__journal_add(&journal, QM_STEP_REMOVE, overlay->path, NULL, NULL);
    if (!qm__run_tool(s, doing,
                      QM_ARGV("qemu-img", "commit", "-p", "-d", "-t",
                              "writeback", "-f", "qcow2", overlay->path),
                      NULL, error) ||
        !qm__session_enter(s, error))
        return false;
    after = qm__session_images(s);
    return g_strcmp0(before, after) == 0
               ? qm__session_commit(s, g_steal_pointer(&journal), error)
               : qm__refuse(error, "the disks of %s have changed meanwhile",
                            s->name);
}

/* A merge copies no internal snapshot, and invalidates any other branch. */
static bool
check_external(qm_session *s, const qm_vm_snapshot *snapshot,
               const GPtrArray *bases, GError **error)
{
    g_autoptr(GPtrArray) above = qm__snapshots_above(s, bases, 1);

    QM_EACH_IN (const qm_vm_snapshot, other, above) {
        g_autoptr(GPtrArray) own = NULL;

        if (other->overlays->len == 0 ||
            !qm__snapshot_layers(s, other, &own, NULL))
            return qm__refuse(
                error,
                "snapshot %s depends on the images of %s: delete it first",
                other->name, snapshot->name);
    }
    for (guint i = 0; i < bases->len; i++)
        if (!qm__session_need_own(s, bases->pdata[i], error))
            return false;
    return true;
}

static bool
merge_all(qm_session *s, const qm_vm_snapshot *snapshot, GError **error)
{
    g_autoptr(GPtrArray) overlays = g_ptr_array_ref(snapshot->overlays);

    if (!qm__session_begin(s, error))
        return false;
    QM_EACH_IN (const qm_disk, o, overlays) {
        g_autoptr(GPtrArray) layers = g_ptr_array_ref(s->layers);
        const qm_disk *overlay =
            qm__layer_with_path(layers, o->target, o->path);
        g_autofree char *doing = g_strconcat("merging disk ", o->target, NULL);
        const qm_disk *base;

        if (overlay == NULL)
            continue;
        base = qm__layer_at_depth(layers, o->target, overlay->depth + 1);
        if (base == NULL)
            return qm__refuse(error,
                              "%s no longer has a base image: use virsh "
                              "snapshot-delete --metadata",
                              o->path);
        /* libvirt cannot delete a checkpoint that has lost a bitmap. */
        if (s->running && g_strcmp0(base->format, "qcow2") != 0 &&
            !qm__session_drop_checkpoints(s, "", error))
            return false;
        qm__session_note(s)->data.rewriting = true;
        if (!qm__session_store(s, error))
            return false;
        qm__session_leave(s);
        if (!(s->running ? merge_running : merge_stopped)(s, overlay, doing,
                                                          error))
            return false;
    }
    return qm__session_enter(s, error);
}

/* A text that changes once a merge has written to one of @bases, or has ended.
 */
static bool
read_progress(qm_session *s, const GPtrArray *bases, char **ret, GError **error)
{
    g_autofree char *images = qm__session_images(s), *stamp = NULL, *job = NULL;

    if ((s->running &&
         !qm__vm_busy(s->vm, qm__op_deadline(s->ctx), &job, error)) ||
        !qm__layers_stamp(bases, &stamp, error))
        return false;
    *ret = g_strconcat(images, stamp, job, NULL);
    return true;
}

/* If no merge has begun, the snapshot is intact. */
static bool
delete_external(qm_session *s, const qm_vm_snapshot *snapshot, GError **error)
{
    g_autofree char *before = NULL, *after = NULL;
    g_autoptr(GPtrArray) bases = NULL;

    if (qm__session_note(s)->data.deleting != NULL)
        return merge_all(s, snapshot, error);
    if (!qm__snapshot_layers(s, snapshot, &bases, error) ||
        !check_external(s, snapshot, bases, error) ||
        !read_progress(s, bases, &before, error))
        return false;
    qm__session_note(s)->data.deleting = g_strdup(snapshot->name);
    if (merge_all(s, snapshot, error))
        return true;
    if (qm__session_enter(s, NULL) && read_progress(s, bases, &after, NULL) &&
        g_str_equal(before, after)) {
        g_clear_pointer(&qm__session_note(s)->data.deleting, g_free);
        (void) qm__session_store(s, NULL); /* else the mark stays */
    }
    return false;
}

bool
qm__snapshot_delete(qm_session *s, const char *name, GError **error)
{
    qm_vm_snapshot *snapshot = qm__snapshots_find(s->snapshots, name);
    g_autofree char *history = g_strdup_printf("snapshot %s deleted", name);

    return (snapshot->overlays->len > 0
                ? delete_external(s, snapshot, error)
                : delete_internal(s, snapshot, name, error)) &&
           (qm__snapshots_find(s->snapshots, name) == NULL ||
            qm__refuse(error, "snapshot %s is still listed: repeat the command",
                       name)) &&
           qm__session_end(s, history, error);
}
