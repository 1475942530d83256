/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Carries out a decision.  Each change is safe to repeat, and one that fails
 * does not hold up the others.
 */
#include "config.h"
#include <inttypes.h>
#include "attributes.h"
#include "base/each.h"
#include "base/key-file.h"
#include "base/log.h"
#include "engine/action/postpone.h"
#include "engine/record/guest-events.h"
#include "ops/move/move-constraints.h"
#include "pacemaker/change.h"
#include "pacemaker/edit/temporary.h"
#include "pacemaker/fail-count.h"
#include "pacemaker/failover.h"
#include "pacemaker/probe-history.h"
#include "pass.h"
#include "virt/vm.h"

#define CHECKS_PER_PASS 32

/* The first call removes those of all VMs. */
static bool
deduplicate(const qm_pass *p, qm_pass_vm *vm, GError **error)
{
    QM_EACH_IN (qm_vm_view, other, p->node.vms)
        other->changes &= ~(unsigned) QM_DO_DEDUPLICATE;
    return qm__probe_duplicates_remove(qm__deadline_in(QM_PASS_CALL), error);
}

static bool
retry_stop(const qm_pass *p, qm_pass_vm *vm, GError **error)
{
    bool retried = false;

    qm__postponed_stop_restore_marker(vm->view.resource);
    if (!qm__postponed_stop_poll(
            vm->view.resource, qm__deadline_in(QM_PASS_CALL), &retried, error))
        return false;
    if (retried)
        qm__notice("%s: cleared its postponed stop: Pacemaker probes it again",
                   vm->view.resource);
    return true;
}

/* The other nodes may have refused a VM whose record was unsettled. */
static bool
retry_start(const qm_pass *p, qm_pass_vm *vm, GError **error)
{
    int64_t deadline = qm__deadline_in(QM_PASS_CALL);
    qm_vm_view *v = &vm->view;
    bool unsettled = vm->wait != NULL && vm->wait->unsettled;
    bool protect = v->failed == QM_FAILED_PROTECT;
    bool probe = protect || v->failed == QM_FAILED_PROBE;

    qm__notice("%s: %s: clearing its failed %s on this node", v->resource,
               v->failed == QM_FAILED_OUTAGE ? "its storage is reachable again"
                                             : "trying again",
               probe ? "probe" : "start");
    if (!(protect || (unsettled && !v->active)
              ? qm__resource_reprobe(v->resource, deadline, error)
              : qm__failure_clear(v->resource, p->self.name,
                                  probe ? "monitor" : "start", deadline,
                                  error)))
        return false;
    if (unsettled)
        v->memo.settled = vm->wait->failed_at;
    return true;
}

/* libvirt's event then reports the failure.  A start here gives up quickly. */
static bool
power_off(const qm_pass *p, qm_pass_vm *vm, GError **error)
{
    qm__warning(
        "%s: a disk has been unreachable for %" PRIi64 " s, and Pacemaker "
        "would start the VM elsewhere: powering the guest off for a failover",
        vm->view.resource, (p->node.now - vm->view.storage.since) / QM_S);
    (void) qm__vm_kill(vm->note.uuid, QM_KILL_NO_DISK); /* or it has ended */
    return true;
}

static bool
migrate(const qm_pass *p, qm_pass_vm *vm, GError **error)
{
    return qm__pass_start_task(QM_TASK_MIGRATE, vm, error);
}

static bool
finish(const qm_pass *p, qm_pass_vm *vm, GError **error)
{
    return qm__pass_start_task(QM_TASK_FINISH, vm, error);
}

static bool
end_reboot(const qm_pass *p, qm_pass_vm *vm, GError **error)
{
    qm__notice("%s: finishing an interrupted reboot", vm->view.resource);
    return qm__temporary_set(vm->view.resource, 0, NULL,
                             qm__deadline_in(QM_PASS_CALL), error);
}

static const struct {
    qm_change change;
    bool (*apply)(const qm_pass *p, qm_pass_vm *vm, GError **error);
    const char *what;
} rows[] = {
    {QM_DO_POWER_OFF, power_off, "power it off"},
    {QM_DO_DEDUPLICATE, deduplicate, "remove a duplicate probe result"},
    {QM_DO_RETRY_START, retry_start, "retry its start"},
    {QM_DO_RETRY_STOP, retry_stop, "retry its stop"},
    {QM_DO_MIGRATE, migrate, "migrate it"},
    {QM_DO_FINISH, finish, "finish an interrupted command"},
    {QM_DO_END_REBOOT, end_reboot, "finish its reboot"},
};

static int
by_last_poll(gconstpointer a, gconstpointer b)
{
    int64_t x = (*(qm_vm_view *const *) a)->memo.polled_at;
    int64_t y = (*(qm_vm_view *const *) b)->memo.polled_at;

    return (x > y) - (x < y);
}

static void
start_checks(qm_pass *p)
{
    unsigned left = CHECKS_PER_PASS;

    g_ptr_array_sort(p->node.vms, by_last_poll);
    QM_EACH_IN (qm_pass_vm, vm, p->node.vms) {
        g_autoptr(GError) why = NULL;

        if (!(vm->view.changes & QM_DO_CHECK) || left == 0 ||
            qm__task_is_running(QM_TASK_CHECK, vm->view.resource))
            continue;
        left--;
        vm->view.memo.polled_at = p->node.now;
        if (!qm__pass_start_task(QM_TASK_CHECK, vm, &why))
            qm__warning("%s: cannot check its storage: %s", vm->view.resource,
                        why->message);
    }
}

