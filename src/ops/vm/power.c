/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Start, stop, shutdown, poweroff and reboot.  All are requests: Pacemaker
 * starts and stops the VM.
 *
 * A reboot is a clean shutdown and a cold boot on the same node, so it applies
 * changes of the domain XML and works from any node.  If this process dies
 * halfway, quickmigd removes its settings, or they expire
 * (pacemaker/edit/temporary.h).
 */
#include "config.h"
#include "base/cause.h"
#include "base/timeouts.h"
#include "ops/cluster/cluster-retry.h"
#include "ops/diagnose/explain.h"
#include "ops/vault/discard.h"
#include "pacemaker/rest.h"
#include "engine/state/stop-request.h"
#include "pacemaker/edit/temporary.h"
#include "ops/plan/planning.h"
#include "ops/cluster/postponed-stop.h"
#include "power-plan.h"
#include "ops/diagnose/stale-owner.h"
#include "ops/registry.h"
#include "ops/cluster/resource-wait.h"
#include "ops/diagnose/share-status.h"
#include "ops/cluster/target-role.h"
#include "ops/remote/vault-contents.h"

#define CALL   (20 * QM_S)
#define RELOAD (60 * QM_S)
#define SETTLE (5 * QM_S)

static bool
begin(qm_power *p, GError **error)
{
    qm_power_action action = p->request->action;
    bool starts;

    p->began = qm__now();
    if (!qm__vm_ref_find_resource(p->ctx, p->request->vm, &p->target, error))
        return false;
    p->id = p->target->resource;
    if (!qm__power_poll(p, error))
        return false;
    if (action != QM_POWER_START && action != QM_POWER_POWEROFF &&
        !qm__power_is_nowhere(p) &&
        !qm__require_file_server(p->ctx, p->id, error))
        return false;
    if (p->at.blocked &&
        (action != QM_POWER_POWEROFF || !qm__is_postponed(p->ctx, p->id)))
        return qm__refuse_blocked(p->ctx, p->id, error);
    if (!p->at.blocked && !p->at.managed)
        return qm__refuse_unmanaged(p->ctx, p->name, error);
    /* A saved guest is resumed for its shutdown. */
    starts = action == QM_POWER_START || action == QM_POWER_REBOOT ||
             (action == QM_POWER_SHUTDOWN && p->known &&
              p->record.state == QM_STATE_SAVED);
    if (!p->request->approved &&
        !qm__approve_power(p->ctx, p->id, starts, action != QM_POWER_START,
                           p->request->force, p->request->dry_run, error))
        return false;
    if (!p->request->dry_run)
        qm__op_begin_changes(p->ctx);
    return true;
}

static bool
is_saved(const qm_power *p)
{
    return p->known && p->record.state == QM_STATE_SAVED;
}

/* A stopped VM may have saved memory in a vault that only another node has. */
static void
look_elsewhere(qm_power *p)
{
    if (!p->known && !p->stale && qm__power_is_nowhere(p))
        p->known = qm__op_vault_record(p->ctx, p->target, &p->record, NULL);
}

static void
warn_if_forced(const qm_power *p)
{
    qm_cause cause = p->known && p->record.state == QM_STATE_OFF
                         ? qm__cause_of_record(p->record.cause)
                         : QM_CAUSE_OTHER;

    if (cause == QM_CAUSE_POWERED_OFF)
        qm__op_warn(
            p->ctx,
            "%s: the guest did not shut down in time, and was switched off",
            p->name);
    if (cause == QM_CAUSE_CRASHED)
        qm__op_warn(p->ctx, "%s: %s, so its file systems may not be clean",
                    p->name, qm__cause_text(cause));
}

/* --- start --------------------------------------------------------------- */

/* Nodes on which it failed are tried again, assuming that the cause was fixed.
 * All nodes are probed, in case it was started by hand. */
static bool
forget_failures(const qm_power *p, GError **error)
{
    return qm__resource_refresh(p->id, qm__deadline_in(CALL), error);
}

static bool
bring_up(qm_power *p, GError **error)
{
    qm_record was = p->record;

    if ((qm__power_is_nowhere(p) && !forget_failures(p, error)) ||
        !qm__role_start(p->ctx, p->id, error) ||
        !qm__power_await(p, qm__power_runs, true, error))
        return false;
    if (was.state == QM_STATE_SAVED)
        qm__warn_cold_boot(p->ctx, p->target, was.sequence);
    p->booted =
        p->known && qm__cause_of_record(p->record.cause) == QM_CAUSE_BOOTED;
    p->resumed = p->known && !p->booted && was.state == QM_STATE_SAVED &&
                 p->record.image_id == was.image_id;
    return true;
}

