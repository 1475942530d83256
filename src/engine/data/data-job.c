/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "data-job.h"
#include <unistd.h>
#include "engine/engine-private.h"
#include "engine/guest/libvirt-jobs.h"
#include "engine/job-record.h"
#include "image-stamps.h"
#include "virt/vm-busy.h"
#include "domain/snapshots.h"
#include "scratch-files.h"
#include "snapshot-check.h"

#define MARKER "data-job"

#define YIELD_TIME (10 * QM_S)
#define POLL_EVERY (50 * QM_MS)

bool
qm__data_job_lock(const uint8_t *uuid, bool yields, qm_lock **ret,
                  GError **error)
{
    g_autofree char *path = qm__slot_path(uuid, QM_SLOT_DATA);

    if (!qm__runtime_prepare(uuid, error) ||
        !qm__lock_take(path, "another operation on its disks",
                       qm__deadline_in(3 * QM_S), ret, error))
        return false;
    /* Without a record, a migration is refused. */
    (void) qm__job_register(
        uuid, yields ? QM_JOB_DATA_BACKUP : QM_JOB_DATA_OTHER, NULL, NULL);
    return true;
}

bool
qm__data_job_is_locked(const uint8_t *uuid)
{
    return qm__slot_holder(uuid, QM_SLOT_DATA) != 0;
}

/* A backup that does not respond waits for its destination. */
bool
qm__data_job_displace(qm_engine *e)
{
    const uint8_t *uuid = qm__engine_uuid(e);
    const qm_contender c = {.who = QM_BY_MIGRATION,
                            .deadline =
                                MIN(qm__deadline_in(YIELD_TIME), e->t.work)};
    qm_job_rule done = qm__job_contend(uuid, QM_SLOT_DATA, &c);

    if (done != QM_RULE_YIELD)
        return done != QM_RULE_REFUSE;
    qm__engine_report(e, "backup", "cancelling it for the migration");
    while (qm__data_job_is_locked(uuid) &&
           qm__poll_again(POLL_EVERY, c.deadline))
        ;
    (void) qm__job_kill(uuid, QM_SLOT_DATA); /* if it is still there */
    return !qm__data_job_is_locked(uuid);
}

bool
qm__data_job_is_orphaned(const uint8_t *uuid)
{
    g_autofree char *marker = qm__note_read(uuid, MARKER);

    return marker != NULL && !qm__data_job_is_locked(uuid);
}

bool
qm__data_job_is_alive(const qm_engine *e)
{
    const qm_data_note *d = &e->sources->data;

    return d->job != NULL && d->job_in == e->record.generation &&
           qm__slot_holder(qm__engine_uuid(e), QM_SLOT_DATA) ==
               (pid_t) d->job_pid;
}

void
qm__data_job_begin(qm_engine *e, const char *name)
{
    qm_data_note *d = &e->sources->data;

    g_free(d->job);
    d->job = g_strdup(name);
    d->job_pid = (unsigned) getpid();
    d->job_in = e->record.generation;
    if (e->sources->disks->len == 0)
        e->sources->generation = e->record.generation;
    /* Without it, the cleanup waits for a monitor. */
    (void) qm__note_write(qm__engine_uuid(e), MARKER, name, NULL);
}

void
qm__data_job_end(qm_engine *e)
{
    qm_data_note *data = &e->sources->data;

    g_clear_pointer(&data->job, g_free);
    data->job_in = data->job_pid = 0;
    data->rewriting = data->paused = false;
    if (e->record.state != QM_STATE_OFF) /* the guest has outlived it */
        g_clear_pointer(&data->journal, g_strfreev);
    if (data->deleting != NULL) {
        g_autoptr(GPtrArray) snapshots =
            qm__engine_snapshots(e, e->sources->snapshots);

        if (qm__snapshots_find(snapshots, data->deleting) == NULL)
            g_clear_pointer(&data->deleting, g_free);
    }
    qm__note_remove(qm__engine_uuid(e), MARKER);
}

bool
qm__data_job_pause(qm_engine *e, GError **error)
{
    qm_vm_state state;

    if (!qm__engine_state(e, &state, error))
        return false;
    if (state != QM_VM_RUNNING)
        return true;
    e->sources->data.paused = true;
    if (!qm__sources_write(e, e->sources, error))
        return false;
    qm__engine_pause_ours(e);
    return qm__vm_suspend(e->vm, qm__engine_call(e, e->t.end), error);
}

bool
qm__data_job_resume(qm_engine *e, GError **error)
{
    qm_vm_state state;

    if (!e->sources->data.paused)
        return true;
    if (!qm__engine_state(e, &state, error) ||
        (state == QM_VM_PAUSED &&
         !qm__vm_resume(e->vm, qm__engine_call(e, e->t.end), error)))
        return false;
    qm__engine_pause_ended(e);
    e->sources->data.paused = false;
    return qm__sources_write(e, e->sources, error);
}

static bool
has_left_guest(const qm_engine *e)
{
    return e->sources->data.job != NULL &&
           e->record.state == QM_STATE_RUNNING &&
           e->sources->data.job_in == e->record.generation &&
           !qm__data_job_is_alive(e);
}

void
qm__data_job_cancel(qm_engine *e)
{
    if (has_left_guest(e)) /* qm__data_job_recover() tries again */
        (void) qm__vm_cancel_jobs(e->vm, qm__engine_call(e, e->t.end), NULL);
}

bool
qm__data_job_recover(qm_engine *e, GError **error)
{
    qm_data_note *d = &e->sources->data;

    if (d->job == NULL)
        qm__note_remove(qm__engine_uuid(e), MARKER);
    if (d->job == NULL || qm__data_job_is_alive(e))
        return true;
    if (has_left_guest(e)) {
        if (!qm__data_job_resume(e, error))
            return false;
        qm__busy_end(e);
    }
    qm__engine_add_history(e, "%s did not complete", d->job);
    if (g_strcmp0(d->job, QM_JOB_BACKUP) == 0) {
        g_free(d->backup_error);
        d->backup_error = g_strdup("it was interrupted");
    }
    qm__scratch_files_sweep();
    if (d->rewriting && e->record.state != QM_STATE_RUNNING)
        qm__stamps_accept(e->sources, e->record.generation);
    qm__data_job_end(e);
    return qm__sources_write(e, e->sources, error);
}
