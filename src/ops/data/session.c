/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <sys/statfs.h>
#include "session.h"
#include "virt/vm-room.h"
#include "engine/data/data-job.h"
#include "engine/action/idle-copy.h"
#include "engine/data/scratch-files.h"
#include "engine/data/snapshot-check.h"
#include "engine/definition/disk-sources.h"
#include "hints/hints.h"
#include "ops/remote/holder.h"
#include "ops/definition/xml-change.h"
#include "ops/remote/remote.h"
#include "ops/lookup/vm-report.h"
#include "ops/vm/power.h"
#include "pacemaker/model/published.h"
#include "virt/vm-busy.h"
#include "virt/vm-snapshots.h"
#include "base/share.h"
#include "virt/disk-host.h"
#include "base/daemon.h"

#define LOCK_WAIT  (60 * QM_S)
#define RESERVE    (UINT64_C(1) << 30) /* bytes, or 2 % of a small file system */
#define OUTAGE_MAX (300 * QM_S)
#define COMMIT_MS  (4 * 3600 * 1000)

static void
clear_view(qm_session *s)
{
    g_clear_pointer(&s->definition, qm__secret_free);
    g_clear_pointer(&s->xml, qm__secret_free);
    g_clear_pointer(&s->layers, g_ptr_array_unref);
    g_clear_pointer(&s->disks, g_ptr_array_unref);
    g_clear_pointer(&s->snapshots, g_ptr_array_unref);
}

static bool
read_view(qm_session *s, GError **error)
{
    qm_engine *e = s->local.engine;
    qm_source_note *note = qm__session_note(s);

    clear_view(s);
    if (!qm__engine_current_xml(e, &s->definition, error) ||
        (s->running &&
         !qm__vm_live_xml(s->vm, qm__op_deadline(s->ctx), &s->xml, error)) ||
        !qm__engine_layers(e, s->xml, &s->layers, error))
        return false;
    if (!s->running)
        s->xml = g_strdup(s->definition);
    s->disks = qm__disks_new();
    QM_EACH_IN (qm_disk, disk, s->layers)
        if (disk->depth == 0)
            g_ptr_array_add(s->disks, qm__disk_ref(disk));
    s->snapshots = qm__engine_snapshots(e, note->snapshots);
    if (qm__snapshots_find(s->snapshots, note->data.deleting) == NULL)
        g_clear_pointer(&note->data.deleting, g_free);
    return true;
}

static bool
is_undisturbed(const qm_session *s, const qm_record *now, GError **error)
{
    if (now->generation == s->local.record.generation &&
        now->state == s->local.record.state)
        return true;
    return qm__fail(error, QM_ERROR_CANCELLED, "%s was %s during the %s",
                    s->name, s->running ? "stopped or restarted" : "started",
                    s->job);
}

static bool
look(qm_session *s, GError **error)
{
    qm_vm_state state;

    if (!s->running)
        return qm__idle_claim(s->local.engine, error);
    return qm__vm_get_state(s->vm, qm__op_deadline(s->ctx), &state, error) &&
           (state != QM_VM_NONE ||
            qm__refuse(error, "the guest of %s has ended", s->name)) &&
           qm__sources_look(s->local.engine, error);
}

static bool
may_continue(qm_session *s, GError **error)
{
    s->displaced |=
        s->yields && qm__job_is_asked(s->local.info.uuid, QM_SLOT_DATA, NULL);
    if (!s->displaced)
        return true;
    g_clear_pointer(&s->lock, qm__lock_release);
    s->begun = false;
    return qm__fail(error, QM_ERROR_CANCELLED,
                    "a migration of %s has cancelled the %s", s->name, s->job);
}

/* A migration that has the lock may be waiting for this session to end. */
static bool
lock_vm(qm_session *s, GError **error)
{
    int64_t deadline = qm__deadline_in(LOCK_WAIT / 2);

    while (may_continue(s, error)) {
        g_autoptr(GError) why = NULL;
        int64_t until = s->yields ? qm__deadline_in(QM_S) : deadline;

        if (qm__engine_lock(s->local.engine, QM_BY_OTHER, until, &why))
            return true;
        if (why->code != QM_ERROR_BUSY || qm__passed(deadline))
            return qm__propagate(error, &why);
    }
    return false;
}