static bool
start(qm_power *p, GError **error)
{
    p->changed = !qm__power_runs(p);
    if (p->request->dry_run) {
        look_elsewhere(p);
        return !p->changed || qm__power_preview(p, error);
    }
    return qm__role_withdraw(p->ctx, p->id, p->deadline, error) &&
           bring_up(p, error);
}

static bool
set_temporary(const qm_power *p, unsigned what, const char *node,
              GError **error)
{
    return qm__temporary_set(p->id, what, node, qm__op_deadline(p->ctx), error);
}

/* --- stop ---------------------------------------------------------------- */

/* Read again, because a temporary override may just have been withdrawn. */
static bool
has_stop_action(const qm_power *p, qm_stop action)
{
    g_autoptr(qm_config) config = NULL;

    return qm__cluster_config(p->id, qm__op_deadline(p->ctx), &config, NULL) &&
           qm__config_params(config)->stop_action == action;
}

static bool
await_stop(qm_power *p, GError **error)
{
    if (!qm__power_await(p, qm__power_is_nowhere, false, error))
        return false;
    p->stale = p->known && p->request->action == QM_POWER_POWEROFF &&
               qm__warn_if_owner_gone(p->ctx, p->target, &p->record);
    p->known = p->known && !p->stale;
    if (p->known && qm__has_owner(&p->record))
        return qm__refuse(error,
                          "%s is stopped, but its vault says %s on %s: see "
                          "quickmig status %s",
                          p->name, qm_state_name(p->record.state),
                          p->record.owner.name, p->id);
    return true;
}

/* The agent would shut it down instead.  What cannot be asked is left to it. */
static bool
check_no_blocker(const qm_power *p, GError **error)
{
    g_auto(qm_vault_contents) c = {0};

    if (p->record.state != QM_STATE_RUNNING ||
        !qm__op_query_qemu(p->ctx, p->target, p->record.owner.name, &c, NULL) ||
        c.suspended || c.blocker == NULL)
        return true;
    return qm__refuse(error,
                      "the memory of %s cannot be saved: %s. To stop it "
                      "without its memory, run: quickmig shutdown %s",
                      p->name, c.blocker, p->id);
}

static bool
check_can_save(const qm_power *p, GError **error)
{
    g_autoptr(qm_vault) vault = NULL;
    g_autoptr(GError) why = NULL;

    if (qm__power_is_nowhere(p) || !has_stop_action(p, QM_STOP_SAVE))
        return true;
    if (p->known)
        return check_no_blocker(p, error);
    return qm__vm_ref_open(p->ctx, p->target, 0, &vault, &why) ||
           qm__refuse_if_lost(p->id, why, error);
}

static bool
stop(qm_power *p, GError **error)
{
    const char *request = NULL;
    g_auto(qm_stop_plan) plan = {0};
    bool saves;

    p->changed = !qm__power_is_nowhere(p);
    if (!check_can_save(p, error))
        return false;
    if (p->request->dry_run)
        return !p->changed || qm__power_preview(p, error);
    if (!qm__role_withdraw(p->ctx, p->id, p->deadline, error))
        return false;
    saves = qm__power_plan_stop(p, &plan, NULL) &&
            plan.action == QM_STOP_SAVE && plan.why == NULL;
    if (plan.why != NULL) {
        qm__op_progress(p->ctx, "%s: shutting the guest down, %s", p->name,
                        plan.why);
    } else if (plan.by_cause) {
        qm__power_report(p, p->changed ? "saving its memory" : NULL);
        request = QM_KEEP_REQUEST;
    }
    if (!qm__role_stop(p->ctx, p->id, request, error) || !await_stop(p, error))
        return false;
    /* Pacemaker may have been about to start it. */
    if (request != NULL &&
        (p->changed ||
         qm__cluster_await_rest_of(p->id, qm__deadline_in(SETTLE), NULL)))
        qm__role_forget_keep(p->ctx, p->id);
    if (p->changed && p->known && p->record.state == QM_STATE_OFF && saves)
        qm__op_warn(p->ctx,
                    "%s: its memory was NOT saved: %s; see the log of the node "
                    "that ran it",
                    p->name, p->cause);
    else if (p->changed && plan.action != QM_STOP_POWEROFF)
        warn_if_forced(p);
    return true;
}

