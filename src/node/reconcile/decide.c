/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariants: only a failover or a restart loop interrupts a transition.  A
 * guest loses its memory only if its own disk is lost, and another node would
 * boot it. tests/model/storage-loss.pml is the model of the second.  It does
 * not cover the shutdown of the guest's node; see may_take_over() in
 * destinations.c.
 */
#include "config.h"
#include "base/each.h"
#include "decide.h"

#define WATCH_S 10 /* while a VM is down */
#define BUSY_S  4
#define PROBE_S 2 /* until then, a change of parameters restarts the VM */

#define RETRY_SOON    (15 * QM_S) /* the cause seemed to be gone */
#define RETRY_BLIND   (60 * QM_S)
#define RETRY_LONGEST (600 * QM_S)
#define ROW_ENDS      (900 * QM_S) /* without a failure after a retry */

#define POLL_FIRST     (4 * QM_S)
#define POLL_LONGEST   (24 * QM_S)
#define POLL_WITNESS   (10 * QM_S)
#define POLL_HEALTHY   (600 * QM_S) /* finds disks that were added */
#define POLLS_PER_STEP 4
/* A server that returns reaches the nodes one after another. */
#define ACCESS_FOR (60 * QM_S)

static int64_t
doubled(int64_t first, unsigned times, int64_t longest)
{
    return MIN(first << MIN(times, 16), longest);
}

static void
again_in(qm_node_view *node, unsigned seconds)
{
    node->next_s = MIN(node->next_s, seconds);
}

static bool
is_fresh(const qm_access *a, int64_t now)
{
    return a->checked_at != 0 && now - a->checked_at <= QM_CHECK_VALID;
}

static void
check_every(const qm_node_view *node, qm_vm_view *vm, int64_t interval)
{
    if (vm->memo.polled_at == 0 || node->now - vm->memo.polled_at >= interval)
        vm->changes |= QM_DO_CHECK;
}

/* --- retries ------------------------------------------------------------- */

/* Returns for how long the problem has been there. */
static int64_t
age_of(qm_backoff *b, int64_t now)
{
    if (b->since == 0) {
        b->since = now;
        if (now - b->retried_at > ROW_ENDS)
            b->retries = 0;
    }
    return now - b->since;
}

static bool
is_due(qm_backoff *b, bool cause_is_gone, int64_t now)
{
    int64_t age = age_of(b, now);

    if (!cause_is_gone)
        return age >= doubled(RETRY_BLIND, b->retries, RETRY_LONGEST);
    return b->retries == 0 ||
           age >= doubled(RETRY_SOON, b->retries - 1, RETRY_LONGEST);
}

static void
retried(qm_backoff *b, int64_t now)
{
    *b = (qm_backoff){.retries = b->retries + 1, .retried_at = now};
}

/* A disk file that changes under a stopped VM is still being copied. */
static bool
storage_is_back(const qm_vm_view *vm, int64_t now)
{
    const qm_access *a = &vm->storage;

    return is_fresh(a, now) && a->checked_at > vm->memo.start.since &&
           a->reachable && (vm->active || !a->changing);
}

/* While the VM runs elsewhere, a retry on a guess could migrate it back to a
 * broken node.  If it cannot, this node becomes a failover node again. */
static bool
may_retry_start(qm_node_view *node, qm_vm_view *vm)
{
    qm_memo *m = &vm->memo;
    int64_t interval =
        doubled(POLL_FIRST, m->polls / POLLS_PER_STEP, POLL_LONGEST);
    bool gone, needed = vm->wanted && (!vm->active || vm->lost_elsewhere);

    if (vm->failed == QM_FAILED_OUTAGE) {
        check_every(node, vm, interval);
        m->polls += (vm->changes & QM_DO_CHECK) != 0;
        again_in(node,
                 vm->storage.reachable ? BUSY_S : (unsigned) (interval / QM_S));
        return is_due(&m->start, true, node->now) &&
               storage_is_back(vm, node->now);
    }
    m->had_obstacle |= vm->obstacle || vm->failed == QM_FAILED_PROBE;
    gone =
        (m->had_obstacle && !vm->obstacle) || vm->failed == QM_FAILED_PROTECT;
    if (gone || needed)
        again_in(node, WATCH_S);
    return is_due(&m->start, gone, node->now) &&
           (gone || needed ||
            (vm->active && vm->sticks &&
             age_of(&m->start, node->now) >= RETRY_LONGEST));
}

