/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The target's side of a move, ahead of migrate_from: log in to the storage,
 * follow the image while the source writes it, and, when the record says that
 * it is committed, take over.
 *
 * It acts under the VM's node lock, for one image only, and never for one that
 * was tombstoned here.  Until the vault is its own it owns nothing: whatever
 * goes wrong, what it loaded is destroyed, and migrate_from does the work.  It
 * may be killed at any line.
 */
#include "config.h"
#include <inttypes.h>
#include <poll.h>
#include <string.h>
#include "base/crash.h"
#include "base/daemon.h"
#include "base/fail.h"
#include "base/poll-interval.h"
#include "base/urgent.h"
#include "engine/definition/disk-sources.h"
#include "engine/firmware/firmware.h"
#include "hints/pace.h"
#include "image/stream.h"
#include "engine/job-record.h"
#include "engine/record/guest-events.h"
#include "engine/state/stop-request.h"
#include "engine/engine-private.h"
#include "engine/give-way.h"
#include "engine/migrate/vault/incoming.h"
#include "transport.h"

#define LOCK_AT_MOST   (5 * QM_S)
#define LOOK_EVERY     (100 * QM_MS) /* at the record, while following */
#define LOOK_RARELY    QM_S
#define BEGIN_EVERY    (5 * QM_MS) /* until the source begins to save */
#define COMMIT_EVERY   QM_MS       /* when only the commit is awaited */
#define BEGIN_AT_MOST  (20 * QM_S)
#define COMMIT_AT_MOST (30 * QM_S)
/* Each half of taking over: after a lost node a LUN alone may take seconds. */
#define TAKE_AT_MOST (10 * QM_S)

typedef struct {
    qm_engine *e;
    uint64_t image_id;
    uint32_t source;
    const qm_message *offer;
    qm_image_reader *reader; /* while it reads */
    qm_load *load;
    qm_incoming incoming;
    bool ended; /* libvirt has had the end of the stream */
    int64_t next_look;
} receiver;

static bool
refuse(const receiver *r, const char *why, GError **error)
{
    return qm__fail(error, QM_ERROR_REFUSED,
                    "saved state %" PRIu64 " of VM %s is not restored here: %s",
                    r->image_id, qm_vault_get_info(r->e->vault)->name, why);
}

/* Is the record still about this image, on its way here?  @ret_begun: the
 * source is saving it, or has. */
static bool
check_record(receiver *r, bool *ret_begun, GError **error)
{
    qm_record *record = &r->e->record;
    bool about;

    if (!qm_vault_read_record(r->e->vault, record, error))
        return false;
    *ret_begun = false;
    if (record->image_id + 1 == r->image_id)
        return record->owner.id == r->source ||
               refuse(r, "another node owns it", error);
    about =
        record->image_id == r->image_id &&
        (record->state == QM_STATE_SAVING || record->state == QM_STATE_SAVED) &&
        record->target.id == qm__cluster_self(r->e->cluster)->id;
    if (!about)
        return refuse(r, "the migration was aborted", error);
    *ret_begun = true;
    return true;
}

static bool
source_is_there(receiver *r, GError **error)
{
    bool member;

    if (!qm__cluster_is_member(r->e->cluster, r->source, &member, error))
        return false;
    return member || r->e->record.state == QM_STATE_SAVED ||
           refuse(r, "its source has left the cluster", error);
}

/* While the source says that it is copying, it would also report an abort. */
static int64_t
look_every(const receiver *r)
{
    int64_t age;
    const qm_job *source = qm__hints_other(r->e->migration.hints, &age);

    return source != NULL && source->phase != QM_PHASE_LOADED && age < 2 * QM_S
               ? LOOK_RARELY
               : LOOK_EVERY;
}

static bool
check_source(receiver *r, GError **error)
{
    int64_t began = qm__now();
    bool begun,
        ok = check_record(r, &begun, error) && source_is_there(r, error);

    r->next_look = qm__deadline_in(qm__check_interval(began, look_every(r)));
    return ok;
}

/* From what the source has told last: what is there, and whether the guest may
 * be paused any moment.  A copy that yields reads little at a time, because the
 * other one's switchover would queue behind that. */
static void
read_ahead(const receiver *r)
{
    int64_t age;
    const qm_job *source = qm__hints_other(r->e->migration.hints, &age);
    uint64_t here;

    if (r->reader == NULL || source == NULL)
        return;
    qm__image_reader_is_there(r->reader, source->bytes, source->yields);
    here = qm__image_read_bytes(r->reader);
    if (source->phase >= QM_PHASE_COPY &&
        source->total <= here + QM_NEAR_END / 2)
        qm__urgent_begin();
    else
        qm__urgent_end();
}

