/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The monitor's checks of the guest itself: for a crash, through its agent, and
 * with monitor_scripts.  They also follow a monitor that has not opened the
 * vault.
 *
 * A guest is silent for many reasons that are no fault of its: it is paused,
 * saved, moved, it boots.  Invariant: a miss counts only if the VM ran here,
 * with nobody at work on it, before the question and after.
 */
#include "config.h"
#include "libvirt-jobs.h"
#include <inttypes.h>
#include <string.h>
#include "libvirt-jobs.h"
#include "base/fail.h"
#include "base/cause.h"
#include "domain/objects.h"
#include "health.h"
#include "virt/agent-reply.h"
#include "virt/health.h"
#include "virt/monitor-scripts.h"
#include "virt/vm-busy.h"
#include "virt/vm-crash.h"
#include "virt/vm-states.h"
#include "engine/engine-private.h"
#include "engine/outage/lost-disks.h"

#define LOOK_AGAIN (100 * QM_MS) /* whether the command has ended */
/* For a guest that was well: every second monitor of the usual interval. */
#define CHECK_EVERY   (15 * QM_S)
#define RESULT_LASTS  (60 * QM_S) /* plus two intervals of the monitor */
#define UNCHECKED_FOR (20 * QM_S) /* then that is reported */
#define CONCLUDE      (3 * QM_S) /* of the monitor's time, to record the result */

/* One monitor's checks. */
typedef struct {
    qm_engine *e;
    qm_local vm;
    bool level_10;
    qm_check_mode mode;
    int64_t interval; /* of the monitor, µs */
    bool runs;        /* the guest is neither paused nor asleep */
    bool crash_checked;
    qm_guest_health crash;
    bool agent_checked; /* false also if the result does not count */
    qm_check_result result;
    bool impossible; /* the check could not be run, or not to its end */
    GError *why;     /* of a result other than QM_CHECK_PASSED */
} checkup;

/* --- the guest agent ----------------------------------------------------- */

/* Runs it in the guest and waits for its end. */
static bool
run_command(qm_engine *e, qm_vm *vm, int64_t deadline, GError **error)
{
    g_autofree char *command = NULL;
    g_autofree char *reply = NULL;
    g_autofree char *ask_again = NULL;
    int64_t pid, code = -1;
    bool exited = false;

    if (!qm__agent_exec(e->params.health_command, &command, error) ||
        !qm__vm_agent(vm, command, deadline, &reply, error) ||
        !qm__agent_read_pid(reply, &pid, error))
        return false;
    ask_again = qm__agent_status(pid);
    while (!exited && !qm__passed(deadline)) {
        g_autofree char *status = NULL;

        if (!qm__vm_agent(vm, ask_again, deadline, &status, error) ||
            !qm__agent_read_exit(status, &exited, &code, error))
            return false;
        if (!exited)
            g_usleep((gulong) MIN(LOOK_AGAIN, qm__remaining(deadline)));
    }
    if (exited && code == 0)
        return true;
    return qm__fail(error, QM_ERROR_IO, "health_command %s",
                    exited ? "failed" : "timed out");
}

/* libvirt reports a closed channel and a hung agent with the same error. */
static bool
is_agent_connected(const checkup *c)
{
    g_autofree char *xml = NULL;

    return qm__vm_live_xml(c->e->vm, qm__engine_call(c->e, c->e->t.end), &xml,
                           NULL) &&
           qm__domain_agent_connected(xml);
}

/* This asks the agent, which may hang: the result must still be recorded. */
static bool
is_frozen(const checkup *c)
{
    int64_t deadline = qm__engine_call(c->e, qm__engine_half(c->e));
    g_autoptr(qm_vm) vm = NULL;

    return qm__vm_open(c->e->params.hypervisor, c->vm.uuid, deadline, &vm,
                       NULL) &&
           qm__busy_frozen(vm, deadline);
}

/* Over a connection of its own: libvirt holds back other calls meanwhile. */
static void
check_agent(checkup *c, int64_t deadline)
{
    qm_engine *e = c->e;
    g_autoptr(qm_vm) vm = NULL;
    g_autofree char *reply = NULL;

    if (!qm__vm_open(e->params.hypervisor, c->vm.uuid, deadline, &vm,
                     &c->why) ||
        !qm__vm_agent(vm, QM_AGENT_PING, deadline, &reply, &c->why) ||
        !qm__agent_read_done(reply, &c->why))
        c->result =
            is_agent_connected(c) ? QM_CHECK_NO_ANSWER : QM_CHECK_NO_AGENT;
    else if (e->params.health_command != NULL &&
             !run_command(e, vm, deadline, &c->why))
        c->result = QM_CHECK_COMMAND_FAILED;
}

