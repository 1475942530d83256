/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Follows a VM in Pacemaker and in its vault.  Invariant: a wait fails as soon
 * as it is clear that Pacemaker will not reach the state.
 */
#include "config.h"
#include <poll.h>
#include <string.h>
#include "ops/cluster/cluster-retry.h"
#include "ops/cluster/postponed-stop.h"
#include "ops/cluster/resource-wait.h"
#include "ops/diagnose/explain.h"
#include "ops/lookup/resource-defaults.h"
#include "pacemaker/rest.h"
#include "power-wait.h"
#include "vault/long-cause.h"
#include "ops/diagnose/blocker.h"
#include "ops/lookup/transfer-rate.h"

#define LOOK_MS 700
#define REST    (5 * QM_S) /* for one check whether Pacemaker is idle */

/* --- polling -------------------------------------------------------------- */

bool
qm__power_is_nowhere(const qm_power *p)
{
    return qm__placement_node(&p->at) == NULL && p->at.pending == NULL;
}

/* Pacemaker's start succeeds only when the guest runs; the vault may be on
 * storage that this node does not have. */
bool
qm__power_runs(const qm_power *p)
{
    return p->at.nodes != NULL && g_strv_length(p->at.nodes) == 1 &&
           p->at.pending == NULL && !p->at.failed && !p->lost &&
           (!p->known || (p->record.state == QM_STATE_RUNNING &&
                          strcmp(p->record.owner.name, p->at.nodes[0]) == 0));
}

/* "saving its memory", "starting on n2"; NULL: no action is pending. */
static char *
describe(const qm_power *p)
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

void
qm__power_report(qm_power *p, const char *what)
{
    if (what == NULL || g_strcmp0(what, p->said) == 0)
        return;
    g_free(p->said);
    p->said = g_strdup(what);
    qm__op_progress(p->ctx, "%s: %s", p->name, what);
}

/* Pacemaker lists a VM on a lost node until that is fenced. */
static bool
poll_placement(qm_power *p, GError **error)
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

bool
qm__power_poll(qm_power *p, GError **error)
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
    qm__power_report(p, doing);
    return true;
}

void
qm__power_clear(qm_power *p)
{
    qm__vm_ref_free(p->target);
    qm__placement_clear_look(&p->at);
    g_free(p->name);
    g_free(p->said);
    g_free(p->cause);
    g_free(p->polled);
    g_free(p->preview);
}

/* --- waiting ------------------------------------------------------------- */

/* Pacemaker is idle, and the VM runs nowhere. */
static bool
is_given_up(qm_power *p)
{
    return qm__power_is_nowhere(p) &&
           qm__cluster_await_rest_of(
               p->id, MIN(p->deadline, qm__deadline_in(REST)), NULL) &&
           qm__power_poll(p, NULL) && qm__power_is_nowhere(p);
}

/* Pacemaker will not start it.  A DC election or fencing is waited for. */
static bool
is_hopeless(qm_power *p)
{
    g_autoptr(qm_blocker) b =
        qm__power_is_nowhere(p) || p->lost ? qm__blocker_query(p->ctx) : NULL;
    g_autofree char *text = NULL;

    if (b == NULL || !qm__blocker_is_transient(b))
        return b != NULL || is_given_up(p);
    text = g_strconcat("waiting: ", b->text, NULL);
    qm__power_report(p, text);
    return false;
}

/* Pacemaker is idle, and leaves the VM where it is. */
static bool
stays_up(qm_power *p)
{
    bool rest = false;

    return !qm__power_is_nowhere(p) && p->at.pending == NULL && !p->lost &&
           qm__cluster_rests(p->id, qm__op_deadline(p->ctx), &rest, NULL) &&
           rest && qm__power_poll(p, NULL) && !qm__power_is_nowhere(p) &&
           p->at.pending == NULL && !p->at.blocked;
}

static bool
refuse_up(const qm_power *p, GError **error)
{
    if (!p->at.managed)
        return qm__refuse_unmanaged(p->ctx, p->name, error);
    return qm__refuse(error,
                      "Pacemaker does not stop %s: it was started again "
                      "meanwhile, or a resource that depends on it cannot stop",
                      p->name);
}

static bool
may_wait(qm_power *p, GError **error)
{
    if (p->at.blocked) {
        if (!qm__block_is_brief(p->ctx, p->id))
            return qm__refuse_blocked(p->ctx, p->id, error);
        qm__power_report(p, "waiting for a failover to finish first");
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

bool
qm__power_await(qm_power *p, bool (*is_there)(const qm_power *), bool start,
                GError **error)
{
    int64_t check_at = qm__deadline_in(REST);

    for (;;) {
        if (!qm__power_poll(p, error))
            return false;
        if (is_there(p) && (!p->gave_way || start || is_given_up(p)))
            return true;
        if (!may_wait(p, error))
            return false;
        if (start && is_hopeless(p))
            return qm__refuse_down(p->ctx, p->target, p->name, error);
        if (!start && qm__passed(check_at)) {
            if (stays_up(p))
                return refuse_up(p, error);
            check_at = qm__deadline_in(REST);
        }
        (void) poll(NULL, 0, LOOK_MS); /* a sleep: no descriptors */
    }
}
