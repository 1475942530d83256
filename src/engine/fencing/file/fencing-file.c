/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Disk files on a shared file system are fenced by QEMU's locks: a node whose
 * lease has ended cannot write.  Invariant: they are renewed only by the VM's
 * owner, with quorum and the vault acquired, and only if no write that the
 * guest saw completed can have been lost with them.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/fail.h"
#include "engine/fencing/fencing.h"
#include "fencing-file.h"
#include "virt/qemu-locks.h"
#include "virt/remote-disks.h"
#include "virt/vm-states.h"

#define QUORUM_TIME (10 * QM_S) /* it may return later than the server */
#define QUORUM_POLL (200 * QM_MS)

#define ADOPTED                                                                \
    "adopted" /* note: the generation of a QEMU that libvirt started */

#define CACHE_LOST                                                             \
    "a disk failed, and writes in the host's page cache may be lost; "         \
    "set cache='none' on the VM's disks"

void
qm__files_pause_on_error(qm_engine *e, const char *xml, char **changed)
{
    char *next = qm__disks_pause_on_error(e->params.hypervisor, xml,
                                          qm__engine_call(e, e->t.end));

    qm__take_edited_xml(changed, next);
}

/* The note spares the monitors of all other VMs the work. */
static bool
files_hand_over(qm_engine *e, int64_t deadline, GError **error)
{
    g_autofree char *text = g_strdup_printf("%" PRIu64, e->record.generation);

    return e->leaving ||
           qm__note_write(qm__engine_uuid(e), ADOPTED, text, error);
}

static bool
is_adopted(qm_engine *e)
{
    g_autofree char *text = qm__note_read(qm__engine_uuid(e), ADOPTED);

    return text != NULL &&
           g_ascii_strtoull(text, NULL, 10) == e->record.generation;
}

void
qm__files_find_deferred(qm_engine *e, const char *live, qm_source_note *now)
{
    g_strfreev(now->deferred);
    now->deferred = qm__disks_deferred(e->params.hypervisor, live,
                                       qm__engine_call(e, e->t.end));
}

static bool
await_quorum(qm_engine *e, int64_t deadline, GError **error)
{
    int64_t until = MIN(deadline, qm__deadline_in(QUORUM_TIME));
    bool quorate;

    while (qm__cluster_quorate(e->cluster, &quorate, error)) {
        if (quorate)
            return true;
        if (!qm__poll_again(QUORUM_POLL, until))
            return qm__fail(error, QM_ERROR_TIMEOUT,
                            "cannot lock the disk files again without quorum");
    }
    return false;
}

/* The record is not enough: a survivor ends a fenced node's lease before it
 * writes the record. */
static bool
confirm_ownership(qm_engine *e, int64_t deadline, GError **error)
{
    return await_quorum(e, deadline, error) &&
           qm__engine_need_vault(e, deadline, error) &&
           qm__fencing_right(e, error);
}

/* A guest without I/O since the loss still runs.  It must not while its files
 * are unlocked.  The pause is marked as ours, unless a save has done that, so
 * that a monitor ends it if the renewal is interrupted. */
static bool
renew(qm_engine *e, const GPtrArray *lost, int64_t deadline, GError **error)
{
    qm_vm_state state;
    bool marks;

    if (!confirm_ownership(e, deadline, error) ||
        !qm__vm_get_state(e->vm, deadline, &state, error))
        return false;
    marks = state == QM_VM_RUNNING && !qm__pause_is_ours(qm__engine_uuid(e));
    if (marks)
        qm__engine_pause_ours(e);
    if ((state == QM_VM_RUNNING && (!qm__vm_wake(e->vm, deadline, error) ||
                                    !qm__vm_suspend(e->vm, deadline, error))) ||
        !qm__qemu_locks_renew(lost, error) ||
        !confirm_ownership(e, deadline, error))
        return false;
    qm__engine_report(e, "disk",
                      "the file server had dropped this node's locks: the disk "
                      "files are locked again");
    if ((state == QM_VM_RUNNING || state == QM_VM_IO_ERROR) &&
        !qm__vm_resume(e->vm, qm__engine_call(e, e->t.end), error))
        return false;
    if (marks)
        qm__engine_pause_ended(e);
    return true;
}

/* What is not repaired here is left to QEMU, which saves a guest only after a
 * successful flush.  The restore then reopens the files. */