/* --- shutdown, poweroff -------------------------------------------------- */

/* stop_action needs no generation.  But it takes a reload, so a stop request is
 * the first choice. */
static bool
needs_override(const qm_power *p, qm_stop action)
{
    return !p->known ||
           (action == QM_STOP_SHUTDOWN && has_stop_action(p, QM_STOP_POWEROFF));
}

/* A stop gets the parameters of the last start or reload. */
static bool
override_stop_action(const qm_power *p, unsigned how, const char *node,
                     GError **error)
{
    if (set_temporary(p, how | QM_TEMPORARY_BRIEF, node, error) &&
        qm__cluster_await_rest_of(
            p->id, MIN(p->deadline, qm__deadline_in(RELOAD)), error))
        return true;
    (void) set_temporary(p, 0, NULL, NULL); /* else it expires */
    return false;
}

static bool
request_stop(qm_power *p, qm_stop action, bool override, GError **error)
{
    unsigned how = action == QM_STOP_SHUTDOWN ? QM_TEMPORARY_SHUTDOWN
                                              : QM_TEMPORARY_POWEROFF;
    g_autofree char *request = NULL;

    if (action == QM_STOP_SHUTDOWN && is_saved(p)) {
        qm__power_report(p,
                         "resuming the saved guest so that it can shut down");
        if (!bring_up(p, error)) {
            (void) qm__role_stop(p->ctx, p->id, NULL, NULL); /* as it was */
            return false;
        }
    }
    if (override && !qm__power_is_nowhere(p) &&
        !override_stop_action(p, how, NULL, error))
        return false;
    if (p->known && !qm__power_is_nowhere(p))
        request = qm__stop_request_new(action, p->record.generation,
                                       g_get_real_time() / QM_S);
    return qm__role_stop(p->ctx, p->id, request, error) &&
           (!p->at.blocked || qm__retry_postponed(p->id, p->deadline, error)) &&
           await_stop(p, error) &&
           qm__role_withdraw(p->ctx, p->id, p->deadline, error);
}

static bool
discard_memory(qm_power *p, GError **error)
{
    const qm_discard_request request = {.vm = p->request->vm,
                                        .confirmed = true};
    qm_discard_result unused;

    return qm__op_discard(p->ctx, &request, &unused, error) &&
           qm__power_poll(p, error);
}

static bool
turn_off(qm_power *p, qm_stop action, GError **error)
{
    bool clean = action == QM_STOP_SHUTDOWN,
         override = needs_override(p, action);
    g_autoptr(qm_vault) vault = NULL;

    look_elsewhere(p);
    p->changed = !qm__power_is_nowhere(p) || is_saved(p);
    if (p->request->dry_run && p->changed)
        return qm__power_preview(p, error);
    if (!p->request->dry_run && !request_stop(p, action, override, error))
        return false;
    look_elsewhere(p);
    /* A stop that could not read the request has saved the guest. */
    if (is_saved(p) && !p->request->dry_run &&
        !(clean ? request_stop(p, action, true, error)
                : discard_memory(p, error)))
        return false;
    if (!p->changed && !p->known &&
        !qm__vm_ref_open(p->ctx, p->target, 0, &vault, error))
        return qm__fail_prefixed(
            error, "%s is stopped, but may have saved memory: ", p->name);
    if (p->known && p->record.state != QM_STATE_OFF)
        return qm__refuse(error, "%s is %s, not off: see quickmig history %s",
                          p->name, qm_state_name(p->record.state), p->id);
    if (clean && p->changed)
        warn_if_forced(p);
    return true;
}

/* --- reboot -------------------------------------------------------------- */

static bool
shut_down_for_now(const qm_power *p, const char *node, bool override,
                  GError **error)
{
    unsigned how = QM_TEMPORARY_SHUTDOWN | QM_TEMPORARY_HERE;

    if (!override)
        return qm__role_shut_down_for_now(p->ctx, p->id, node,
                                          p->record.generation, error);
    return override_stop_action(p, how, node, error) &&
           set_temporary(p, how | QM_TEMPORARY_STOPPED, node, error);
}