static void
check_health(checkup *c)
{
    qm_engine *e = c->e;
    int64_t wanted = qm__deadline_in(e->params.health_timeout_s * QM_S);
    int64_t deadline = MIN(e->t.end - CONCLUDE, wanted);

    c->result = QM_CHECK_PASSED;
    if (qm__params_ping_agent(&e->params)) {
        check_agent(c, deadline);
        /* An agent that answers proves that the guest has not crashed. */
        c->crash_checked |= c->result == QM_CHECK_PASSED;
    }
    if (c->result == QM_CHECK_PASSED && e->params.monitor_scripts != NULL &&
        !qm__scripts_run(e->params.monitor_scripts, e->resource, c->vm.name,
                         deadline, &c->why)) {
        c->result = QM_CHECK_COMMAND_FAILED;
        c->impossible = c->why->code == QM_ERROR_REFUSED;
    }
    if (c->why != NULL && deadline < wanted && qm__passed(deadline)) {
        g_prefix_error(
            &c->why, "the monitor's timeout is too short for health_timeout: ");
        c->impossible = true;
    }
    if (c->why != NULL && c->impossible) {
        qm__engine_report(e, "health", "not checked: %s", c->why->message);
        return;
    }
    /* A guest that is frozen for a backup runs no commands. */
    if (c->result == QM_CHECK_COMMAND_FAILED && is_frozen(c))
        return;
    c->agent_checked = c->result == QM_CHECK_PASSED ||
                       c->mode == QM_CHECK_OFF ||
                       qm__known_loss(&c->vm) == QM_LOSS_NONE;
}

/* --- crashes ------------------------------------------------------------- */

static void
store(qm_engine *e, const uint8_t *uuid, const qm_health *h)
{
    g_autoptr(GError) why = NULL;

    /* Without a note this result is forgotten, and nothing else. */
    if (!qm__health_write(uuid, h, &why))
        qm__engine_report(e, "health", "%s", why->message);
}

/* If QEMU cannot be asked now, the last monitor's result stands. */
qm_guest_health
qm__engine_find_crash(qm_engine *e)
{
    qm_guest_health known, crash;
    qm_health h;

    if (e->params.on_guest_crash == QM_ON_CRASH_IGNORE)
        return QM_GUEST_UNKNOWN;
    qm__health_read(qm__engine_uuid(e), e->record.generation, &h);
    /* A panic device's report is final: on_crash cannot bring the guest back.
     */
    known = h.crash != QM_GUEST_UNKNOWN ? h.crash : QM_GUEST_PANICKED;
    if (qm__vm_find_crash(e->vm, known, e->t.work, &crash, NULL) &&
        crash != h.crash) {
        h.crash = crash;
        h.next_check = 0;
        store(e, qm__engine_uuid(e), &h);
    }
    return h.crash;
}

char *
qm__engine_power_off_cause(const qm_engine *e)
{
    const char *off = qm__cause_text(QM_CAUSE_POWERED_OFF);
    qm_health h;

    qm__health_read(qm__engine_uuid(e), e->record.generation, &h);
    if (h.crash == QM_GUEST_UNKNOWN && !h.failed)
        return g_strdup(off);
    return g_strdup_printf("%s: %s", off,
                           h.crash != QM_GUEST_UNKNOWN
                               ? qm__guest_health_text(h.crash)
                               : "the guest failed its health checks");
}

static bool
report_crash(const checkup *c, qm_guest_health before, GError **error)
{
    const char *text = qm__guest_health_text(c->crash);

    if (c->e->params.on_guest_crash == QM_ON_CRASH_RESTART)
        return qm__fail(error, QM_ERROR_IO, "VM %s has crashed: %s", c->vm.name,
                        text);
    if (c->crash != before)
        qm__engine_report(c->e, "health",
                          "%s; it is left as it is (on_guest_crash=preserve)",
                          text);
    return true;
}

/* --- one monitor --------------------------------------------------------- */