static void
decide_start(qm_node_view *node, qm_vm_view *vm)
{
    qm_memo *m = &vm->memo;

    if (vm->failed == QM_FAILED_UNKNOWN) {
        again_in(node, BUSY_S);
        return;
    }
    if (vm->failed != QM_FAILED_NOT) {
        if (!may_retry_start(node, vm) || !node->idle ||
            (!vm->calm && vm->failed != QM_FAILED_PROTECT))
            return;
        vm->changes |= QM_DO_RETRY_START;
        retried(&m->start, node->now);
    }
    m->start.since = 0;
    m->had_obstacle = false;
    m->polls = 0;
}

/* Without quickmigd, nothing would retry the VMs' starts on that node. */
static void
decide_daemon(qm_node_view *node)
{
    node->retry_daemon = node->no_daemon != NULL &&
                         is_due(&node->daemon, true, node->now) && node->idle;
    if (node->retry_daemon)
        retried(&node->daemon, node->now);
    if (node->no_daemon == NULL)
        node->daemon.since = 0;
    else
        again_in(node, WATCH_S);
}

/* Pacemaker has no stop left to do.  A command that is still alive takes its
 * next step within seconds. */
static bool
awaits_reboot_command(const qm_vm_view *vm)
{
    return vm->rebooting && vm->calm && (vm->wanted || !vm->active);
}

/* The VM may be unmanaged until then, so the delay stays short. */
static bool
may_finish(qm_backoff *b, bool urgent, int64_t now)
{
    return is_due(b, urgent, now) || age_of(b, now) >= RETRY_BLIND;
}

/* A protect that is still alive removes the duplicate in the update that makes
 * the VM managed.  Getting ahead of it would cost a run of the scheduler. */
static bool
awaits_protect_command(qm_vm_view *vm, int64_t now)
{
    return vm->abandoned && !vm->calm &&
           age_of(&vm->memo.operation, now) < PROBE_S * QM_S;
}

static void
decide_leftovers(qm_node_view *node, qm_vm_view *vm)
{
    qm_backoff *operation = &vm->memo.operation;
    unsigned finish = (vm->abandoned ? QM_DO_FINISH : 0U) |
                      (awaits_reboot_command(vm) ? QM_DO_END_REBOOT : 0U);
    /* Its failover waits for this. */
    bool urgent = !vm->active && ((vm->abandoned && vm->wanted) ||
                                  (awaits_reboot_command(vm) &&
                                   age_of(operation, node->now) >= RETRY_SOON));

    if (vm->duplicate || vm->postponed || vm->abandoned || vm->rebooting)
        again_in(node, vm->duplicate ? PROBE_S : BUSY_S);
    if (vm->duplicate && !awaits_protect_command(vm, node->now) && node->idle)
        vm->changes |= QM_DO_DEDUPLICATE;
    if (vm->may_stop && node->idle)
        vm->changes |= QM_DO_RETRY_STOP;
    if (finish == 0) {
        operation->since = 0;
    } else if (may_finish(operation, urgent, node->now) && node->idle) {
        vm->changes |= finish;
        retried(operation, node->now);
    }
}

/* No back-off: an attempt changes no resource, and fails if another node was
 * first. */
static void
decide_move(qm_node_view *node, qm_vm_view *vm)
{
    int64_t *since = &vm->memo.moved_at;

    if (!vm->moving || !vm->calm) {
        *since = 0;
        return;
    }
    again_in(node, WATCH_S);
    if (*since == 0)
        *since = node->now;
    if (node->idle && node->now - *since >= RETRY_BLIND)
        vm->changes |= QM_DO_END_MOVE;
}

/* --- lost storage -------------------------------------------------------- */

static bool
has_loss(const qm_vm_view *vm)
{
    return vm->here && vm->storage.loss != QM_LOSS_NONE;
}

bool
qm__is_lost_here(const qm_vm_view *vm, int64_t now)
{
    return has_loss(vm) && vm->fails_over && is_fresh(&vm->storage, now);
}

bool
qm__can_take_over(const qm_vm_view *vm, int64_t now)
{
    const qm_access *a = &vm->storage;

    return vm->lost_elsewhere && is_fresh(a, now) && a->reachable &&
           a->can_fence && a->checked_at - a->since >= ACCESS_FOR;
}

