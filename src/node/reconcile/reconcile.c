/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Each pass is a process that acts on states, not on events.  So one that hangs
 * or dies loses nothing.
 */
#include "config.h"
#include <unistd.h>
#include "attributes.h"
#include "base/daemon.h"
#include "base/each.h"
#include "base/log.h"
#include "base/runtime.h"
#include "node/node.h"
#include "pacemaker/cib.h"
#include "pass.h"
#include "reconcile.h"
#include "virt/health-report.h"

#define ROUTINE "QM_ROUTINE_PASS" /* in its environment */
#define AGAIN_S 5                 /* after a pass that failed */
/* An agent asks for a pass before Pacemaker has recorded its result. */
#define FOLLOW_UP (2 * QM_S)

static struct {
    int64_t due, follow_up;
    bool routine; /* the next pass may be, or the running one is */
} schedule = {.follow_up = INT64_MAX};

static void
on_pass_ended(int code, void *unused)
{
    if (code >= 0)
        schedule.due = qm__deadline_in(code * QM_S);
    schedule.routine = code == QM_RECONCILE_PERIOD_S && !schedule.routine;
}

void
qm__reconcile_poll(void)
{
    static const char *const routine[] = {ROUTINE, "yes", NULL};
    bool asked = true;

    if (qm__role_count(QM_ROLE_RECONCILE) > 0)
        return;
    /* A pass would compete with a worker whose guest is paused. */
    if (!qm__moves_are_running() && qm__attributes_pending() &&
        !qm__rush_lasts())
        schedule.due = MIN(schedule.due, qm__deadline_in(FOLLOW_UP));
    if (qm__reconcile_requested())
        schedule.follow_up = qm__deadline_in(FOLLOW_UP);
    else if (qm__passed(schedule.follow_up))
        schedule.follow_up = INT64_MAX;
    else if (qm__passed(schedule.due))
        asked = false;
    else
        return;
    schedule.routine &= !asked;
    schedule.due = qm__deadline_in(AGAIN_S * QM_S);
    (void) qm__role_spawn(
        QM_ROLE_RECONCILE,
        &(qm_role_order){.settings = schedule.routine ? routine : NULL,
                         .ended = on_pass_ended});
}

void
qm__reconcile_begin(void)
{
    qm__attributes_begin();
    qm__host_attributes_expire();
    qm__migrations_take(qm__migrations_requested(), false);
    qm__reconcile_poll();
}

void
qm__reconcile_end(void)
{
    /* It may be Pacemaker's end, too. */
    (void) qm__loss_report_withdraw(qm__deadline_in(QM_S), NULL);
}

static int
run_pass(void (*apply)(qm_pass *p))
{
    g_autofree char *dir = qm__memory_path("", ""),
                    *path = qm__memory_path("", "lock");
    g_autoptr(qm_lock) lock = NULL;
    g_autoptr(GError) why = NULL;
    g_auto(qm_pass) pass = {.routine = g_getenv(ROUTINE) != NULL};

    (void) g_mkdir_with_parents(dir, 0700); /* else the lock fails */
    if (!qm__lock_take(path, "the reconciler", 0, &lock, &why) ||
        !qm__pass_observe(&pass, &why)) {
        qm__info("cannot check for failed actions: %s", why->message);
        return AGAIN_S;
    }
    qm__reconcile_decide(&pass.node);
    apply(&pass);
    return (int) pass.node.next_s;
}

int
qm__reconcile_main(void)
{
    return run_pass(qm__pass_apply);
}

bool
qm__task_witness(const char *subject, GError **error)
{
    /* quickmigd waits behind a postponed stop, or its own start has failed. */
    static const char blocked[] =
        "configuration//op/meta_attributes[contains(@id, '-stop-postponed-')] "
        "or "
        "status//lrm_resource[@provider='quickmig' and @type='Node']"
        "/lrm_rsc_op[@operation='start' and @rc-code!=0 and @op-status!=-1]";

    if (qm__loss_reports_exist() ||
        qm__cib_may_match(blocked, qm__deadline_in(QM_PASS_CALL)))
        (void) run_pass(qm__pass_witness); /* it is repeated anyway */
    return true;
}

void
qm__reconcile_report_waiting(GString *entries)
{
    g_autoptr(GPtrArray) all = qm__storage_wait_list(qm__now());

    QM_EACH_IN (const qm_storage_wait, wait, all)
        if (wait->finished &&
            qm__memo_load(wait->resource).settled != wait->failed_at)
            qm__health_report_add_waiting(entries, wait->resource);
}
