/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The actions: thin.  What they do is the engine's; how they end is OCF's:
 * 7 only when surely not running, 1 when in doubt.
 */
#include "config.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <poll.h>
#include "base/fail.h"
#include "agent.h"
#include "base/log.h"
#include "engine/state/stop-request.h"
#include "engine/outage/share-outage.h"
#include "engine/action/in-place.h"
#include "pacemaker/failover.h"
#include "pacemaker/placement.h"
#include "engine/integrity/shared-disks.h"
#include "engine/outage/start-failure.h"
#include "engine/local.h"
#include "base/daemon.h"
#include "engine/give-way.h"
#include "virt/vm.h"
#include "engine/access/vault/image-secret.h"

#define RETRY_MS     500 /* how often a vault that is away is looked for */
#define FORGIVE_TIME (5 * QM_S)

static const qm_agent_action actions[] = {
    {"start", qm__do_start, 180, 0, -1, true, true},
    {"stop", qm__do_stop, 300, 0, -1, true, true},
    {"monitor", qm__do_monitor, 30, 10, 0, true, true},
    {"migrate_to", qm__do_migrate_to, 300, 0, -1, true, false},
    {"migrate_from", qm__do_migrate_from, 180, 0, -1, true, false},
    {"validate-all", qm__do_validate, 20, 0, -1, true, true},
    {"reload-agent", qm__do_reload, 20, 0, -1, true, true},
    {"meta-data", qm__metadata, 5, 0, -1, false, true},
};

const qm_agent_action *
qm__agent_actions(size_t *ret_count)
{
    *ret_count = G_N_ELEMENTS(actions);
    return actions;
}

const qm_agent_action *
qm__agent_find(const char *name)
{
    for (size_t i = 0; i < G_N_ELEMENTS(actions); i++)
        if (strcmp(actions[i].name, name) == 0)
            return &actions[i];
    return NULL;
}

static void
on_report(void *opaque, const char *step, const char *text)
{
    const qm_agent *a = opaque;

    qm__notice("%s: %s: %s (+%" PRIi64 " ms)", a->action->name, step, text,
               (qm__now() - a->began) / QM_MS);
}

static void
begin_engine(qm_agent *a)
{
    qm__engine_free(a->engine);
    a->engine =
        qm__engine_new(&(qm_engine_setup){.params = &a->params,
                                          .action = a->action->name,
                                          .resource = a->resource,
                                          .began = a->began,
                                          .timeout_ms = a->timeout_ms,
                                          .report = on_report,
                                          .report_opaque = a,
                                          .routine = a->watched && !a->probe,
                                          .scheduled = true,
                                          .names_log = true});
    if (strcmp(a->action->name, "stop") == 0)
        qm__engine_reserve_teardown(a->engine);
}

static void
end_engine(qm_agent *a)
{
    g_clear_pointer(&a->engine, qm__engine_free);
}

static bool
open_engine(qm_agent *a, GError **error)
{
    begin_engine(a);
    return qm__engine_open(a->engine, error);
}

typedef bool (*engine_step)(qm_agent *a, GError **error);

/* Opens the engine, runs @step, closes.  @or_else: what a failure asks for;
 * NULL: nothing. */
static ocf_code
with_engine(qm_agent *a, bool (*open)(qm_engine *, GError **), engine_step step,
            qm_hung_rule if_hung,
            void (*or_else)(qm_agent *a, const GError *error))
{
    qm_watchdog *watchdog = qm__watchdog_start(a, if_hung);
    g_autoptr(GError) error = NULL;
    ocf_code code = OCF_SUCCESS;
    bool ok;

    begin_engine(a);
    qm__job_enter(a->engine, QM_JOB_ACTION);
    ok = open(a->engine, &error) && step(a, &error);
    qm__watchdog_stop(watchdog);
    if (!ok) {
        code = qm__agent_failed(a, error);
        if (or_else != NULL)
            or_else(a, error);
    } else {
        qm__info("%s done in %" PRIi64 " ms", a->action->name,
                 (qm__now() - a->began) / QM_MS);
    }
    end_engine(a);
    return code;
}