/* The source sends no memory while QEMU is starting. */
static void
report_qemu(receiver *r)
{
    qm_engine *e = r->e;
    qm_job *job = qm__hints_job(e->migration.hints);
    qm_qemu_stage stage = qm__incoming_poll(&r->incoming, e->vm, r->load->fifo);

    if (job->qemu == stage)
        return;
    job->qemu = stage;
    qm__hints_tell(e->migration.hints);
}

/* With nothing to write, no broken pipe shows that QEMU failed to start. */
static bool
check_starting(const receiver *r, GError **error)
{
    struct pollfd p = {.fd = qm__fifo_fd(r->load->fifo)};

    if (qm__hints_job(r->e->migration.hints)->qemu == QM_QEMU_LOADING ||
        poll(&p, 1, 0) <= 0)
        return true;
    return qm__fail(error, QM_ERROR_IO,
                    "libvirt has stopped reading the saved state");
}

/* The source commits only what QEMU here has accepted.  libvirt may hold the
 * last bytes back until the stream ends, so that does not wait for LAST. */
static bool
load_before_commit(receiver *r, GError **error)
{
    qm_hints *h = r->e->migration.hints;
    struct pollfd done = {.fd = qm__vm_job_fd(r->load->job), .events = POLLIN};
    int64_t age;
    const qm_job *source = qm__hints_other(h, &age);

    if (source == NULL || source->phase != QM_PHASE_LOADED ||
        qm__hints_job(h)->bytes < source->bytes ||
        qm__hints_job(h)->phase == QM_PHASE_LOADED)
        return true;
    if (!r->ended)
        qm__fifo_end(r->load->fifo);
    r->ended = true;
    if (poll(&done, 1, 0) <= 0)
        return true;
    if (!qm__vm_job_wait(r->load->job, r->e->t.work, error))
        return false;
    qm__hints_phase(h, QM_PHASE_LOADED, NULL);
    return true;
}

static bool
keep_going(void *opaque, GError **error)
{
    receiver *r = opaque;
    qm_engine *e = r->e;
    qm_job *job = qm__hints_job(e->migration.hints);

    qm__job_heartbeat();
    if (r->reader != NULL) {
        job->bytes = qm__image_read_bytes(r->reader);
        if (!check_starting(r, error) || !load_before_commit(r, error))
            return false;
        report_qemu(r);
    }
    qm__hints_progress(e->migration.hints);
    if (!qm__hints_check(e->migration.hints, error))
        return false;
    read_ahead(r);
    return !qm__passed(r->next_look) || check_source(r, error);
}

/* Looks at the record until it says what is awaited. */
static bool
await_record(receiver *r, qm_state state, int64_t every, int64_t at_most,
             GError **error)
{
    int64_t until = MIN(qm__deadline_in(at_most), r->e->t.work);

    for (;;) {
        bool begun;

        qm__job_alive(qm__engine_uuid(r->e));
        qm__vault_set_deadline(r->e->vault, qm__engine_call(r->e, until));
        if (!check_record(r, &begun, error) ||
            !qm__hints_check(r->e->migration.hints, error))
            return false;
        if (begun && (r->e->record.state == state ||
                      r->e->record.state == QM_STATE_SAVED))
            return true;
        if (qm__passed(until))
            return refuse(r, "its source has stopped sending", error);
        qm__hints_progress(r->e->migration.hints);
        g_usleep((gulong) every);
    }
}

/* Asked when the vault is being acquired. */
static bool
right_to_receive(const qm_record *record, void *engine, GError **error)
{
    qm_engine *e = engine;

    if (record->state == QM_STATE_SAVED &&
        record->image_id == qm__hints_job(e->migration.hints)->image_id &&
        record->target.id == qm__cluster_self(e->cluster)->id &&
        !qm__tombstone_is_set(qm__engine_uuid(e), record->image_id))
        return true;
    return qm__fail(error, QM_ERROR_REFUSED,
                    "VM %s is %s: its saved state is not meant for this node",
                    qm_vault_get_info(e->vault)->name,
                    qm_state_name(record->state));
}

/* A new offer kills the worker of an earlier one.  What that has loaded never
 * ran here, because it would have set the marker first. */
static bool
is_left_by_worker(const qm_engine *e, qm_vm_state state)
{
    g_auto(qm_local) note = {0};

    return state == QM_VM_PAUSED && e->record.state != QM_STATE_SAVED &&
           qm__local_read(e->params.vault, &note, NULL) && note.generation == 0;
}