/* Once for each reason. */
static void
explain_wait(const qm_node_view *node)
{
    g_autofree char *path = qm__memory_path("", "obstacle"), *before = NULL;
    g_autofree char *why =
        node->waits_for != NULL
            ? g_strconcat(node->waits_for, " can neither migrate nor fail over",
                          NULL)
            : g_strdup(node->fence_obstacle != NULL ? node->fence_obstacle
                                                    : "");

    (void) g_file_get_contents(path, &before, NULL, NULL);
    if (!qm__same(before, why) && qm__store_text(path, why, NULL) &&
        *why != '\0')
        qm__warning("guests wait for their storage: a failover would fence "
                    "this node, but %s",
                    why);
}

static bool
update_fencing(const qm_pass *p, GError **error)
{
    bool wanted = p->node.fence == QM_FENCE_REQUESTED;

    if (wanted == qm__own_fencing_is_requested(p->cib, p->self.name))
        return true;
    qm__warning(
        "%s",
        wanted
            ? "this node has lost the storage of all its guests, and Pacemaker "
              "would start them elsewhere: asking it to fence this node"
            : "withdrawing the request to fence this node");
    return qm__own_fencing_request(wanted, qm__deadline_in(QM_PASS_CALL),
                                   error);
}

static void
apply_to(const qm_pass *p, qm_pass_vm *vm)
{
    const char *id = vm->view.resource;
    g_autoptr(GError) why = NULL;

    if (vm->view.postponed)
        qm__guest_record_late_shutdown(id);
    for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
        if ((vm->view.changes & rows[i].change) && !rows[i].apply(p, vm, &why))
            qm__warning("%s: cannot %s yet: %s", id, rows[i].what,
                        why->message);
        g_clear_error(&why);
    }
    if (!qm__memo_save(id, &vm->view.memo, &why))
        qm__warning("%s: %s", id, why->message);
}

static void
retry_daemon(const qm_pass *p)
{
    g_autoptr(GError) why = NULL;

    if (p->node.retry_daemon)
        qm__notice("quickmigd did not start on %s: trying again",
                   p->node.no_daemon);
    if (!qm__memo_save(QM_DAEMON_MEMO, &(qm_memo){.start = p->node.daemon},
                       &why) ||
        (p->node.retry_daemon &&
         !qm__failure_clear(p->daemon, p->node.no_daemon, "start",
                            qm__deadline_in(QM_PASS_CALL), &why)))
        qm__warning("cannot retry the start of quickmigd yet: %s",
                    why->message);
}

static void
end_temporary(const qm_pass *p)
{
    g_autoptr(GError) why = NULL;

    if (p->node.idle && !qm__temporary_remove_expired(
                            p->temporary, qm__deadline_in(QM_PASS_CALL), &why))
        qm__warning(
            "cannot remove the settings of an interrupted command yet: %s",
            why->message);
}

static void
end_moves(const qm_pass *p)
{
    g_autoptr(GPtrArray) ids = g_ptr_array_new();
    g_autoptr(GError) why = NULL;

    QM_EACH_IN (const qm_vm_view, vm, p->node.vms)
        if (vm->changes & QM_DO_END_MOVE)
            g_ptr_array_add(ids, (gpointer) vm->resource);
    if (ids->len > 0 && !qm__moves_finish(p->cib, ids, &why) &&
        !g_error_matches(why, QM_ERROR, QM_ERROR_CONFLICT))
        qm__warning(
            "cannot remove the constraint of an interrupted move yet: %s",
            why->message);
}

static void
prune_history(const qm_pass *p)
{
    g_autoptr(GError) why = NULL;

    if (p->node.history == QM_HISTORY_MISREAD)
        qm__warning("the nodes' clocks differ, so Pacemaker takes an old "
                    "migration for unfinished: removing it from its history; "
                    "synchronize the clocks");
    if (p->node.prune_history &&
        !qm__finished_migrations_remove(p->cib, qm__deadline_in(QM_PASS_CALL),
                                        &why))
        qm__warning("cannot remove old migrations from Pacemaker's history "
                    "yet: %s",
                    why->message);
}

void
qm__pass_apply(qm_pass *p)
{
    g_autoptr(GError) why = NULL;

    explain_wait(&p->node);
    if (!update_fencing(p, &why) || !qm__loss_report_publish(p, &why))
        qm__warning("%s", why->message);
    start_checks(p);
    QM_EACH_IN (qm_pass_vm, vm, p->node.vms)
        apply_to(p, vm);
    qm__migrations_take(p->node.migrations, true);
    retry_daemon(p);
    end_moves(p);
    end_temporary(p);
    prune_history(p);
    qm__attributes_reconcile(p->cib, p->self.name,
                             qm__deadline_in(QM_PASS_CALL));
    g_clear_error(&why);
    if (!qm__host_attributes_reconcile(p, &why))
        qm__info("cannot update this node's attributes yet: %s", why->message);
}

void
qm__pass_witness(qm_pass *p)
{
    g_autoptr(GError) why = NULL;

    p->node.fence = QM_FENCE_NO;
    QM_EACH_IN (qm_vm_view, vm, p->node.vms) {
        vm->changes &= vm->lost_elsewhere || vm->failed != QM_FAILED_NOT
                           ? QM_DO_CHECK | QM_DO_RETRY_START
                           : 0U;
        /* It counts retries that are not made here. */
        vm->memo.operation = qm__memo_load(vm->resource).operation;
    }
    if (!qm__loss_report_publish(p, &why))
        qm__warning("%s", why->message);
    start_checks(p);
    QM_EACH_IN (qm_pass_vm, vm, p->node.vms)
        apply_to(p, vm);
    retry_daemon(p);
}