static bool
start_by(qm_agent *a, bool (*start)(qm_engine *, GError **), GError **error)
{
    g_autoptr(GError) why = NULL;

    if (qm__is_later() && !qm__wait_for_start(a, error))
        return false;
    if (start(a->engine, &why))
        return true;
    if (!qm__engine_has(a->engine, QM_ENGINE_TOO_LATE) || qm__is_later())
        return qm__propagate(error, &why);
    return qm__start_later(a, error);
}

/* Pacemaker had lost sight of it, and may have tried another node first. */
static void
forgive(const qm_agent *a)
{
    int64_t deadline = MIN(qm__deadline_in(FORGIVE_TIME),
                           a->began + qm__engine_timeouts(a->engine)->action);
    g_autoptr(GError) why = NULL;

    if (!qm__placement_forgive(a->resource, deadline, &why))
        qm__warning("%s: %s", a->resource, why->message);
}

/* Resources that are ordered after the VM wait for this action.  The VM's lock
 * and its turn are released first. */
static void
await_boot(qm_agent *a)
{
    int64_t wait = MIN(a->params.boot_time_s * QM_S,
                       qm__remaining(qm__engine_timeouts(a->engine)->work));
    int64_t until = qm__deadline_in(wait);
    g_autoptr(GError) why = NULL;

    if (wait == 0 || qm__is_later() ||
        qm__engine_has(a->engine, QM_ENGINE_RESTORED) ||
        qm__engine_has(a->engine, QM_ENGINE_TOO_LATE))
        return;
    qm__engine_report(a->engine, "boot_time",
                      "waiting %" PRIi64 " s for the guest", wait / QM_S);
    begin_engine(a);
    while (qm__engine_no_failover(a->engine, &why) && !qm__passed(until))
        g_usleep((gulong) MIN(QM_S, qm__remaining(until)));
    if (why != NULL)
        qm__engine_report(a->engine, "boot_time", "cut short: %s",
                          why->message);
}

static bool
start_step(qm_agent *a, GError **error)
{
    if (!qm__engine_is_own_vm(a->engine, error) ||
        !qm__engine_may_use_storage(a->engine, error) ||
        !start_by(a, qm__engine_start, error))
        return false;
    qm__engine_start_ended(a->engine, NULL);
    if (qm__engine_has(a->engine, QM_ENGINE_WAS_RUNNING))
        forgive(a);
    else
        await_boot(a);
    return true;
}

/* Storage that restarts comes back sooner than quickmigd would retry. */
static bool
begin_start(qm_engine *e, GError **error)
{
    qm__job_enter(e, QM_JOB_START_OPEN);
    qm__engine_start_begins(e);
    return qm__engine_open_patiently(e, error);
}

/* A report by quickmigd would replace this failure and its exit reason. */
static void
start_failed(qm_agent *a, const GError *error)
{
    g_auto(qm_local) note = {0};

    if (!qm__is_later() && qm__local_read(a->params.vault, &note, NULL) &&
        qm__vm_started(note.uuid) == 0)
        (void) qm__local_claim_failure(note.uuid, QM_FOUND_BY_MONITOR);
    qm__engine_start_ended(a->engine, error);
}

ocf_code
qm__do_start(qm_agent *a)
{
    g_autoptr(GError) why = NULL;

    begin_engine(a);
    if (qm__engine_may_reach_storage(a->engine, &why))
        return with_engine(a, begin_start, start_step, qm__hung_start,
                           start_failed);
    start_failed(a, why);
    end_engine(a);
    return qm__agent_failed(a, why);
}

static bool
migrate_from_step(qm_agent *a, GError **error)
{
    return start_by(a, qm__engine_migrate_from, error);
}

ocf_code
qm__do_migrate_from(qm_agent *a)
{
    return with_engine(a, qm__engine_open_patiently, migrate_from_step,
                       qm__hung_migrate_from, NULL);
}

static bool
migrate_to_step(qm_agent *a, GError **error)
{
    if (a->migrate_target == NULL)
        return qm__fail(error, QM_ERROR_INVALID,
                        "OCF_RESKEY_CRM_meta_migrate_target is not set");
    return qm__engine_migrate_to(a->engine, a->migrate_target, error);
}

static void
settle_move(qm_agent *a, const GError *error)
{
    if (!qm__engine_settle_move(a->engine)) /* Pacemaker stops it */
        qm__after_failed_migration(a);
}