/* What has to be so before anything is touched here: an offer may be late, or
 * wrong.  An action that was cut off here is settled by start or stop. */
static bool
may_begin(receiver *r, GError **error)
{
    qm_engine *e = r->e;
    g_autofree char *marker = qm__marker_get(qm__engine_uuid(e));
    qm_vm_state state;
    bool begun;

    if (qm__tombstone_is_set(qm__engine_uuid(e), r->image_id))
        return refuse(r, "a stop on this node has cancelled it", error);
    if (marker != NULL)
        return refuse(r,
                      "an action was interrupted here: the next stop or start "
                      "recovers it",
                      error);
    if (!check_record(r, &begun, error) ||
        !qm__vm_get_state(e->vm, qm__engine_call(e, e->t.end), &state, error))
        return false;
    /* Once this image has begun, the domain may be the only copy. */
    if (!begun && is_left_by_worker(e, state))
        return qm__engine_clear(e, e->t.end, error);
    return state == QM_VM_NONE ||
           refuse(r, "a domain of this VM is active here", error);
}

/* After LAST.  The source still has the guest, and waits for this report. */
static bool
await_accepted(receiver *r, GError **error)
{
    qm_hints *h = r->e->migration.hints;
    struct pollfd p[] = {{.fd = qm__vm_job_fd(r->load->job), .events = POLLIN},
                         {.fd = qm__hints_fd(h), .events = POLLIN}};

    if (qm__hints_job(h)->phase == QM_PHASE_LOADED)
        return true;
    while (!qm__passed(r->e->t.work) &&
           (poll(p, 2, LOOK_EVERY / QM_MS) <= 0 || p[0].revents == 0))
        if (!keep_going(r, error))
            return false;
    if (!qm__engine_await_loaded(r->e, r->load, error))
        return false;
    qm__hints_phase(h, QM_PHASE_LOADED, NULL);
    return true;
}

/* See secure_files() in save.c.  If the source has died, the restore that
 * follows its cleanup gives the files to QEMU again. */
static bool
await_files(receiver *r, GError **error)
{
    qm_hints *h = r->e->migration.hints;
    struct pollfd p = {.fd = qm__hints_fd(h), .events = POLLIN};
    int64_t until = MIN(qm__deadline_in(COMMIT_AT_MOST), r->e->t.work), age;

    while (keep_going(r, error)) {
        const qm_job *source = qm__hints_other(h, &age);

        if (source != NULL && !source->resets)
            return true;
        if (qm__passed(until))
            return refuse(r, "the source's QEMU has not exited", error);
        (void) poll(&p, 1, LOOK_EVERY / QM_MS);
    }
    return false;
}

static bool
follow(receiver *r, qm_load *load, GError **error)
{
    const qm_following following = {keep_going, r, &r->reader};

    r->load = load;
    if (!await_record(r, QM_STATE_SAVING, BEGIN_EVERY, BEGIN_AT_MOST, error))
        return false;
    qm__hints_phase(r->e->migration.hints, QM_PHASE_COPY, NULL);
    if (!qm__engine_load(r->e, &following, load, error) ||
        !await_accepted(r, error) ||
        (r->offer->job.resets && !await_files(r, error)))
        return false;
    QM_CRASH_POINT("followed");
    if (!qm__receive_await_unlock(r->e, right_to_receive) &&
        !await_record(r, QM_STATE_SAVED, COMMIT_EVERY, COMMIT_AT_MOST, error))
        return false;
    qm__receive_let_source_finish(r->e);
    return true;
}

/* quickmigd's stop looks for the marker, and then lets the node shut down
 * (overlooked.c).  So this is asked after the marker is set. */
static bool
node_stays(const receiver *r, GError **error)
{
    return qm__daemon_will_run() ||
           refuse(r, "quickmigd was stopped, so Pacemaker has to start it",
                  error);
}

/* While this worker waited for the vault the VM may have been started
 * elsewhere: Pacemaker does not always stop it here then, so that what was
 * loaded has to go by itself. */
static bool
acquire(receiver *r, GError **error)
{
    qm_engine *e = r->e;

    qm__hints_soon(e->migration.hints, QM_PHASE_TAKEOVER);
    qm__job_busy(qm__engine_uuid(e), TAKE_AT_MOST);
    if (node_stays(r, error) &&
        (qm__vault_acquired(e->vault) ||
         qm__engine_acquire(e, right_to_receive, e->t.work, error)))
        return true;
    if (qm__receive_drop(e, *error))
        qm__engine_done(e);
    return false;
}

