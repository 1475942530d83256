/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * stop: afterwards nothing of the VM runs here, and the record does not say so
 * either.  It observes, asks the table (stop-table.h) and takes one step, until
 * it has succeeded, is postponed, or fails and gets the node fenced.
 */
#include "config.h"
#include <string.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/harden.h"
#include "base/io-helper.h"
#include "base/key-file.h"
#include "engine/give-way.h"
#include "engine/outage/libvirt-outage.h"
#include "engine/outage/lost-disks.h"
#include "engine/outage/share-outage.h"
#include "engine/state/stop-request.h"
#include "postpone.h"
#include "stop-steps.h"

#define POLL (500 * QM_MS)
#define FULL "is full"
#define FEW  3 /* attempts */
#define OUTAGES                                                                \
    (QM_OBSTACLE_UNLOCKED | QM_OBSTACLE_DISK | QM_OBSTACLE_SERVER |            \
     QM_OBSTACLE_LIBVIRT)

/* --- observing ----------------------------------------------------------- */

static void
set(qm_stopping *s, qm_stop_fact fact, bool value)
{
    s->facts = value ? s->facts | fact : s->facts & ~fact;
}

/* A helper that is replaced at once has cost no time. */
static bool
found(qm_stopping *s, qm_obstacle obstacle, const char *awaited,
      const char *cause)
{
    s->obstacle = obstacle;
    g_strlcpy(s->awaited, awaited, sizeof s->awaited);
    g_strlcpy(s->cause, cause, sizeof s->cause);
    if (obstacle != QM_OBSTACLE_LOCAL || qm__passed(s->e->began + FEW * QM_S))
        s->facts |= QM_IS_LATE;
    return true;
}

/* Unrefs @mount, which may be NULL.  @state NULL: it does not respond. */
static bool
found_mount(qm_stopping *s, qm_obstacle obstacle, qm_mount *mount,
            const char *state)
{
    g_autoptr(qm_mount) m = mount;
    g_autofree char *cause = NULL;

    if (m == NULL)
        return false;
    cause = state != NULL
                ? g_strdup_printf("%s (%s) %s", m->dir, m->source, state)
                : qm__mount_outage_text(m);
    return found(s, obstacle, m->dir, cause);
}

static bool
found_libvirt(qm_stopping *s)
{
    g_autofree char *awaited =
        g_strconcat(QM_AWAITS_LIBVIRT, s->e->params.hypervisor, NULL);

    return found(s, QM_OBSTACLE_LIBVIRT, awaited, "libvirt does not answer");
}

static bool
lacks_disks(qm_stopping *s)
{
    const qm_params *p = &s->e->params;
    g_auto(qm_local) note = {0};

    if (!qm__local_read(p->vault, &note, NULL))
        return false;
    if (note.generation != 0 &&
        found_mount(s, QM_OBSTACLE_UNLOCKED, qm__outage_without_locks(p->vault),
                    NULL))
        return true;
    if (p->on_storage_loss != QM_ON_LOSS_AUTO &&
        qm__known_loss(&note) != QM_LOSS_NONE && qm__vm_started(note.uuid) != 0)
        return found(s, QM_OBSTACLE_DISK, "",
                     "one of its disks is unreachable");
    return found_mount(s, QM_OBSTACLE_DISK, qm__outage_of_guest(note.uuid),
                       NULL);
}

/* One request that hangs keeps the vault locked, perhaps from another node. */
static bool
lacks_server(qm_stopping *s)
{
    const char *vault = s->e->params.vault;

    if (s->e->start.locked_out &&
        found_mount(s, QM_OBSTACLE_SERVER, qm__remote_mount(vault),
                    "has its vault, which is still locked"))
        return g_strlcpy(s->awaited, vault, sizeof s->awaited) > 0;
    return found_mount(s, QM_OBSTACLE_SERVER,
                       qm__outage_of_vm(s->vm.uuid, vault), NULL);
}

/* Any file server can block it.  Without a second left, it is not asked. */
static bool
lacks_libvirt(qm_stopping *s)
{
    int64_t until =
        MIN(qm__deadline_in(QM_LIBVIRT_HANGS), qm__engine_half(s->e));
    g_autoptr(GError) why = NULL;

    if (qm__remaining(until) < QM_S ||
        qm__libvirt_answers(s->e->params.hypervisor, s->vm.uuid, until, &why))
        return false;
    s->facts &= ~QM_IS_HELD;
    return (why->code == QM_ERROR_TIMEOUT &&
            found_mount(s, QM_OBSTACLE_SERVER, qm__outage_of_node(), NULL)) ||
           found_libvirt(s);
}

static bool
lacks_means(qm_stopping *s)
{
    const char *dirs[] = {qm__run_dir(), qm__state_dir()};
    g_autoptr(GError) why = NULL;

    if (qm__io_helper_deaths() != s->deaths)
        return found(s, QM_OBSTACLE_LOCAL, "", "an I/O helper has died");
    if (qm__lift_limits())
        return found(s, QM_OBSTACLE_LOCAL, "", "too many open files");
    for (size_t i = 0; i < G_N_ELEMENTS(dirs) && why == NULL; i++) {
        g_autofree char *path = g_build_filename(dirs[i], "write-test", NULL);

        if (qm__store_text(path, "test", &why))
            (void) unlink(path); /* or another stop has */
    }
    return why != NULL && found(s, QM_OBSTACLE_LOCAL, "", why->message);
}