static bool
restart(qm_power *p, const char *node, bool override, GError **error)
{
    uint64_t generation;
    bool saved;

    qm__power_report(p, "shutting down the guest");
    if (!shut_down_for_now(p, node, override, error) ||
        !qm__power_await(p, qm__power_is_nowhere, false, error))
        return false;
    warn_if_forced(p);
    generation = p->record.generation;
    saved = is_saved(p);
    if (!set_temporary(p, QM_TEMPORARY_HERE, node, error) ||
        !qm__power_await(p, qm__power_runs, true, error))
        return false;
    if (saved && !override) /* the stop could not read the request */
        return restart(p, node, true, error);
    if (saved)
        return qm__refuse(error,
                          "%s was saved instead of shut down, and has resumed: "
                          "it was not rebooted",
                          p->name);
    return !p->known || p->record.generation > generation ||
           qm__refuse(error, "%s was not rebooted: see quickmig history %s",
                      p->name, p->id);
}

static bool
reboot(qm_power *p, GError **error)
{
    g_autofree char *node = NULL;
    g_autoptr(GError) why = NULL;
    bool ok;

    if (!qm__power_runs(p) && p->lost)
        return qm__refuse_down(p->ctx, p->target, p->name, error);
    if (!qm__power_runs(p))
        return qm__refuse(error, "%s does not run: quickmig start %s", p->name,
                          p->id);
    p->changed = true;
    if (p->request->dry_run)
        return qm__power_preview(p, error);
    node = g_strdup(p->at.nodes[0]);
    ok = restart(p, node, needs_override(p, QM_STOP_SHUTDOWN), error);
    if (!set_temporary(p, 0, NULL, &why))
        qm__op_warn(p->ctx, "settings of this reboot stay for some minutes: %s",
                    why->message);
    return ok;
}

/* --- the operation ------------------------------------------------------- */

static const char *
state_of(const qm_power *p)
{
    return p->known            ? qm_state_name(p->record.state)
           : qm__power_runs(p) ? qm_state_name(QM_STATE_RUNNING)
                               : NULL;
}

static bool
run(qm_power *p, GError **error)
{
    switch (p->request->action) {
    case QM_POWER_START:
        return start(p, error);
    case QM_POWER_STOP:
        return stop(p, error);
    case QM_POWER_SHUTDOWN:
        return turn_off(p, QM_STOP_SHUTDOWN, error);
    case QM_POWER_POWEROFF:
        return turn_off(p, QM_STOP_POWEROFF, error);
    case QM_POWER_REBOOT:
        return reboot(p, error);
    }
    g_assert_not_reached();
}

bool
qm__op_power(const qm_op_context *ctx, const qm_power_request *request,
             qm_power_result *ret, GError **error)
{
    static const char *const names[] = {[QM_POWER_START] = "start",
                                        [QM_POWER_STOP] = "stop",
                                        [QM_POWER_SHUTDOWN] = "shutdown",
                                        [QM_POWER_POWEROFF] = "poweroff",
                                        [QM_POWER_REBOOT] = "reboot"};
    g_autoptr(qm_op_entry) entry =
        request->dry_run ? NULL
                         : qm__op_register(names[request->action], request->vm);
    qm_power p = {.ctx = ctx, .request = request};
    bool ok = begin(&p, error) && run(&p, error);

    if (ok)
        *ret = (qm_power_result){
            .vm = g_strdup(p.name),
            .resource = g_strdup(p.id),
            .node = qm__power_runs(&p) ? g_strdup(p.at.nodes[0]) : NULL,
            .state = state_of(&p),
            .changed = p.changed,
            .has_record = p.known,
            .record = p.record,
            .cause = p.known ? g_strdup(p.cause) : NULL,
            .preview = g_steal_pointer(&p.preview),
            .booted = p.booted,
            .resumed = p.resumed,
            .total_us = qm__now() - p.began,
        };
    else if (p.name != NULL)
        qm__blocker_prefix(ctx, error);
    qm__power_clear(&p);
    return ok;
}

void
qm__power_result_clear(qm_power_result *result)
{
    g_clear_pointer(&result->vm, g_free);
    g_clear_pointer(&result->resource, g_free);
    g_clear_pointer(&result->node, g_free);
    g_clear_pointer(&result->cause, g_free);
    g_clear_pointer(&result->preview, g_free);
}
