/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Start, stop, shutdown, poweroff and reboot.  All are requests: Pacemaker
 * starts and stops the VM.
 *
 * A reboot is a clean shutdown and a cold boot on the same node, so it applies
 * changes of the domain XML and works from any node.  Its settings expire
 * (pacemaker/edit/temporary.h): if this process dies halfway, the VM still
 * starts.
 */
#include "config.h"
#include <poll.h>
#include <string.h>
#include "ops/lookup/resource-defaults.h"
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
#include "power.h"
#include "ops/diagnose/stale-owner.h"
#include "ops/registry.h"
#include "ops/cluster/resource-wait.h"
#include "ops/diagnose/share-status.h"
#include "ops/cluster/target-role.h"
#include "ops/remote/vault-contents.h"
#include "vault/long-cause.h"

#define CALL    (20 * QM_S)
#define LOOK_MS 700
#define REST    (5 * QM_S) /* for one check whether Pacemaker is idle */
#define RELOAD  (60 * QM_S)

typedef struct {
    const qm_op_context *ctx;
    const qm_power_request *request;
    qm_vm_ref *target;
    const char *id; /* of the resource */
    char *name;     /* of the VM */
    qm_placement at;
    char *polled; /* the node whose state was queried last */
    bool lost;    /* it is listed on a node that is not online */
    qm_record record;
    char *cause; /* the whole of the record's */
    bool known;  /* the record is: its vault can be read */
    bool stale;  /* it says RUNNING, but that guest has ended */
    int64_t began, deadline;
    char *said;    /* the last progress report */
    bool changed;  /* it was not in the requested state before */
    bool gave_way; /* then it is listed as stopped until it is probed */
} power;

/* --- polling -------------------------------------------------------------- */

static bool
is_nowhere(const power *p)
{
    return qm__placement_node(&p->at) == NULL && p->at.pending == NULL;
}

/* Pacemaker's start succeeds only when the guest runs; the vault may be on
 * storage that this node does not have. */
static bool
runs(const power *p)
{
    return p->at.nodes != NULL && g_strv_length(p->at.nodes) == 1 &&
           p->at.pending == NULL && !p->at.failed && !p->lost &&
           (!p->known || (p->record.state == QM_STATE_RUNNING &&
                          strcmp(p->record.owner.name, p->at.nodes[0]) == 0));
}

/* "saving its memory", "starting on n2"; NULL: no action is pending. */
static char *
describe(const power *p)
{
    const char *node = qm__placement_node(&p->at);
    g_autofree char *doing = NULL;

    if (p->known && p->record.state == QM_STATE_SAVING)
        return g_strdup("saving its memory");
    if (p->known && p->record.state == QM_STATE_RESTORING)
        return g_strdup("restoring its memory");
    if (p->at.pending == NULL)
        return NULL;
    doing = g_ascii_strdown(p->at.pending, -1);
    return node != NULL ? g_strdup_printf("%s on %s", doing, node)
                        : g_steal_pointer(&doing);
}

static void
say(power *p, const char *what)
{
    if (what == NULL || g_strcmp0(what, p->said) == 0)
        return;
    g_free(p->said);
    p->said = g_strdup(what);
    qm__op_progress(p->ctx, "%s: %s", p->name, what);
}

/* Pacemaker lists a VM on a lost node until that is fenced. */
static bool
poll_placement(power *p, GError **error)
{
    for (int tries = 0; tries < 2; tries++) {
        qm_place place = {0};
        const char *node;

        qm__placement_clear_look(&p->at);
        if (!qm__placement_poll(p->id, p->polled != NULL ? p->polled : "",
                                &p->at, &place, error))
            return false;
        node = qm__placement_node(&p->at);
        p->lost = node != NULL && !place.online;
        if (node == NULL || g_strcmp0(node, p->polled) == 0)
            break;
        g_free(p->polled);
        p->polled = g_strdup(node);
    }
    return true;
}