/* An outage that has just ended may have used up the action's time.  A guest
 * that has not shut down is not expected to if it is asked again. */
static void
diagnose(qm_stopping *s, qm_stop_step step, const GError *why)
{
    bool its_own = step == QM_STEP_SHUT_DOWN ||
                   (step == QM_STEP_SAVE && why->code == QM_ERROR_UNSUPPORTED);

    if (s->e->libvirt_was_away)
        (void) found_libvirt(s);
    (void) found_mount(s, QM_OBSTACLE_SERVER, qm__share_past_outage(), NULL);
    if (!lacks_disks(s) && !lacks_server(s) &&
        !found_mount(s, QM_OBSTACLE_FULL, qm__full_mount_of_guest(s->vm.uuid),
                     FULL) &&
        !lacks_libvirt(s) && (its_own || !lacks_means(s)))
        s->obstacle = why->code == QM_ERROR_NO_SPACE ? QM_OBSTACLE_NO_SPACE
                      : its_own || s->lasting        ? QM_OBSTACLE_NONE
                                                     : QM_OBSTACLE_ERROR;
}

/* quickmig poweroff names the record's generation, which may be unreadable. */
static bool
is_poweroff(qm_stopping *s)
{
    if (s->e->record.generation == 0)
        s->e->record.generation = s->vm.generation;
    (void) qm__stop_request_apply(s->e); /* it sets stop_action */
    return s->e->params.stop_action == QM_STOP_POWEROFF;
}

/* The source of a direct migration also answers for the guest that waits on the
 * destination, until it has committed. */
static bool
is_at_stake(qm_stopping *s, bool outage)
{
    if (s->ended != NULL || s->expendable)
        return false;
    return (s->facts & QM_IS_HELD) ||
           (qm__engine_started_here(s->e) &&
            (qm__stop_has_qemu(s) ||
             (outage && qm__switchover_is_ours(s->vm.uuid, s->vm.generation))));
}

/* Without a guest, a failover may wait: only a quick failure is retried. */
static void
step_failed(qm_stopping *s, qm_stop_step step, const GError *why)
{
    bool stuck = step == QM_STEP_POWER_OFF || step == QM_STEP_RELEASE;
    bool quick = s->e->vm != NULL && why->code != QM_ERROR_TIMEOUT;

    s->facts |= QM_IS_POSTPONABLE | (stuck ? QM_IS_STUCK : 0);
    if (stuck || is_at_stake(s, true))
        diagnose(s, step, why);
    if (!stuck && !is_at_stake(s, s->obstacle & OUTAGES))
        s->obstacle =
            quick && !s->lasting ? QM_OBSTACLE_ERROR : QM_OBSTACLE_NONE;
    if (step == QM_STEP_SAVE && s->obstacle == QM_OBSTACLE_NONE)
        s->facts &= ~QM_IS_SAVABLE;
    else if (step == QM_STEP_SAVE && s->obstacle != QM_OBSTACLE_ERROR)
        s->failed_saves = 0;
    s->lasting = false;
}

static void
observe(qm_stopping *s, bool troubled)
{
    qm_engine *e = s->e;

    set(s, QM_IS_GUEST, is_at_stake(s, s->obstacle & OUTAGES));
    if (e->params.stop_action == QM_STOP_POWEROFF ||
        (troubled && (s->facts & QM_IS_GUEST) && is_poweroff(s)))
        s->facts |= QM_IS_DOOMED;
    set(s, QM_IS_SAVING, e->params.stop_action == QM_STOP_SAVE);
    set(s, QM_IS_REPEATED, s->attempts >= FEW);
    set(s, QM_IS_PATIENT, (s->obstacle & OUTAGES) && qm__engine_is_patient(e));
    set(s, QM_IS_TIME, !qm__passed(MIN(e->t.work, e->t.end)));
    set(s, QM_IS_SECONDS, qm__remaining(e->t.end) > 2 * POLL);
}

/* --- acting -------------------------------------------------------------- */

/* Nothing is opened yet: that could hang, or pause a guest for good. */
static void
begin_attempt(qm_stopping *s)
{
    bool was_local = s->obstacle == QM_OBSTACLE_LOCAL;

    (void) qm__lift_limits();
    (void) qm__engine_identify(s->e, &s->vm);   /* else it was never here */
    (void) qm__engine_need_cluster(s->e, NULL); /* else the steps fail */
    qm__job_enter(s->e, QM_JOB_ACTION);
    s->facts &= ~(QM_IS_OPENED | QM_IS_HELD | QM_IS_ASKED | QM_IS_STUCK);
    s->facts |= QM_IS_POSTPONABLE;
    s->expendable = false;
    s->deaths = qm__io_helper_deaths();
    if (lacks_disks(s))
        return;
    /* That matters only if a step fails. */
    (void) found_mount(s, QM_OBSTACLE_FULL, qm__full_mount_of_guest(s->vm.uuid),
                       FULL);
    s->obstacle = QM_OBSTACLE_NONE;
    /* Now and then it is tried all the same: that may not be the cause. */
    if (was_local && s->attempts % 16 != 1 && lacks_means(s))
        s->facts |= QM_IS_OPENED;
}

