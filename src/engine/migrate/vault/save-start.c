/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The destination can start its QEMU only from the head of libvirt's stream, so
 * the save has to begin first.  The head goes into the image by itself, and
 * nothing more is read until that QEMU is loading.  The full pipes keep the
 * QEMU here from finishing, and thus from pausing the guest.
 *
 * That is impossible if the copy needs a paused guest, or if all of it fits
 * into libvirt's 2 MiB of buffers.  Then the first save only supplies the head,
 * and a second one the memory.
 *
 * If libvirt there wants more than the head, the copy goes ahead.  Either QEMU
 * starts on the way, or the guest stays paused until it has.
 */
#include "config.h"
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>
#include "base/crash.h"
#include "base/fail.h"
#include "engine/definition/hotplug/disk-move.h"
#include "virt/vm-load.h"
#include "image/stream-head.h"
#include "incoming.h"
#include "save-start.h"
#include "save-window.h"
#include "engine/migrate/transport.h"
#include "engine/job-record.h"
#include "engine/give-way.h"

#define BREAK_MS     1000 /* until QEMU notices a broken stream */
#define TURN_MS      10
#define CHECK_EVERY  (250 * QM_MS)
#define POLL_MS      50
#define LOAD_AT_MOST (15 * QM_S)          /* libvirt gives a failed QEMU 10 s */
#define SMALL        (UINT64_C(32) << 20) /* bytes in use */
#define MEASURE_MAX  (UINT64_C(64) << 30) /* more takes the kernel too long */

bool
qm__save_is_small(const qm_save *s)
{
    return s->touched <= SMALL;
}

static bool
is_in_state(const qm_save *s, qm_vm_state wanted)
{
    qm_vm_state state;

    return qm__vm_get_state(s->e->vm, qm__engine_call(s->e, s->e->t.end),
                            &state, NULL) &&
           state == wanted;
}

bool
qm__save_has_paused(const qm_save *s)
{
    return is_in_state(s, QM_VM_PAUSED);
}

static void
discard_stream(const qm_save *s)
{
    struct pollfd p = {.fd = qm__fifo_fd(s->fifo), .events = POLLIN};
    char buffer[16 * 1024];
    int64_t until = qm__engine_call(s->e, s->e->t.end);

    while (!qm__passed(until) && read(p.fd, buffer, sizeof buffer) != 0)
        (void) poll(&p, 1, POLL_MS);
}

/* An abort that arrives while QEMU 7.2 is pausing the guest also leaves its
 * disks inactive.  So the broken stream gets its chance first. */
static bool
ends_by_itself(const qm_save *s)
{
    struct pollfd p = {.fd = qm__vm_job_fd(s->job), .events = POLLIN};

    return poll(&p, 1, BREAK_MS) > 0;
}

void
qm__save_abort(qm_save *s, GError **why)
{
    g_autoptr(GError) also = NULL;

    if (s->job == NULL)
        return;
    /* If the stream breaks in its last stage, QEMU 7.2 may resume the guest
     * with inactive disks, and crashes later. */
    if (s->e->paused_at == 0 && qm__save_has_paused(s))
        discard_stream(s);
    /* A broken stream ends the save; an abort alone waits for a reader. */
    qm__fifo_close(s->fifo);
    if (s->e->paused_at != 0 || !ends_by_itself(s))
        qm__vm_job_abort(s->job);
    if (!qm__vm_job_wait(s->job, qm__engine_call(s->e, s->e->t.end), &also) &&
        why != NULL && g_error_matches(*why, QM_ERROR, QM_ERROR_IO))
        g_prefix_error(why, "%s; ", also->message);
}

void
qm__save_clear(qm_save *s)
{
    g_clear_pointer(&s->job, qm__vm_job_free);
    g_clear_pointer(&s->fifo, qm__fifo_free);
    g_clear_pointer(&s->head, g_byte_array_unref);
}

static bool
edit_xml(void *engine, const char *xml, char **ret_xml, GError **error)
{
    qm_engine *e = engine;

    if (e->save.adopted || e->sources->ungated[0] != NULL ||
        qm__disk_move_has_links(e))
        return qm__engine_add_gates(e, xml, ret_xml, error);
    *ret_xml = g_strdup(xml);
    return true;
}