static bool
look(power *p, GError **error)
{
    g_autoptr(qm_vault) vault = NULL;
    g_autofree char *doing = NULL;

    if (!poll_placement(p, error))
        return false;
    p->known = qm__vm_ref_open(p->ctx, p->target, 0, &vault, NULL) &&
               qm_vault_read_record(vault, &p->record, NULL);
    if (p->known) {
        g_free(p->cause);
        p->cause =
            qm__vault_whole_cause(vault, p->record.sequence, p->record.cause);
    }
    if (p->name == NULL)
        p->name = g_strdup(p->known ? qm_vault_get_info(vault)->name : p->id);
    if (p->deadline == 0)
        p->deadline =
            p->began +
            (p->known
                 ? qm__vault_move_time(p->ctx, vault)
                 : qm__move_time(p->ctx->move_timeout,
                                 qm__configured_memory(p->ctx, p->id), 0)) *
                QM_S;
    doing = describe(p);
    say(p, doing);
    return true;
}

static bool
begin(power *p, GError **error)
{
    qm_power_action action = p->request->action;
    bool starts;

    p->began = qm__now();
    if (!qm__vm_ref_find_resource(p->ctx, p->request->vm, &p->target, error))
        return false;
    p->id = p->target->resource;
    if (!look(p, error))
        return false;
    if (action != QM_POWER_START && action != QM_POWER_POWEROFF &&
        !is_nowhere(p) && !qm__require_file_server(p->ctx, p->id, error))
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
    if (!qm__approve_power(p->ctx, p->id, starts, action != QM_POWER_START,
                           p->request->force, error))
        return false;
    qm__op_begin_changes(p->ctx);
    return true;
}

static void
clear(power *p)
{
    qm__vm_ref_free(p->target);
    qm__placement_clear_look(&p->at);
    g_free(p->name);
    g_free(p->said);
    g_free(p->cause);
    g_free(p->polled);
}

/* --- waiting ------------------------------------------------------------- */

/* Pacemaker is idle, and the VM runs nowhere. */
static bool
is_given_up(power *p)
{
    return is_nowhere(p) &&
           qm__cluster_await_rest_of(
               p->id, MIN(p->deadline, qm__deadline_in(REST)), NULL) &&
           look(p, NULL) && is_nowhere(p);
}

/* Pacemaker will not start it.  A DC election or fencing is waited for. */
static bool
is_hopeless(power *p)
{
    g_autoptr(qm_blocker) b =
        is_nowhere(p) || p->lost ? qm__blocker_query(p->ctx) : NULL;
    g_autofree char *text = NULL;

    if (b == NULL || !qm__blocker_is_transient(b))
        return b != NULL || is_given_up(p);
    text = g_strconcat("waiting: ", b->text, NULL);
    say(p, text);
    return false;
}

static bool
may_wait(power *p, GError **error)
{
    if (p->at.blocked) {
        if (!qm__block_is_brief(p->ctx, p->id))
            return qm__refuse_blocked(p->ctx, p->id, error);
        say(p, "waiting for a failover to finish first");
        p->gave_way = true;
    }
    if (qm__op_cancelled(p->ctx))
        return qm__fail(error, QM_ERROR_CANCELLED,
                        "interrupted: Pacemaker continues the operation");
    if (!qm__passed(p->deadline))
        return true;
    return qm__fail(
        error, QM_ERROR_TIMEOUT,
        "timed out waiting for %s; Pacemaker continues the operation: "
        "see quickmig status",
        p->name);
}

static bool
await(power *p, bool (*is_there)(const power *), bool start, GError **error)
{
    for (;;) {
        if (!look(p, error))
            return false;
        if (is_there(p) && (!p->gave_way || start || is_given_up(p)))
            return true;
        if (!may_wait(p, error))
            return false;
        if (start && is_hopeless(p))
            return qm__refuse_down(p->ctx, p->target, p->name, error);
        (void) poll(NULL, 0, LOOK_MS); /* a sleep: no descriptors */
    }
}

/* --- start --------------------------------------------------------------- */

/* Nodes on which it failed are tried again, assuming that the cause was fixed.
 * All nodes are probed, in case it was started by hand. */
static bool
forget_failures(const power *p, GError **error)
{
    return qm__resource_refresh(p->id, qm__deadline_in(CALL), error);
}

static bool
bring_up(power *p, GError **error)
{
    qm_record was = p->record;

    if ((is_nowhere(p) && !forget_failures(p, error)) ||
        !qm__role_start(p->ctx, p->id, error) || !await(p, runs, true, error))
        return false;
    if (was.state == QM_STATE_SAVED)
        qm__warn_cold_boot(p->ctx, p->target, was.sequence);
    return true;
}