ocf_code
qm__do_migrate_to(qm_agent *a)
{
    return with_engine(a, qm__engine_open_patiently, migrate_to_step,
                       qm__hung_migrate_to, settle_move);
}

/* --- stop ---------------------------------------------------------------- */

ocf_code
qm__do_stop(qm_agent *a)
{
    qm_watchdog *watchdog = qm__watchdog_start(a, qm__hung_stop);
    g_autoptr(GError) error = NULL;
    ocf_code code = OCF_SUCCESS;

    begin_engine(a);
    if (g_getenv(QM_SCHEDULED) != NULL)
        qm__stop_action_refresh(a->engine);
    if (qm__stop_spares_guest(a->resource, a->timeout_ms))
        qm__notice("%s was unprotected: its guest keeps running", a->resource);
    else if (!qm__engine_stop(a->engine, &error))
        code = qm__agent_failed(a, error);
    qm__watchdog_stop(watchdog);
    end_engine(a);
    return code;
}

/* --- monitor ------------------------------------------------------------- */

/* A vault that is away, or a libvirtd that is restarted, may be back within
 * the action's time.  @ret_vouched: it is not, but libvirt
 * and the gates vouch for a VM that runs. */
static bool
open_patiently(qm_agent *a, bool *ret_vouched, GError **error)
{
    g_autofree char *logged = NULL;

    for (;;) {
        g_autoptr(GError) why = NULL;
        g_autoptr(GError) also = NULL;

        if (open_engine(a, &why))
            return true;
        if (qm__engine_vouched(a->engine, &also)) {
            qm__warning("%s: %s; the VM keeps running", a->resource,
                        why->message);
            *ret_vouched = true;
            return true;
        }
        /* A file system that Pacemaker has taken away does not come back before
         * this action has ended. */
        if (qm__passed(qm__engine_timeouts(a->engine)->work) ||
            qm__engine_has(a->engine, QM_ENGINE_UNMOUNTED) ||
            !qm__engine_started_here(a->engine) ||
            qm__engine_ended_here(a->engine))
            return qm__propagate(error, &why);
        if (g_strcmp0(logged, why->message) != 0)
            qm__warning("%s: %s; trying again", a->action->name, why->message);
        g_free(logged);
        logged = g_strdup(why->message);
        end_engine(a);
        (void) poll(NULL, 0, RETRY_MS);
    }
}

static bool
open_to_probe(qm_agent *a, GError **error)
{
    bool ok;

    qm__job_enter(a->engine, QM_JOB_PROBE_OPEN);
    ok = open_engine(a, error);
    qm__job_enter(a->engine, QM_JOB_PLAIN);
    return ok;
}

/* A probe that fails makes Pacemaker believe that the VM runs here, too, and
 * stop it everywhere: so storage that restarts is waited for.  Not where the VM
 * does run, which a probe is asked after a move that was settled, or was surely
 * never started: the whole cluster waits for this answer. */
static bool
open_to_look(qm_agent *a, bool *ret_vouched, GError **error)
{
    g_autoptr(GError) why = NULL;

    if (!a->probe)
        return open_patiently(a, ret_vouched, error);
    if (open_to_probe(a, &why))
        return true;
    *ret_vouched = qm__engine_vouched(a->engine, NULL);
    if (*ret_vouched)
        return true;
    if (qm__engine_never_here(a->engine, NULL))
        return qm__propagate(error, &why);
    begin_engine(a); /* it has nothing else to do, so it can wait long */
    qm__engine_wait_for_storage(a->engine,
                                qm__engine_timeouts(a->engine)->work);
    return qm__engine_open_patiently(a->engine, error);
}

/* Pacemaker takes an error for a VM that is here, and stops the one that runs
 * elsewhere.  So what a node lacks is none where it was surely never started
 * on it.  (A vault of a newer format is: the node cannot run the VM.) */
static ocf_code
judge_failure(qm_agent *a, const GError *error)
{
    g_autoptr(GError) why = NULL;

    if (!a->probe || g_error_matches(error, QM_ERROR, QM_ERROR_FORMAT))
        return qm__agent_failed(a, error);
    if (!qm__engine_never_here(a->engine, &why)) {
        qm__info("%s: %s", a->resource, why->message);
        return qm__agent_failed(a, error);
    }
    qm__warning("%s cannot run on this node (%s); it was not started here, and "
                "nothing of it runs",
                a->resource, error->message);
    return OCF_NOT_RUNNING;
}