/* Starts libvirt's job, and reads the head. */
static bool
begin(qm_save *s, bool live, GError **error)
{
    qm_engine *e = s->e;
    g_autofree char *dir = qm__vm_path(qm__engine_uuid(e), NULL);
    uint8_t header[QM_SAVE_HEADER];

    if (!(live ? qm__transport_limit_pause(e, s->deadline, error)
               : qm__engine_suspend(e, error)) ||
        !qm__fifo_new(dir, QM_FIFO_SAVE, &s->fifo, error) ||
        !qm__vm_save_begin(e->vm, qm__fifo_path(s->fifo), live, &s->job, error))
        return false;
    QM_CRASH_POINT("save-begun");
    return qm__fifo_take(s->fifo, qm__vm_job_fd(s->job), s->deadline, header,
                         error) &&
           qm__head_edit(qm__fifo_fd(s->fifo), header, edit_xml, e, s->deadline,
                         &s->head, error) &&
           qm__head_add_magic(qm__fifo_fd(s->fifo), s->head, s->deadline,
                              error);
}

/* Ends the first save, and leaves the guest running. */
static bool
drop_save(qm_save *s, GError **error)
{
    qm_engine *e = s->e;

    qm__save_abort(s, NULL);
    qm__save_clear(s);
    return !qm__save_has_paused(s) ||
           qm__vm_resume(e->vm, qm__engine_call(e, e->t.end), error);
}

static bool
keep_running(qm_save *s, GError **error)
{
    return s->job == NULL || !qm__save_has_paused(s) || drop_save(s, error);
}

static bool
write_head(qm_save *s, const GByteArray *head, GError **error)
{
    int empty = open("/dev/null", O_RDONLY | O_CLOEXEC);
    bool ok;

    if (empty < 0)
        return qm__fail(error, QM_ERROR_IO, "opening /dev/null: %m");
    ok = qm__image_write_from(s->writer, empty, head->data, head->len,
                              s->deadline, s->keep_going, s->opaque, error);
    (void) close(empty); /* only read */
    return ok && s->store->ops->flush(s->store, s->deadline, error);
}

static qm_qemu_stage
destination_stage(const qm_engine *e)
{
    int64_t age;
    const qm_job *target = qm__transport_follower(e, &age);

    return target != NULL ? target->qemu : QM_QEMU_UNREPORTED;
}

/* Only a tiny guest fits into the pipes, and is paused meanwhile. */
static bool
wait_a_moment(qm_save *s, int ms, GError **error)
{
    struct pollfd p = {.fd = qm__hints_fd(s->e->migration.hints),
                       .events = POLLIN};
    bool check = qm__passed(s->next_check);

    if (check && !qm__save_is_small(s))
        s->next_check = qm__deadline_in(CHECK_EVERY);
    (void) poll(&p, 1, ms);
    return (!check || keep_running(s, error)) &&
           s->keep_going(s->opaque, error);
}

bool
qm__save_may_await_qemu(const qm_save *s, GError **error)
{
    return !qm__passed(s->start_by) ||
           qm__transport_not_ready(s->e, "its QEMU has not started in time",
                                   error);
}

bool
qm__save_check_overlap(qm_save *s, bool last, GError **error)
{
    qm_engine *e = s->e;
    qm_qemu_stage stage = destination_stage(e);
    g_autofree char *why = NULL;
    qm_job *job;

    if (stage == QM_QEMU_UNREPORTED || s->primed)
        return true;
    job = qm__hints_job(e->migration.hints);
    if (stage == QM_QEMU_LOADING) {
        qm__engine_report(e, "target", "QEMU has started on %s",
                          job->target_name);
        s->primed = true;
        if (e->paused_at == 0)
            job->qemu = QM_QEMU_UNREPORTED; /* in time, after all */
    }
    if (stage != QM_QEMU_STARVED || !last || job->qemu == QM_QEMU_STARVED)
        return true;
    why = g_strdup_printf(QM_NO_OVERLAP, job->target_name);
    if (!qm__transport_may_pause(e, why, error))
        return false;
    job->qemu = QM_QEMU_STARVED;
    qm__engine_report(e, "warning", "%s, so the downtime may be longer", why);
    return true;
}

static bool
await_qemu(qm_save *s, bool live, GError **error)
{
    while (destination_stage(s->e) == QM_QEMU_STARTING)
        if (!qm__save_may_await_qemu(s, error) ||
            !wait_a_moment(s, POLL_MS, error))
            return false;
    return qm__save_check_overlap(
        s, !live || s->job == NULL || qm__save_is_small(s), error);
}

/* A small copy cannot be held: it would end, and pause the guest, before
 * Pacemaker asks, or beside another switchover.  keep_going() limits the wait.
 */