/* A monitor that has opened the vault goes by the record. */
static bool
identify(checkup *c)
{
    qm_engine *e = c->e;
    bool noted = qm__local_read(e->params.vault, &c->vm, NULL);

    if (e->vault == NULL)
        return noted;
    memcpy(c->vm.uuid, qm__engine_uuid(e), QM_UUID_LEN);
    g_strlcpy(c->vm.name, qm_vault_get_info(e->vault)->name, sizeof c->vm.name);
    c->vm.generation = e->record.generation;
    return e->record.state == QM_STATE_RUNNING;
}

static bool
read_state(checkup *c)
{
    const qm_state_row *row;

    if (!qm__vm_get_row(c->e->vm, qm__engine_call(c->e, c->e->t.end), &row,
                        NULL))
        return false;
    c->runs = row->kind == QM_VM_RUNNING && row->stop != QM_ON_STOP_WAKE;
    return row->kind != QM_VM_NONE;
}

/* The VM is still here in the same generation, and no action is at work on it.
 * Takes its lock. */
static bool
is_undisturbed(checkup *c)
{
    qm_engine *e = c->e;
    g_auto(qm_local) now = {0};

    if (!qm__engine_try_lock_vm(e, c->vm.uuid) || !read_state(c))
        return false;
    if (e->vault != NULL)
        return qm_vault_read_record(e->vault, &e->record, NULL) &&
               e->record.state == QM_STATE_RUNNING &&
               e->record.generation == c->vm.generation;
    return qm__local_read(e->params.vault, &now, NULL) &&
           now.generation == c->vm.generation;
}

/* The default yields to a monitor operation with its own checks, and to a
 * domain without the means for any. */
static qm_check_mode
mode_in_effect(const checkup *c, const qm_health *h)
{
    const qm_params *p = &c->e->params;

    return !p->health_check_set && (c->level_10 || h->level_10 ||
                                    (h->no_channel && qm__params_ping_agent(p)))
               ? QM_CHECK_OFF
               : p->health_check;
}

static bool
lacks_channel(const checkup *c)
{
    return g_error_matches(c->why, QM_ERROR, QM_ERROR_UNSUPPORTED);
}

static void
examine(checkup *c, const qm_health *last)
{
    qm_engine *e = c->e;
    bool checks = c->runs && (c->level_10 || c->mode != QM_CHECK_OFF);

    if (e->params.on_guest_crash == QM_ON_CRASH_IGNORE)
        c->crash_checked = true;
    else if (!checks || !qm__params_ping_agent(&e->params) ||
             last->checked != QM_GUEST_GOOD)
        c->crash_checked =
            qm__vm_find_crash(e->vm, last->crash, e->t.end, &c->crash, NULL);
    if (checks && c->crash == QM_GUEST_UNKNOWN)
        check_health(c);
}

static qm_health_verdict
count_result(const checkup *c, qm_health *h)
{
    const qm_params *p = &c->e->params;
    const qm_health_policy policy = {.grace = p->health_grace_s * QM_S,
                                     .limit = p->health_misses,
                                     .restart = c->mode == QM_CHECK_RESTART};
    qm_health_verdict verdict =
        c->mode == QM_CHECK_OFF
            ? qm__health_step(h, c->result == QM_CHECK_PASSED, qm__now(),
                              policy.grace, policy.limit)
            : qm__health_assess(h, c->result, qm__now(),
                                qm__health_last_reset(c->vm.uuid), &policy);

    h->checked = verdict == QM_HEALTH_GOOD              ? QM_GUEST_GOOD
                 : h->row < policy.limit                ? QM_GUEST_UNKNOWN
                 : c->result == QM_CHECK_COMMAND_FAILED ? QM_GUEST_FAILING
                                                        : QM_GUEST_SILENT;
    h->checked_until = qm__deadline_in(RESULT_LASTS + 2 * c->interval);
    return verdict;
}

/* Until a guest has booted, or its misses are counted, every monitor checks. */
static bool
is_settled(const checkup *c, const qm_health *h)
{
    const qm_params *p = &c->e->params;

    if (!c->runs || !c->crash_checked || h->crash != QM_GUEST_UNKNOWN)
        return false;
    return c->mode == QM_CHECK_OFF || lacks_channel(c) ||
           h->checked != QM_GUEST_UNKNOWN ||
           (h->row == 0 && qm__passed(h->since + p->health_grace_s * QM_S));
}