bool
qm__session_enter(qm_session *s, GError **error)
{
    qm_local_vm *j = &s->local;

    if (j->engine != NULL)
        qm__engine_restart_timeout(j->engine, LOCK_WAIT / QM_MS);
    if ((j->engine != NULL || qm__local_vm_engine(j, s->job, error)) &&
        lock_vm(s, error) && qm__engine_read_record(j->engine, error) &&
        is_undisturbed(s, qm__engine_record(j->engine), error) &&
        look(s, error) &&
        is_undisturbed(s, qm__engine_record(j->engine), error) &&
        (!s->begun || qm__data_job_is_alive(j->engine) ||
         qm__refuse(error, "another node has taken over %s during the %s",
                    s->name, s->job)) &&
        read_view(s, error))
        return true;
    qm__session_leave(s);
    return false;
}

void
qm__session_leave(qm_session *s)
{
    g_clear_pointer(&s->local.engine, qm__engine_free);
}

static bool
read_record(qm_session *s, qm_record *ret, GError **error)
{
    g_autoptr(qm_vault) vault = NULL;

    if (!qm__vm_ref_open(s->ctx, s->local.target, 0, &vault, error))
        return false;
    s->local.info = *qm_vault_get_info(vault);
    return qm_vault_read_record(vault, ret, error);
}

qm_disk_host
qm__session_host(const qm_session *s, int64_t time)
{
    const qm_vm_ref *vm = s->local.target;

    return qm__disk_host(vm != NULL ? vm->hypervisor : s->ctx->connect,
                         qm__deadline_in(time));
}

void
qm__session_fills(qm_session *s, const char *path)
{
    g_free(s->filling);
    s->filling = g_path_get_dirname(path);
}

/* A session that yields also gives up on a server that stays unreachable. */
static bool
has_reserve(qm_session *s, GError **error)
{
    const char *dir = s->filling;
    struct statfs fs;

    if (dir == NULL)
        return true;
    if (qm__path_statfs(dir, &fs) != 0)
        return !s->yields || !qm__passed(s->reply_due) ||
               qm__path_responds(dir, error);
    s->reply_due = qm__deadline_in(OUTAGE_MAX);
    if (fs.f_bavail >= fs.f_blocks / 50 || qm__space_available(&fs) >= RESERVE)
        return true;
    return qm__fail(error, QM_ERROR_NO_SPACE, "%s is nearly full", dir);
}

/* A vault that does not answer is left to the next enter. */
bool
qm__session_poll(qm_session *s, GError **error)
{
    qm_record now;

    if (qm__op_cancelled(s->ctx))
        return qm__fail(error, QM_ERROR_CANCELLED, "cancelled");
    if (s->background && qm__rush_lasts())
        return qm__fail(error, QM_ERROR_CANCELLED,
                        "cancelled for a start or a migration");
    if (!may_continue(s, error) ||
        (s->scratch_floor != 0 &&
         !qm__scratch_files_fit(s->scratch_floor, error)) ||
        !has_reserve(s, error))
        return false;
    if (s->lock == NULL || !qm__passed(s->check_due))
        return true;
    s->check_due = qm__deadline_in(QM_S);
    return !read_record(s, &now, NULL) || is_undisturbed(s, &now, error);
}

static bool
take_state(qm_session *s, GError **error)
{
    qm_local_vm *j = &s->local;
    g_autofree char *node = NULL;

    if (!read_record(s, &j->record, error) ||
        !qm__xml_may_edit(&j->record, &j->self, error))
        return false;
    s->running = j->record.state == QM_STATE_RUNNING;
    if (!s->running &&
        (node = qm__active_node(s->ctx, j->target->resource)) != NULL)
        return qm__refuse(error,
                          "Pacemaker is starting, stopping or migrating %s: "
                          "try again afterwards",
                          s->name);
    return true;
}

bool
qm__session_open(qm_session *s, const qm_op_context *ctx, const char *job,
                 const char *vm, GError **error)
{
    qm_local_vm *j = &s->local;

    s->ctx = j->ctx = ctx;
    s->job = job;
    s->name = j->info.name;
    s->entry = qm__op_register(job, vm);
    return qm__vm_ref_find(ctx, vm, &j->target, error) &&
           qm__this_node(&j->self, error) && take_state(s, error) &&
           qm__local_vm_need_storage(j, error) &&
           qm__vm_open(j->target->hypervisor, j->info.uuid,
                       qm__op_deadline(ctx), &s->vm, error) &&
           may_continue(s, error) &&
           qm__data_job_lock(j->info.uuid, s->yields, &s->lock, error) &&
           qm__session_enter(s, error);
}