static bool
await_switchover(qm_save *s, GError **error)
{
    qm_engine *e = s->e;

    if (s->job != NULL && !qm__save_is_small(s))
        return true;
    if (e->migration.precopy) {
        qm__precopy_wait(e);
        (void) qm__ticket_window(e->save.ticket, QM_COPY_IDLE); /* leaves it */
    }
    while (!qm__engine_may_finish(e))
        if (!wait_a_moment(s, POLL_MS, error))
            return false;
    while (qm__ticket_window(e->save.ticket, QM_COPY_ENDS) == 0)
        if (!wait_a_moment(s, TURN_MS, error))
            return false;
    return true;
}

/* libvirt's header also says whether the guest was running. */
static bool
check_same_head(const qm_save *s, const GByteArray *first, GError **error)
{
    if (first->len == s->head->len &&
        memcmp(first->data + QM_SAVE_HEADER, s->head->data + QM_SAVE_HEADER,
               first->len - QM_SAVE_HEADER) == 0)
        return true;
    s->e->save.ran_on = true; /* so it is tried again */
    return qm__fail(error, QM_ERROR_REFUSED,
                    "the domain changed while the destination was starting");
}

void
qm__save_announce_end(qm_save *s)
{
    int64_t age;

    if (qm__transport_follower(s->e, &age) == NULL)
        return;
    qm__hints_job(s->e->migration.hints)->bytes = qm__image_written(s->writer);
    qm__hints_phase(s->e->migration.hints, QM_PHASE_LOADED, NULL);
}

bool
qm__save_may_overlap_load(const qm_save *s)
{
    int64_t age;
    const qm_job *target = qm__transport_follower(s->e, &age);

    return target == NULL || target->versions == QM_REPORTS_LOAD;
}

/* QEMU may refuse a device's state, which comes last, even from the same
 * version: features also depend on the host's kernel and CPU.  After the commit
 * that would cost the guest its memory. */
bool
qm__save_await_load(qm_save *s, GError **error)
{
    qm_engine *e = s->e;
    int64_t until = qm__deadline_in(LOAD_AT_MOST), age;
    uint64_t loaded = 0;

    if (e->migration.hints == NULL)
        return true;
    while (qm__hints_check(e->migration.hints, error)) {
        const qm_job *target = qm__transport_follower(e, &age);
        struct pollfd p = {.fd = qm__hints_fd(e->migration.hints),
                           .events = POLLIN};

        if (target == NULL)
            return true;
        /* It may be far behind a paused copy, or still be starting QEMU. */
        if (target->bytes != loaded ||
            (target->qemu != QM_QEMU_LOADING && !qm__passed(s->start_by)))
            until = qm__deadline_in(LOAD_AT_MOST);
        loaded = target->bytes;
        if (age > LOAD_AT_MOST || qm__passed(MIN(until, s->deadline)))
            return qm__transport_not_ready(e, "it has not loaded the state",
                                           error);
        if (poll(&p, 1, POLL_MS) > 0)
            continue;
        if (!qm__job_may_continue(e, error))
            return false;
        if (e->migration.precopy)
            qm__job_busy(qm__engine_uuid(e), 2 * LOAD_AT_MOST);
    }
    return false;
}

bool
qm__save_start(qm_save *s, GError **error)
{
    qm_engine *e = s->e;
    bool live = e->save.copy != QM_COPY_PAUSED;
    g_autoptr(GByteArray) head = NULL;

    s->touched = UINT64_MAX;
    /* The last quarter is for the copy. */
    s->start_by = s->deadline - qm__remaining(s->deadline) / 4;
    if (destination_stage(e) != QM_QEMU_STARTING ||
        !is_in_state(s, QM_VM_RUNNING))
        return begin(s, live, error);
    if (!begin(s, true, error))
        return false;
    head = g_byte_array_ref(s->head);
    if (!keep_running(s, error) || !write_head(s, head, error))
        return false;
    if (e->dom->memory <= MEASURE_MAX)
        s->touched = qm__vm_touched_memory(e->vm);
    if (!await_qemu(s, live, error) || (live && !await_switchover(s, error)) ||
        (!live && s->job != NULL && !drop_save(s, error)))
        return false;
    s->second = s->job == NULL;
    if (s->second &&
        (!begin(s, live, error) || !check_same_head(s, head, error)))
        return false;
    g_byte_array_set_size(s->head, 0);
    return true;
}