/* A guest may stay silent for months: only changes are logged then. */
static bool
give_verdict(const checkup *c, const qm_health *before, const qm_health *h,
             qm_health_verdict verdict, GError **error)
{
    qm_engine *e = c->e;
    unsigned limit = e->params.health_misses;

    if (verdict == QM_HEALTH_FAILED)
        return qm__fail(error, QM_ERROR_IO,
                        "VM %s failed %u health checks in a row (health_misses="
                        "%u), the last one: %s",
                        c->vm.name, h->row, limit, c->why->message);
    if (verdict == QM_HEALTH_EARLY && c->level_10)
        qm__engine_report(e, "health",
                          "no answer yet, the guest may still be booting: %s",
                          c->why->message);
    if (verdict == QM_HEALTH_MISS && h->row <= limit)
        qm__engine_report(e, "health", "miss %u of %u: %s", h->row, limit,
                          c->why->message);
    if (verdict == QM_HEALTH_GOOD && before->row >= limit)
        qm__engine_report(e, "health", "the guest passes its checks again");
    return true;
}

/* A check that cannot be made does not count against the guest, but must not
 * look like one that has passed. */
static void
track_unchecked(const checkup *c, qm_health *h)
{
    if (!c->runs || c->agent_checked || (c->crash_checked && !c->impossible)) {
        h->unchecked_since = 0;
        if (h->checked == QM_GUEST_UNCHECKED)
            h->checked = QM_GUEST_UNKNOWN;
    } else if (h->unchecked_since == 0) {
        h->unchecked_since = qm__now();
        if (!c->crash_checked)
            qm__engine_report(c->e, "health",
                              "not checked: its QEMU does not respond");
    } else if (qm__passed(h->unchecked_since + UNCHECKED_FOR)) {
        h->checked = QM_GUEST_UNCHECKED;
        h->checked_until = qm__deadline_in(RESULT_LASTS + 2 * c->interval);
    }
}

static bool
conclude(const checkup *c, GError **error)
{
    qm_health_verdict verdict = QM_HEALTH_GOOD;
    bool counts = c->agent_checked && c->runs;
    qm_health before, h;

    qm__health_read(c->vm.uuid, c->vm.generation, &before);
    h = before;
    h.level_10 |= c->level_10;
    h.no_channel |= lacks_channel(c);
    if (c->crash_checked)
        h.crash = c->crash;
    if (counts)
        verdict = count_result(c, &h);
    else if (!c->runs || c->why != NULL || h.crash != QM_GUEST_UNKNOWN)
        h.checked = QM_GUEST_UNKNOWN;
    track_unchecked(c, &h);
    h.next_check = is_settled(c, &h) ? qm__deadline_in(CHECK_EVERY) : 0;
    store(c->e, c->vm.uuid, &h);
    if (c->crash != QM_GUEST_UNKNOWN)
        return report_crash(c, before.crash, error);
    return !counts || give_verdict(c, &before, &h, verdict, error);
}

static bool
check_guest(checkup *c, GError **error)
{
    qm_health last;

    qm__flush_finish(c->e, c->vm.uuid);
    qm__health_read(c->vm.uuid, c->vm.generation, &last);
    if ((!c->level_10 && !qm__passed(last.next_check) &&
         (!read_state(c) || c->runs)) ||
        !is_undisturbed(c))
        return true;
    /* A move need not wait for a guest that is silent. */
    g_clear_pointer(&c->e->lock, qm__lock_release);
    c->mode = mode_in_effect(c, &last);
    examine(c, &last);
    if (c->level_10 && lacks_channel(c))
        qm__engine_report(c->e, "health", "%s", qm__health_advice);
    /* A missing channel says nothing about the guest. */
    c->agent_checked &= !lacks_channel(c);
    return !is_undisturbed(c) || conclude(c, error);
}

bool
qm__engine_health(qm_engine *e, bool level_10, int64_t interval_ms,
                  GError **error)
{
    checkup c = {.e = e, .level_10 = level_10, .interval = interval_ms * QM_MS};
    bool here = e->vm != NULL && identify(&c);
    bool ok = !here || check_guest(&c, error);

    if (here && ok)
        qm__engine_catch_up_clock(e, c.vm.uuid);
    qm__local_clear(&c.vm);
    g_clear_error(&c.why);
    return ok;
}
