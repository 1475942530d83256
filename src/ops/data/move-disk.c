/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The copy may take hours.  Meanwhile this holds neither the VM's lock nor its
 * vault, so monitors and stops work as always.
 */
#include "config.h"
#include <string.h>
#include "base/fail.h"
#include "base/units.h"
#include "domain/edit/disk-edit.h"
#include "engine/state/disk-journal.h"
#include "engine/definition/hotplug/disk-move.h"
#include "move-disk.h"
#include "ops/registry.h"
#include "disk/disk.h"
#include "engine/data/data-job.h"
#include "ops/data/move-file.h"

#define POLL_EVERY   (200 * QM_MS)
#define REPORT_EVERY (2 * QM_S)

static bool
check_destination(const qm_disk_request *request, const qm_local_vm *j,
                  const qm_disk *to, GError **error)
{
    g_autofree char *user = qm__storage_user(to, j->xml);
    g_autofree char *xml = qm__storage_apply(to, j->xml, request->disk);
    const char *source = to->source;

    if (user != NULL)
        return qm__refuse(error, "disk %s is on this storage already", user);
    if (to->device)
        return qm__refuse(error,
                          "%s is a device of the host: give its LUN as "
                          "iscsi://host/iqn/lun",
                          source);
    if (to->gated && strcmp(to->format, "raw") != 0)
        return qm__refuse(error, "a disk is moved to a LUN in raw format only");
    if (!to->gated && !to->file && !request->force &&
        !qm__disk_type(to)->copy_creates)
        return qm__refuse(error, "%s may hold data; --force overwrites it",
                          source);
    return qm__disk_check_storage(request, j, to, xml, request->disk, error);
}

static void
report(const qm_op_context *ctx, const char *disk, const qm_disk_progress *p)
{
    g_autofree char *done = qm__bytes(p->done), *total = qm__bytes(p->total);

    qm__op_progress(ctx, "disk %s: copied %s of %s (%u %%)", disk, done, total,
                    (unsigned) (p->done * 100 / p->total));
}

static bool
await_copy(const qm_local_vm *j, const char *disk, GError **error)
{
    g_autoptr(qm_vm) vm = NULL;
    qm_disk_progress p = {0};
    int64_t next = 0;

    if (!qm__vm_open(j->target->hypervisor, j->info.uuid,
                     qm__op_deadline(j->ctx), &vm, error))
        return false;
    while (!qm__op_cancelled(j->ctx)) {
        if (!qm__disk_move_poll(vm, j->info.uuid, &p, error))
            return false;
        if (p.total > 0 && (p.ready || qm__passed(next))) {
            report(j->ctx, disk, &p);
            next = qm__deadline_in(REPORT_EVERY);
        }
        if (p.ready)
            return true;
        g_usleep(POLL_EVERY);
    }
    return qm__fail(error, QM_ERROR_CANCELLED, "cancelled");
}

/* With a new engine: the last one's time is up. */
static bool
end(qm_local_vm *j, bool complete, bool *ret_moved, GError **error)
{
    return qm__local_vm_engine(j, "move-disk", error) &&
           qm__disk_move_end(j->engine, complete, ret_moved, error);
}

static bool
move(const qm_disk_request *request, qm_local_vm *j, const qm_disk *to,
     GError **error)
{
    g_autoptr(GError) why = NULL, also = NULL;
    g_autoptr(qm_lock) lock = NULL;
    bool ready, moved = false;

    qm__local_vm_sync(j->ctx, j->target); /* settles an interrupted move */
    qm__op_begin_changes(j->ctx);
    if (qm__data_job_is_locked(j->info.uuid))
        return qm__refuse(error,
                          "another operation on the disks of %s is in "
                          "progress: see quickmig jobs",
                          j->info.name);
    if (!qm__disk_move_lock(j->info.uuid, &lock, error) ||
        !qm__local_vm_engine(j, "move-disk", error) ||
        !qm__disk_move_begin(j->engine, request->disk, to, request->force,
                             error))
        return false;
    g_clear_pointer(&j->engine, qm__engine_free);
    ready = await_copy(j, request->disk, &why);
    if (!end(j, ready, &moved, &also) && also->code != QM_ERROR_NOT_FOUND)
        return qm__propagate(error, &also);
    if (also != NULL) {
        g_clear_error(&why);
        g_set_error(&why, QM_ERROR, QM_ERROR_CANCELLED,
                    "cancelled by quickmig cancel, or because the VM stopped");
    }
    return moved || qm__fail(error, why != NULL ? why->code : QM_ERROR_IO,
                             "disk %s of %s was not moved: %s", request->disk,
                             j->info.name,
                             why != NULL ? why->message
                                         : "the copy was cancelled, or failed");
}

static char *
old_storage(const char *xml, const char *target)
{
    g_autofree char *element = qm__disk_text(xml, target);
    g_autoptr(qm_disk) storage = NULL;

    if (element == NULL || !qm__storage_parse(element, &storage, NULL))
        return NULL;
    return storage->gated ? qm__source_lun(storage) : g_strdup(storage->source);
}

static bool
run_move(const qm_op_context *ctx, const void *in, void *out, GError **error)
{
    const qm_disk_request *request = in;
    g_autoptr(qm_op_entry) entry = qm__op_register("move-disk", request->vm);
    g_autoptr(qm_disk) to = NULL;
    g_auto(qm_local_vm) j = {.ctx = ctx};
    qm_disk_change *ret = out;
    bool ok = qm__disk_request_storage(request, &to, error) &&
              qm__local_vm_open(&j, request->vm, error) &&
              qm__local_vm_need_storage(&j, error);

    ret->info = j.info;
    if (!ok)
        return false;
    ret->from = old_storage(j.xml, request->disk);
    if (ret->from == NULL)
        return qm__fail(error, QM_ERROR_NOT_FOUND, "%s has no hard disk %s",
                        j.info.name, request->disk);
    if (!check_destination(request, &j, to, error))
        return false;
    if (j.record.state != QM_STATE_OFF)
        return move(request, &j, to, error);
    g_clear_pointer(&entry, qm__op_unregister);
    g_clear_pointer(&j.vault, qm_vault_close);
    g_clear_pointer(&ret->from, g_free);
    return qm__move_file(ctx, request->vm, request->disk, to, &ret->from,
                         error);
}

static bool
run_cancel(const qm_op_context *ctx, const void *in, void *out, GError **error)
{
    const qm_disk_request *request = in;
    g_auto(qm_local_vm) j = {.ctx = ctx};
    qm_disk_change *ret = out;
    bool moved = false;
    bool ok = qm__local_vm_open(&j, request->vm, error);
    g_autoptr(qm_disk_journal) journal =
        ok ? qm__disk_journal_read(j.info.uuid) : NULL;

    ret->moving = journal != NULL;
    ok = ok && (ret->moving ? end(&j, false, &moved, error)
                            : qm__refuse(error, "no disk is being moved"));
    ret->info = j.info;
    return ok &&
           (!moved || qm__refuse(error, "too late: the disk has been moved"));
}

const qm_remote_op qm__remote_move_disk = QM_DISK_OP("move-disk", run_move);
const qm_remote_op qm__remote_cancel_disk_move =
    QM_DISK_OP("cancel", run_cancel);