static bool
files_repair(qm_engine *e, int64_t deadline, GError **error)
{
    g_autoptr(GPtrArray) lost = NULL;
    g_autoptr(GError) why = NULL;
    qm_remote_disks disks;

    if (qm__disks_all_gated(e) && e->sources->disks->len == 0)
        return true;
    if (!qm__qemu_locks_find_lost(e->vm, &lost, &why)) {
        if (why->code != QM_ERROR_BUSY)
            return true;
        return qm__propagate(error, &why);
    }
    if (lost->len == 0)
        return true;
    if (!qm__vm_remote_disks(e->vm, deadline, &disks, error))
        return false;
    if (disks.unflushed)
        return qm__fail(error, QM_ERROR_REFUSED, CACHE_LOST);
    if (disks.cached)
        qm__engine_report(e, "disk", CACHE_LOST);
    return disks.cached || renew(e, lost, deadline, error);
}

bool
qm__files_lost_locks(qm_engine *e)
{
    g_autoptr(GPtrArray) lost = NULL;
    g_autoptr(GError) why = NULL;

    return qm__qemu_locks_find_lost(e->vm, &lost, &why)
               ? lost->len > 0
               : why->code == QM_ERROR_BUSY;
}

/* quickmig's own policy is never in the definition. */
static bool
may_run_despite_errors(qm_engine *e)
{
    return is_adopted(e) ||
           (e->xml != NULL && strstr(e->xml, "error_policy") != NULL);
}

bool
qm__files_watch(qm_engine *e, GError **error)
{
    g_autoptr(GPtrArray) lost = NULL;
    g_autoptr(GError) why = NULL;
    qm_remote_disks disks;

    if (e->lock == NULL || e->record.state != QM_STATE_RUNNING ||
        !may_run_despite_errors(e) ||
        !qm__qemu_locks_find_lost(e->vm, &lost, NULL) || lost->len == 0 ||
        !qm__vm_remote_disks(e->vm, qm__engine_call(e, e->t.work), &disks,
                             NULL))
        return true;
    if (disks.cached)
        return qm__fail(error, QM_ERROR_IO, "VM %s: " CACHE_LOST,
                        qm_vault_get_info(e->vault)->name);
    if (!renew(e, lost, qm__engine_call(e, e->t.work), &why))
        qm__engine_report(e, "disk", "its disk files are not locked: %s",
                          why->message);
    return true;
}

static bool
retry(qm_engine *e, const qm_remote_disks *disks, int64_t deadline,
      GError **error)
{
    g_autoptr(GPtrArray) lost = NULL;

    if (disks->failed && !qm__qemu_locks_find_lost(e->vm, &lost, error))
        return false;
    if (lost != NULL && lost->len > 0)
        return renew(e, lost, deadline, error);
    return confirm_ownership(e, deadline, error) &&
           qm__vm_resume(e->vm, deadline, error);
}

/* An error that persists on a working descriptor, such as an exceeded quota, is
 * the same in every QEMU.  So the guest keeps its memory, and retries.  A
 * device that only this node has lost is left to on_storage_loss. */
bool
qm__engine_retry_io(qm_engine *e)
{
    int64_t deadline = qm__engine_call(e, e->t.work);
    g_autoptr(GError) why = NULL;
    qm_remote_disks disks;

    if (qm__vm_remote_disks(e->vm, deadline, &disks, &why)) {
        if (disks.lost_writes)
            return false;
        if (retry(e, &disks, deadline, &why)) {
            qm__engine_report(e, "disk",
                              "an I/O error had paused the guest: it retries "
                              "the request");
            return true;
        }
    }
    qm__engine_report(e, "disk", "the guest stays paused: %s", why->message);
    return why->code == QM_ERROR_TIMEOUT || why->code == QM_ERROR_BUSY ||
           why->code == QM_ERROR_LOST ||
           (why->code == QM_ERROR_IO && !qm__vault_acquired(e->vault));
}

static void
files_describe_errors(qm_engine *e, int64_t deadline, GString *text)
{
    if (!qm__vm_can_retry(e->vm, deadline))
        g_string_append_printf(text, "%s" CACHE_LOST,
                               text->len > 0 ? "; " : "");
}

const qm_fencing_ops qm__fencing_file = {
    .repair = files_repair,
    .hand_over = files_hand_over,
    .describe_errors = files_describe_errors,
};