static bool
start(power *p, GError **error)
{
    p->changed = !runs(p);
    return qm__role_withdraw(p->ctx, p->id, p->deadline, error) &&
           bring_up(p, error);
}

static bool
set_temporary(const power *p, unsigned what, const char *node, GError **error)
{
    return qm__temporary_set(p->id, what, node, qm__op_deadline(p->ctx), error);
}

/* --- stop ---------------------------------------------------------------- */

/* Read again, because a temporary override may just have been withdrawn. */
static bool
has_stop_action(const power *p, qm_stop action)
{
    g_autoptr(qm_config) config = NULL;

    return qm__cluster_config(p->id, qm__op_deadline(p->ctx), &config, NULL) &&
           qm__config_params(config)->stop_action == action;
}

static bool
await_stop(power *p, GError **error)
{
    if (!await(p, is_nowhere, false, error))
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

static bool
check_can_save(const power *p, GError **error)
{
    g_autoptr(qm_vault) vault = NULL;
    g_autoptr(GError) why = NULL;

    if (p->known || is_nowhere(p) || !has_stop_action(p, QM_STOP_SAVE) ||
        qm__vm_ref_open(p->ctx, p->target, 0, &vault, &why))
        return true;
    return qm__refuse_if_lost(p->id, why, error);
}

static bool
stop(power *p, GError **error)
{
    p->changed = !is_nowhere(p);
    if (!check_can_save(p, error) ||
        !qm__role_withdraw(p->ctx, p->id, p->deadline, error) ||
        !qm__resource_set(p->id, true, "target-role", "Stopped", error) ||
        !await_stop(p, error))
        return false;
    if (p->changed && p->known && p->record.state == QM_STATE_OFF &&
        has_stop_action(p, QM_STOP_SAVE))
        qm__op_warn(p->ctx,
                    "%s: its memory was NOT saved: %s; see the log of the node "
                    "that ran it",
                    p->name, p->cause);
    return true;
}

/* --- shutdown, poweroff -------------------------------------------------- */

static bool
is_saved(const power *p)
{
    return p->known && p->record.state == QM_STATE_SAVED;
}

static void
warn_if_forced(const power *p)
{
    if (p->known && p->record.state == QM_STATE_OFF &&
        qm__cause_of_record(p->record.cause) == QM_CAUSE_POWERED_OFF)
        qm__op_warn(
            p->ctx,
            "%s: the guest did not shut down in time, and was switched off",
            p->name);
}

/* @override: also by stop_action, which every release obeys and which needs no
 * generation.  That takes two CIB updates, so it is the second choice. */
static bool
request_stop(power *p, qm_stop action, bool override, GError **error)
{
    unsigned how = action == QM_STOP_SHUTDOWN ? QM_TEMPORARY_SHUTDOWN
                                              : QM_TEMPORARY_POWEROFF;
    g_autofree char *request = NULL;

    if (action == QM_STOP_SHUTDOWN && is_saved(p)) {
        say(p, "resuming the saved guest so that it can shut down");
        if (!bring_up(p, error)) {
            (void) qm__role_stop(p->ctx, p->id, NULL, NULL); /* as it was */
            return false;
        }
    }
    if (override && !is_nowhere(p) &&
        (!set_temporary(p, how | QM_TEMPORARY_BRIEF, NULL, error) ||
         !qm__cluster_await_rest_of(
             p->id, MIN(p->deadline, qm__deadline_in(RELOAD)), error))) {
        (void) set_temporary(p, 0, NULL, NULL); /* else it expires */
        return false;
    }
    if (p->known && !is_nowhere(p))
        request = qm__stop_request_new(action, p->record.generation,
                                       g_get_real_time() / QM_S);
    return qm__role_stop(p->ctx, p->id, request, error) &&
           (!p->at.blocked || qm__retry_postponed(p->id, p->deadline, error)) &&
           await_stop(p, error) &&
           qm__role_withdraw(p->ctx, p->id, p->deadline, error);
}

static bool
discard_memory(power *p, GError **error)
{
    const qm_discard_request request = {.vm = p->request->vm,
                                        .confirmed = true};
    qm_discard_result unused;

    return qm__op_discard(p->ctx, &request, &unused, error) && look(p, error);
}

/* A stopped VM may have saved memory in a vault that only another node has. */
static void
look_elsewhere(power *p)
{
    if (!p->known && !p->stale && is_nowhere(p))
        p->known = qm__op_vault_record(p->ctx, p->target, &p->record, NULL);
}

static bool
turn_off(power *p, qm_stop action, GError **error)
{
    bool clean = action == QM_STOP_SHUTDOWN, override;
    g_autoptr(qm_vault) vault = NULL;

    override = !p->known || (clean && has_stop_action(p, QM_STOP_POWEROFF));
    look_elsewhere(p);
    p->changed = !is_nowhere(p) || is_saved(p);
    if (!request_stop(p, action, override, error))
        return false;
    look_elsewhere(p);
    /* An older release ignores the request and saves the guest. */
    if (is_saved(p) && !(clean ? request_stop(p, action, true, error)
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

/* A stop gets the parameters of the last start or reload. */
static bool
override_stop_action(const power *p, const char *node, GError **error)
{
    unsigned how = QM_TEMPORARY_SHUTDOWN | QM_TEMPORARY_HERE;

    return set_temporary(p, how | QM_TEMPORARY_BRIEF, node, error) &&
           qm__cluster_await_rest_of(
               p->id, MIN(p->deadline, qm__deadline_in(RELOAD)), error) &&
           set_temporary(p, how | QM_TEMPORARY_STOPPED, node, error);
}

/* In any case it is started again; by Pacemaker, if not by this command.
 * @override: see request_stop(). */
static bool
restart(power *p, const char *node, bool override, GError **error)
{
    uint64_t generation;
    bool saved;

    say(p, "shutting down the guest");
    if (!(override ? override_stop_action(p, node, error)
                   : qm__role_shut_down_for_now(p->ctx, p->id, node,
                                                p->record.generation, error)) ||
        !await(p, is_nowhere, false, error))
        return false;
    warn_if_forced(p);
    generation = p->record.generation;
    saved = is_saved(p);
    if (!set_temporary(p, QM_TEMPORARY_HERE, node, error) ||
        !await(p, runs, true, error))
        return false;
    if (saved && !override) /* an older release ignores the request */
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
reboot(power *p, GError **error)
{
    g_autofree char *node = NULL;
    g_autoptr(GError) why = NULL;
    bool ok;

    /* A stop that is queued when this command dies would keep the VM down. */
    if (runs(p)) {
        (void) qm__cluster_await_rest(MIN(p->deadline, qm__deadline_in(RELOAD)),
                                      NULL); /* else it is queued */
        if (!look(p, error))
            return false;
    }
    if (!runs(p) && p->lost)
        return qm__refuse_down(p->ctx, p->target, p->name, error);
    if (!runs(p))
        return qm__refuse(error, "%s does not run: quickmig start %s", p->name,
                          p->id);
    node = g_strdup(p->at.nodes[0]);
    ok = restart(p, node, !p->known || has_stop_action(p, QM_STOP_POWEROFF),
                 error);
    if (!set_temporary(p, 0, NULL, &why))
        qm__op_warn(p->ctx, "settings of this reboot stay for some minutes: %s",
                    why->message);
    p->changed = true;
    return ok;
}

/* --- the operation ------------------------------------------------------- */

static const char *
state_of(const power *p)
{
    return p->known  ? qm_state_name(p->record.state)
           : runs(p) ? qm_state_name(QM_STATE_RUNNING)
                     : NULL;
}

static bool
run(power *p, GError **error)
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
        qm__op_register(names[request->action], request->vm);
    power p = {.ctx = ctx, .request = request};
    bool ok = begin(&p, error) && run(&p, error);

    if (ok)
        *ret = (qm_power_result){
            .vm = g_strdup(p.name),
            .resource = g_strdup(p.id),
            .node = runs(&p) ? g_strdup(p.at.nodes[0]) : NULL,
            .state = state_of(&p),
            .changed = p.changed,
            .has_record = p.known,
            .record = p.record,
            .cause = p.known ? g_strdup(p.cause) : NULL,
            .total_us = qm__now() - p.began,
        };
    else if (p.name != NULL)
        qm__blocker_prefix(ctx, error);
    clear(&p);
    return ok;
}

void
qm__power_result_clear(qm_power_result *result)
{
    g_clear_pointer(&result->vm, g_free);
    g_clear_pointer(&result->resource, g_free);
    g_clear_pointer(&result->node, g_free);
    g_clear_pointer(&result->cause, g_free);
}