/* Without quickmigd, nobody would remove the copy when the VM starts. */
static bool
may_keep_copy(const qm_session *s)
{
    g_autoptr(qm_told) told = NULL;
    g_autoptr(qm_cib) cib = NULL;

    if (s->local.record.state != QM_STATE_OFF ||
        !qm__op_cib(s->ctx, &cib, NULL))
        return false;
    told = qm__told_read(cib);
    return qm__can_hold(told, s->local.self.name);
}

/* If the guest has filled the scratch files' space between two checks, it is
 * paused.  A monitor would resume it, too. */
static void
release_guest(qm_session *s)
{
    g_autofree char *full = NULL;

    if (s->vm == NULL ||
        !qm__vm_no_room(s->vm, qm__op_deadline(s->ctx), &full, NULL) ||
        full == NULL)
        return;
    if (qm__session_enter(s, NULL) && s->running)
        (void) qm__vm_resume(s->vm, qm__op_deadline(s->ctx), NULL);
    qm__session_leave(s);
}

void
qm__session_close(qm_session *s)
{
    bool opened = s->lock != NULL;

    /* Nobody looks at a saved VM, and nothing was done to it. */
    if (s->begun && s->local.record.state == QM_STATE_SAVED &&
        qm__session_enter(s, NULL))
        (void) qm__session_end(s, NULL, NULL);
    qm__session_leave(s);
    g_clear_pointer(&s->lock, qm__lock_release);
    if (s->begun) { /* if this fails, quickmigd or a monitor does it */
        s->begun = false;
        (void) qm__session_enter(s, NULL);
        qm__session_leave(s);
    }
    if (s->scratch_floor != 0 && !s->displaced)
        release_guest(s);
    if (opened && !s->running && !may_keep_copy(s))
        qm__idle_discard(s->local.info.uuid, s->local.target->hypervisor);
    qm__scratch_files_sweep();
    clear_view(s);
    g_clear_pointer(&s->filling, g_free);
    g_clear_pointer(&s->vm, qm__vm_close);
    g_clear_pointer(&s->entry, qm__op_unregister);
    qm__local_vm_clear(&s->local);
}

/* --- the vault ----------------------------------------------------------- */

qm_source_note *
qm__session_note(qm_session *s)
{
    return qm__engine_sources(s->local.engine);
}

bool
qm__session_store(qm_session *s, GError **error)
{
    return qm__sources_write(s->local.engine, qm__session_note(s), error);
}

bool
qm__session_begin(qm_session *s, GError **error)
{
    qm__op_begin_changes(s->ctx);
    qm__data_job_begin(s->local.engine, s->job);
    s->begun = true;
    return qm__session_store(s, error);
}

bool
qm__session_end(qm_session *s, const char *history, GError **error)
{
    qm__data_job_end(s->local.engine);
    if (!qm__session_store(s, error))
        return false;
    s->begun = false;
    if (history != NULL)
        qm__engine_amend(s->local.engine, history);
    qm__session_leave(s);
    qm__hints_changed(s->local.info.uuid, s->name, s->local.target->resource);
    return true;
}

bool
qm__session_commit(qm_session *s, GStrv journal, GError **error)
{
    qm_source_note *note = qm__session_note(s);

    g_strfreev(note->data.journal);
    g_strfreev(note->checkpoints);
    g_free(note->snapshots);
    note->data.journal = journal;
    note->checkpoints = g_new0(char *, 1);
    note->snapshots = qm__snapshots_pack(s->snapshots);
    qm__engine_restart_timeout(s->local.engine, COMMIT_MS);
    return qm__idle_commit(s->local.engine, error) && read_view(s, error);
}

/* --- the guest's power ---------------------------------------------------- */

static bool
set_power(qm_session *s, qm_power_action action, GError **error)
{
    const qm_power_request request = {.vm = s->local.target->resource,
                                      .action = action};
    g_auto(qm_power_result) unused = {0};

    qm__session_leave(s);
    return qm__op_power(s->ctx, &request, &unused, error);
}

bool
qm__session_power_off(qm_session *s, GError **error)
{
    return s->local.record.state == QM_STATE_OFF
               ? qm__session_enter(s, error)
               : qm__session_keep_off(s, error);
}

bool
qm__session_keep_off(qm_session *s, GError **error)
{
    return set_power(s, QM_POWER_POWEROFF, error) && take_state(s, error) &&
           (s->local.record.state == QM_STATE_OFF ||
            qm__refuse(error, "%s was started again", s->name)) &&
           qm__session_enter(s, error);
}

bool
qm__session_start(qm_session *s, GError **error)
{
    if (set_power(s, QM_POWER_START, error))
        return true;
    return qm__fail_prefixed(
        error, "the %s is complete, but the start has failed: ", s->job);
}