static void
open_hints(qm_engine *e, const qm_message *offer)
{
    qm_job job = offer->job;

    job.side = QM_SIDE_TARGET;
    job.phase = QM_PHASE_PREPARE;
    job.qemu = QM_QEMU_STARTING;
    job.bytes = job.rate = 0;
    e->migration.hints = qm__hints_new(&job);
}

void
qm__engine_decline(qm_engine *e, const qm_message *offer, const GError *why)
{
    open_hints(e, offer);
    qm__hints_phase(e->migration.hints, QM_PHASE_FAILED, why->message);
}

/* The memory is still on the source or in the vault.  A QEMU that waited here
 * for a file server would postpone the stop, and so keep the VM from running
 * elsewhere. */
static bool
load_image(receiver *r, qm_load *load, GError **error)
{
    bool ok;

    qm__hints_job(r->e->migration.hints)->versions = QM_REPORTS_LOAD;
    qm__job_enter(r->e, QM_JOB_RECEIVE_LOAD);
    ok = qm__receive_prepare(r->e, r->offer, error) && follow(r, load, error);
    if (ok)
        qm__job_enter(r->e, QM_JOB_RECEIVE);
    return ok;
}

static bool
receive_image(receiver *r, qm_load *load, GError **error)
{
    qm_engine *e = r->e;

    /* From the mark on a stop or start has to find out how far it came. */
    if (!load_image(r, load, error) || !qm__engine_mark(e, error)) {
        qm__receive_drop(e, *error);
        return false;
    }
    if (!acquire(r, error))
        return false;
    qm__job_busy(qm__engine_uuid(e), TAKE_AT_MOST);
    if (!qm__sources_keep(e, error) || !qm__engine_take_over(e, load, error))
        return false;
    (void) qm__engine_note(e, e->record.generation, NULL);
    return true;
}

static receiver
receiver_of(qm_engine *e, const qm_message *offer)
{
    return (receiver){.e = e,
                      .image_id = offer->job.image_id,
                      .source = offer->job.source,
                      .offer = offer};
}

bool
qm__receive_image(qm_engine *e, const qm_message *offer, GError **error)
{
    receiver r = receiver_of(e, offer);
    qm_load load = {0};
    bool ok = receive_image(&r, &load, error);

    qm__urgent_end();
    qm__engine_load_clear(&load);
    return ok;
}

static bool
receive_locked(qm_engine *e, const qm_message *offer, GError **error)
{
    const qm_transport *transport = qm__transport_of(offer->job.direct);
    const char *note = qm__transport_kind(offer->job.direct)->uses_image
                           ? "yes\n"
                           : QM_ARRIVING_WITHOUT_IMAGE;
    receiver r = receiver_of(e, offer);

    if (!may_begin(&r, error) ||
        !qm__note_write(qm__engine_uuid(e), QM_NOTE_ARRIVING, note, error) ||
        !transport->receive(e, offer, error))
        return false;
    qm__engine_done(e);
    return true;
}

/* Where nodes share the TPM's directory, the source's guest has to be gone
 * first.  That is no failure, which would end the move: migrate_from restores
 * the VM. */
static bool
steps_aside(qm_engine *e, const qm_message *offer)
{
    if (!qm__firmware_is_taken(e) || !qm__receive_can_read(e, offer, NULL))
        return false;
    qm__hints_phase(e->migration.hints, QM_PHASE_PREPARE,
                    "its TPM is in use until the source node has stopped it");
    qm__engine_report(e, "receive",
                      "left to migrate_from: this node shares the directory of "
                      "its TPM, which is in use");
    return true;
}

bool
qm__engine_receive(qm_engine *e, const qm_message *offer, GError **error)
{
    g_autoptr(GError) why = NULL;

    open_hints(e, offer);
    if (steps_aside(e, offer))
        return true;
    if (qm__engine_lock(e, QM_BY_OTHER,
                        MIN(e->t.work, qm__deadline_in(LOCK_AT_MOST)), &why) &&
        qm__job_register(qm__engine_uuid(e), QM_JOB_RECEIVE, NULL, &why) &&
        receive_locked(e, offer, &why)) {
        qm__job_unregister(qm__engine_uuid(e), QM_SLOT_GUEST);
        qm__hints_phase(e->migration.hints, QM_PHASE_DONE, NULL);
        qm__engine_record_arrival(e);
        g_clear_pointer(&e->lock, qm__lock_release);
        qm__engine_set_clock(e);
        return true;
    }
    if (e->lock != NULL)
        qm__job_unregister(qm__engine_uuid(e), QM_SLOT_GUEST);
    qm__hints_phase(e->migration.hints, QM_PHASE_FAILED, why->message);
    return qm__propagate(error, &why);
}