static ocf_code
check_health(qm_agent *a)
{
    g_autoptr(GError) error = NULL;

    if (a->probe ||
        qm__engine_health(a->engine, a->depth >= 10, a->interval_ms, &error))
        return OCF_SUCCESS;
    return qm__agent_failed(a, error);
}

/* Leaves the engine open. */
static ocf_code
monitor(qm_agent *a)
{
    g_autoptr(GError) error = NULL;
    bool running = false, vouched = false;

    begin_engine(a);
    if (a->watched && !a->probe && a->depth == 0 &&
        qm__engine_seen_lately(a->engine))
        return check_health(a);
    /* A failover waits for probes, and for the first monitor after one. */
    if (qm__node_left_lately() &&
        qm__engine_knows_at_once(a->engine, a->probe, &running))
        return running ? OCF_SUCCESS : OCF_NOT_RUNNING;
    if (!open_to_look(a, &vouched, &error) ||
        (!vouched && (!a->probe || qm__engine_is_own_vm(a->engine, NULL)) &&
         !qm__engine_monitor(a->engine, a->probe, &running, &error)))
        return judge_failure(a, error);
    if (vouched)
        return OCF_SUCCESS;
    return running ? check_health(a) : OCF_NOT_RUNNING;
}

ocf_code
qm__do_monitor(qm_agent *a)
{
    ocf_code code = monitor(a);
    int64_t deadline;

    if (a->probe && code == OCF_ERR_GENERIC && qm__probe_keeps_failing(a))
        code = OCF_SUCCESS;
    if (a->probe)
        qm__engine_probed(a->engine);
    if (a->probe && code == OCF_SUCCESS)
        qm__reconcile_request(); /* see pacemaker/probe-history.h */
    deadline = qm__engine_timeouts(a->engine)->work;
    end_engine(a);
    if (!a->probe && !a->unscheduled && code != OCF_SUCCESS)
        qm__after_failed_monitor(a, code == OCF_NOT_RUNNING, deadline);
    return code;
}

/* --- validate-all, reload-agent ------------------------------------------ */

static bool
validate_step(qm_agent *a, GError **error)
{
    return qm__engine_validate(a->engine, a->timeout_ms, error);
}

ocf_code
qm__do_validate(qm_agent *a)
{
    /* Check level 0 looks at the parameters only: they have been read. */
    return a->depth < 10
               ? OCF_SUCCESS
               : with_engine(a, qm__engine_open, validate_step, NULL, NULL);
}

/* The one parameter that a stop must know even if it is told none. */
static bool
note_secret(const qm_agent *a, bool *ret_changed, GError **error)
{
    g_autoptr(GError) why = NULL;
    g_auto(qm_local) note = {0};

    if (!qm__local_read(a->params.vault, &note, &why)) {
        if (g_error_matches(why, QM_ERROR, QM_ERROR_NOT_FOUND))
            return true; /* nothing of it runs here */
        return qm__propagate(error, &why);
    }
    *ret_changed = g_strcmp0(note.image_secret, a->params.image_secret) != 0;
    g_free(note.image_secret);
    note.image_secret = g_strdup(a->params.image_secret);
    return qm__local_write(a->params.vault, &note, error);
}

/* After a failure, the next start or migration does it. */
static bool
record_secret(qm_agent *a, GError **error)
{
    bool ok = open_engine(a, error) &&
              qm__engine_lock(a->engine, QM_BY_OTHER, qm__deadline_in(5 * QM_S),
                              error) &&
              qm__engine_record_secret(a->engine, error);

    end_engine(a);
    return ok;
}

ocf_code
qm__do_reload(qm_agent *a)
{
    g_autoptr(GError) error = NULL;
    bool changed = false;

    /* Every action reads its parameters anew: there is nothing to reload.
     * A failure would make Pacemaker restart the VM. */
    if (!note_secret(a, &changed, &error) ||
        (changed && !record_secret(a, &error)))
        qm__warning("%s: cannot record its image_secret: %s", a->resource,
                    error->message);
    qm__notice("%s: parameters reloaded", a->resource);
    return OCF_SUCCESS;
}