/* A save may pause the guest, so it is repeated less and less often.  The
 * watchdog postpones the stop meanwhile if a failover waits.  Once the guest is
 * ending, the lock and the cause are kept, or that would count as a crash. */
static bool
retry(qm_stopping *s, GError **error)
{
    unsigned slower = MAX(
        s->failed_saves, s->obstacle & OUTAGES ? 0 : MIN(s->attempts / FEW, 2));

    s->unopened.params = s->e->params;
    s->unopened.t = s->e->t;
    s->unopened.record = s->e->record;
    if (s->ended != NULL || (s->facts & QM_IS_ASKED)) {
        s->unopened.lock = g_steal_pointer(&s->e->lock);
        s->unopened.save.cause = s->e->save.cause;
    }
    qm__engine_close(s->e);
    *s->e = s->unopened;
    s->unopened.lock = NULL;
    s->attempts++;
    (void) qm__poll_again(POLL << MIN(slower, 4), qm__engine_half(s->e));
    begin_attempt(s);
    return true;
}

/* A guest whose own disks are full cannot shut down either, so it waits longer.
 * With no more space than a failed image has freed, another save would only
 * fill the file system again, and pause its guests. */
static bool
await_space(qm_stopping *s, GError **error)
{
    qm_engine *e = s->e;
    bool full = s->obstacle == QM_OBSTACLE_FULL;
    g_autoptr(qm_mount) m =
        qm__remote_mount(full ? s->awaited : e->params.vault);
    int64_t until = MIN(qm__engine_half(e),
                        full ? e->t.work : qm__deadline_in(QM_OUTAGE_PATIENCE));

    if (m != NULL && ++s->space_waits < FEW) {
        qm__engine_report(e, "stop", "waiting for space on %s (%s)", m->dir,
                          m->source);
        do {
            if (qm__has_space(m->dir, full ? 0 : e->save.failed_bytes))
                return retry(s, error);
        } while (!is_poweroff(s) &&
                 qm__job_wait(e, 4 * POLL, until, error) == QM_WAIT_DONE);
    }
    s->facts &= ~QM_IS_SAVABLE;
    return *error == NULL;
}

/* A hold that fails without being refused is a failure of our own. */
static bool
postpone(qm_stopping *s, GError **error)
{
    for (unsigned i = 0; i < FEW; i++) {
        g_clear_error(error);
        if (qm__stop_postpone(s->e, &s->vm, s->awaited, s->cause, error))
            return false;
        if ((*error)->code == QM_ERROR_REFUSED ||
            (*error)->code == QM_ERROR_NOT_FOUND)
            break;
        if (s->obstacle != QM_OBSTACLE_UNLOCKED)
            s->obstacle = QM_OBSTACLE_LOCAL;
    }
    s->facts &= ~QM_IS_POSTPONABLE;
    g_prefix_error(error, "%s, and the stop cannot be postponed: ", s->cause);
    return false;
}

bool
qm__engine_stop(qm_engine *e, GError **error)
{
    static bool (*const steps[])(qm_stopping *, GError **) = {
        [QM_STEP_OPEN] = qm__stop_open,
        [QM_STEP_RETRY] = retry,
        [QM_STEP_AWAIT_SPACE] = await_space,
        [QM_STEP_POSTPONE] = postpone,
        [QM_STEP_SAVE] = qm__stop_save,
        [QM_STEP_SHUT_DOWN] = qm__stop_shut_down,
        [QM_STEP_POWER_OFF] = qm__stop_power_off,
        [QM_STEP_RECORD] = qm__stop_record,
        [QM_STEP_RELEASE] = qm__stop_release,
    };
    qm_stopping s = {e, *e, .facts = QM_IS_SAVABLE, .reason = QM_KILL_NO_STOP};
    g_autoptr(GString) logged = g_string_new(NULL);
    g_autoptr(GError) last = NULL;
    bool failed = false;

    begin_attempt(&s);
    while (!s.done) {
        GError *why = NULL;
        qm_stop_step step;

        observe(&s, failed || s.obstacle != QM_OBSTACLE_NONE);
        step = qm__stop_decide(s.obstacle, s.facts)->step;
        if (step == QM_STEP_FAIL)
            break;
        failed = !steps[step](&s, &why);
        if (!failed)
            continue;
        g_clear_error(&last);
        last = why;
        if (e->job.postponed)
            break;
        if (strstr(logged->str, why->message) == NULL) {
            qm__engine_report(e, "stop", "%s", why->message);
            g_string_append(logged, why->message);
        }
        if (step != QM_STEP_POSTPONE)
            step_failed(&s, step, why);
    }
    return s.done ||
           qm__fail(error, last != NULL ? last->code : QM_ERROR_TIMEOUT, "%s",
                    last != NULL ? last->message : s.cause);
}