static bool
will_fail_over(const qm_vm_view *vm, int64_t now)
{
    return qm__is_lost_here(vm, now) && vm->has_destination;
}

static bool
is_overdue(const qm_vm_view *vm)
{
    return !vm->server_is_back &&
           vm->storage.checked_at - vm->storage.since >= vm->delay;
}

static void
decide_storage(qm_node_view *node, qm_vm_view *vm)
{
    if (has_loss(vm) || (vm->suspect && vm->fails_over)) {
        check_every(node, vm, POLL_FIRST);
        again_in(node, BUSY_S);
    } else if (vm->here && vm->fails_over) {
        check_every(node, vm,
                    vm->storage.silent || vm->storage.checked_at == 0
                        ? POLL_LONGEST
                        : POLL_HEALTHY);
    } else if (vm->lost_elsewhere) {
        check_every(node, vm, POLL_WITNESS);
        again_in(node, BUSY_S);
    }
    if (will_fail_over(vm, node->now) && is_overdue(vm) &&
        vm->storage.loss == QM_LOSS_FENCEABLE)
        vm->changes |= QM_DO_POWER_OFF;
}

/* The node goes only when all of its guests are to fail over. */
static bool
needs_fencing(qm_node_view *node)
{
    const char *stays = NULL;
    bool needed = false, overdue = false, ready = true;

    QM_EACH_IN (const qm_vm_view, vm, node->vms) {
        if (will_fail_over(vm, node->now))
            needed |= vm->storage.loss == QM_LOSS_UNFENCED;
        else if (has_loss(vm) || (vm->here && vm->suspect))
            stays = vm->resource;
        overdue |= has_loss(vm) && is_overdue(vm);
    }
    node->waits_for = needed && overdue ? stays : NULL;
    if (!needed || stays != NULL || node->fence_obstacle != NULL)
        return false;
    QM_EACH_IN (qm_vm_view, vm, node->vms) {
        if (vm->here && !has_loss(vm))
            vm->changes |= QM_DO_MIGRATE;
        ready &= !vm->here || (has_loss(vm) && is_overdue(vm));
    }
    return ready;
}

/* Two nodes that go together could end the quorum.  So each announces it first,
 * and goes on only if it then sees no other announcement. */
static qm_fence
next_fence(qm_node_view *node)
{
    if (needs_fencing(node)) {
        if (node->rival == QM_RIVAL_NONE)
            return node->fence == QM_FENCE_NO ? QM_FENCE_ANNOUNCED
                                              : QM_FENCE_REQUESTED;
        if (node->rival == QM_RIVAL_YIELDS || node->fence == QM_FENCE_REQUESTED)
            return node->fence;
    }
    /* Pacemaker may have begun although the request is withdrawn. */
    return node->fence == QM_FENCE_REQUESTED ||
                   (node->fence == QM_FENCE_ANNOUNCED && !node->idle)
               ? QM_FENCE_ANNOUNCED
               : QM_FENCE_NO;
}

/* A cluster that keeps restarting a VM never becomes idle. */
static void
decide_history(qm_node_view *node)
{
    node->prune_history = node->history == QM_HISTORY_MISREAD ||
                          (node->history == QM_HISTORY_STALE && node->idle);
    if (node->history != QM_HISTORY_FINE && !node->prune_history)
        again_in(node, 1);
}

/* A guest without a network cannot wait for an idle cluster. */
static void
decide_migrations(qm_node_view *node)
{
    if (node->idle || !(node->migrations & QM_BALANCING))
        return;
    node->migrations &= ~(unsigned) QM_BALANCING;
    again_in(node, WATCH_S);
}

void
qm__reconcile_decide(qm_node_view *node)
{
    node->next_s = QM_RECONCILE_PERIOD_S;
    QM_EACH_IN (qm_vm_view, vm, node->vms) {
        vm->changes = 0;
        decide_start(node, vm);
        decide_leftovers(node, vm);
        decide_move(node, vm);
        decide_storage(node, vm);
    }
    decide_daemon(node);
    decide_history(node);
    decide_migrations(node);
    node->fence = next_fence(node);
    if (node->fence != QM_FENCE_NO)
        again_in(node, BUSY_S);
}
