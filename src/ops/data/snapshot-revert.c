/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt reverts a running guest to a snapshot with memory.  Everything else
 * is done to the images while the VM is off, which works with every libvirt.
 * The vault has the journal in both cases, so no failure reverts only some
 * disks.
 */
#include "config.h"
#include "snapshot.h"
#include "tools.h"
#include "vault/vm-disks.h"

/* libvirt would give the VM the disks of then. */
static bool
can_resume(const qm_session *s, const qm_vm_snapshot *snapshot,
           const GPtrArray *layers)
{
    bool same =
        snapshot->disks->len == s->disks->len && layers->len == s->disks->len;

    for (guint i = 0; same && i < layers->len; i++) {
        const qm_disk *l = layers->pdata[i];

        same =
            l->depth == 0 &&
            g_strcmp0(l->source,
                      qm__disks_find(snapshot->disks, l->target)->source) == 0;
    }
    return same && s->running && snapshot->memory;
}

/* Those that a revert destroys.  An internal snapshot changes its image, and so
 * the external snapshot that has frozen it. */
static GPtrArray *
find_doomed(const qm_session *s, const qm_vm_snapshot *snapshot,
            const GPtrArray *layers)
{
    GPtrArray *doomed = qm__snapshots_above(s, layers, G_MAXUINT);

    for (guint i = 0; snapshot->overlays->len == 0 && i < s->snapshots->len;
         i++) {
        qm_vm_snapshot *other = s->snapshots->pdata[i];

        for (guint k = 0; other->overlays->len > 0 && k < other->disks->len;
             k++) {
            const qm_disk *d = other->disks->pdata[k];

            if (qm__layer_with_path(layers, d->target, d->path) != NULL &&
                !g_ptr_array_find(doomed, other, NULL))
                g_ptr_array_add(doomed, other);
        }
    }
    (void) g_ptr_array_remove(doomed, (void *) snapshot);
    return doomed;
}

static bool
check(qm_session *s, const qm_vm_snapshot *snapshot, const GPtrArray *layers,
      bool force, GError **error)
{
    g_autoptr(GPtrArray) doomed = find_doomed(s, snapshot, layers);
    g_autoptr(GString) names = g_string_new(NULL);

    for (guint i = 0; i < doomed->len; i++)
        g_string_append_printf(names, "%s%s", i > 0 ? ", " : "",
                               ((qm_vm_snapshot *) doomed->pdata[i])->name);
    if (doomed->len > 0 && !force)
        return qm__refuse(error,
                          "a revert to %s deletes the later snapshots (%s): "
                          "confirm that with --force",
                          snapshot->name, names->str);
    if (layers->len == 0)
        return qm__refuse(error, "%s no longer has any disk of snapshot %s",
                          s->name, snapshot->name);
    for (guint i = 0; i < s->layers->len; i++) {
        const qm_disk *l = s->layers->pdata[i],
                      *own = qm__disks_find(layers, l->target);

        if (own == NULL && l->depth == 0)
            qm__op_warn(s->ctx,
                        "disk %s is not in the snapshot, and keeps its data",
                        l->target);
        else if (own != NULL && l->depth > 0 &&
                 l->depth + (snapshot->overlays->len > 0) <= own->depth &&
                 !qm__session_need_own(s, l, error))
            return false;
    }
    return true;
}

static bool
plan_disk(qm_session *s, const qm_vm_snapshot *snapshot, const qm_disk *layer,
          GStrv *journal, GError **error)
{
    const qm_disk *top = layer;
    g_autofree char *empty = NULL;

    if (qm__disks_find(snapshot->overlays, layer->target) == NULL) {
        qm__journal_add(journal, QM_STEP_CLEAN, layer->path, NULL, NULL);
        qm__journal_add(journal, QM_STEP_REVERT, layer->path, snapshot->name,
                        NULL);
    } else {
        top = qm__layer_at_depth(s->layers, layer->target, layer->depth - 1);
        empty = g_strconcat(top->path, ".partial", NULL);
        if (!qm__run_tool(s, "creating an overlay",
                          QM_ARGV("qemu-img", "create", "-q", "-f", "qcow2",
                                  "-b", layer->path, "-F",
                                  layer->format != NULL ? layer->format : "raw",
                                  empty),
                          NULL, error) ||
            !qm__image_finish(s, empty, top->path, error))
            return false;
        qm__journal_add(journal, QM_STEP_REPLACE, empty, top->path, NULL);
    }
    qm__journal_add(journal, QM_STEP_SOURCE, top->target, top->path, "qcow2");
    for (unsigned depth = 0; depth < top->depth; depth++)
        qm__journal_add(journal, QM_STEP_REMOVE,
                        qm__layer_at_depth(s->layers, top->target, depth)->path,
                        NULL, NULL);
    return true;
}

static bool
resume(qm_session *s, const char *name, GStrv journal, GError **error)
{
    if (!qm__session_drop_checkpoints(s, "", error))
        return false;
    qm__session_note(s)->data.journal = g_strdupv(journal);
    if (!qm__session_store(s, error))
        return false;
    qm__session_leave(s);
    qm__op_progress(s->ctx, "%s: loading the snapshot's memory", s->name);
    if (qm__session_change(s, QM_VM_SNAPSHOT_REVERT, name, error))
        return qm__session_enter_resumed(s, error);
    if (qm__vm_started(s->local.info.uuid) == 0)
        g_prefix_error(
            error,
            "the guest has ended, and boots from the snapshot's disks: ");
    return false;
}

static bool
revert_images(qm_session *s, const char *name, GStrv journal, GError **error)
{
    g_autofree char *before = qm__session_images(s), *after = NULL;
    g_autoptr(GPtrArray) layers = NULL, doomed = NULL;
    qm_vm_snapshot *snapshot;

    if (!qm__session_power_off(s, error))
        return false;
    snapshot = qm__snapshots_find(s->snapshots, name);
    after = qm__session_images(s);
    if (snapshot == NULL || g_strcmp0(before, after) != 0)
        return qm__refuse(
            error,
            "%s is off, and was not reverted: its disks have changed meanwhile",
            s->name);
    if (!qm__snapshot_layers(s, snapshot, &layers, error))
        return false;
    doomed = find_doomed(s, snapshot, layers);
    for (guint i = 0; i < doomed->len; i++)
        qm__snapshots_remove(s->snapshots, doomed->pdata[i]);
    for (guint i = 0; i < s->snapshots->len; i++)
        ((qm_vm_snapshot *) s->snapshots->pdata[i])->current =
            s->snapshots->pdata[i] == snapshot;
    return qm__session_commit(s, g_strdupv(journal), error);
}

bool
qm__snapshot_revert(qm_session *s, const qm_snapshot_request *request,
                    qm_snapshot_result *ret, GError **error)
{
    const qm_vm_snapshot *snapshot =
        qm__snapshots_find(s->snapshots, request->name);
    g_autofree char *history =
        g_strconcat("reverted to snapshot ", request->name, NULL);
    g_autoptr(GPtrArray) layers = NULL;
    g_autofree char *genid = g_uuid_string_random();
    g_auto(GStrv) journal = NULL;

    if (!qm__snapshot_layers(s, snapshot, &layers, error) ||
        !check(s, snapshot, layers, request->force, error))
        return false;
    ret->resumed = !request->no_memory && can_resume(s, snapshot, layers);
    ret->booted = s->running && !ret->resumed;
    if (request->dry_run)
        return true;
    if (!qm__session_begin(s, error))
        return false;
    for (guint i = 0; i < layers->len; i++)
        if (!plan_disk(s, snapshot, layers->pdata[i], &journal, error))
            return false;
    qm__journal_add(&journal, QM_STEP_GENID, genid, NULL, NULL);
    return (ret->resumed ? resume : revert_images)(s, request->name, journal,
                                                   error) &&
           qm__session_end(s, history, error) &&
           (!ret->booted || qm__session_start(s, error));
}
