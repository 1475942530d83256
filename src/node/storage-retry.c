/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A failed start bans a VM from its node until the failure is cleared.  If the
 * cause was a storage outage, this node polls the storage, and clears its own
 * failure when the storage is back.  Pacemaker decides what follows, so a VM
 * that an administrator has stopped stays stopped.
 *
 * Invariant: nothing in the cluster changes while the storage is unreachable.
 */
#include "config.h"
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>
#include "base/log.h"
#include "engine/outage/start-failure.h"
#include "engine/outage/storage-wait.h"
#include "virt/health-report.h"
#include "pacemaker/cib.h"
#include "pacemaker/fail-count.h"
#include "pacemaker/placement.h"
#include "storage-retry.h"

#define POLLS_AT_ONCE  10
#define POLL_LIMIT_S   60 /* a file system may hang */
#define REACH_MS       40000
#define CALL           (20 * QM_S)
#define STEADY         (3 * QM_S)  /* between two successful polls */
#define RECORDED       (10 * QM_S) /* until Pacemaker has recorded a failure */
#define POLLS_PER_READ 10          /* of the CIB, while the outage lasts */

static bool
reach(const qm_storage_wait *wait, uint64_t *ret_version)
{
    g_autoptr(qm_config) base = qm__config_with(NULL, "vault", wait->vault);
    g_autoptr(qm_config) config =
        qm__config_with(base, "hypervisor", wait->hypervisor);
    g_autoptr(qm_engine) e =
        qm__engine_new(&(qm_engine_setup){.params = qm__config_params(config),
                                          .action = "poll",
                                          .resource = wait->resource,
                                          .timeout_ms = REACH_MS});
    g_autoptr(GError) why = NULL;

    if (qm__engine_open(e, &why) &&
        qm__engine_reach_storage(e, ret_version, &why))
        return true;
    qm__debug("%s: %s", wait->resource, why->message);
    return false;
}

static bool
find_failure(const qm_storage_wait *wait, const char *node,
             qm_start_result *ret, GError **error)
{
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__cib_load(qm__deadline_in(CALL), &cib, error))
        return false;
    *ret = qm__failed_start_find(cib, wait->resource, node, !wait->finished);
    return true;
}

/* A cleanup in the middle of a migration would restart the VM, and a disk file
 * that changes under a stopped VM is still being copied. */
static bool
is_good_moment(const qm_storage_wait *wait, const char *node, bool files_change,
               bool *ret_good, GError **error)
{
    g_auto(qm_placement) at = {0};
    qm_place place = {0};
    guint active;

    if (!qm__placement_look(wait->resource, node, qm__deadline_in(CALL), &at,
                            &place, error))
        return false;
    active = at.nodes != NULL ? g_strv_length(at.nodes) : 0;
    *ret_good = at.managed && !at.failed && !at.blocked && at.pending == NULL &&
                !place.unusable && active <= 1 &&
                (active == 1 || !files_change);
    return true;
}

static bool
poll_storage(qm_storage_wait *wait, GError **error)
{
    g_autoptr(qm_cluster) cluster = NULL;
    uint64_t first, second;
    bool back = reach(wait, &first), good;
    qm_start_result start;
    const char *node;

    if (!back && wait->polls % POLLS_PER_READ != 0)
        return true;
    if (!qm__cluster_open(qm__deadline_in(CALL), &cluster, error))
        return false;
    node = qm__cluster_self(cluster)->name;
    if (!find_failure(wait, node, &start, error))
        return false;
    wait->settled =
        start == QM_START_NOT_FAILED && qm__passed(wait->failed_at + RECORDED);
    if (!back || start != QM_START_FAILED)
        return true;
    g_usleep(STEADY);
    if (!reach(wait, &second))
        return true;
    if (!is_good_moment(wait, node, first != second, &good, error))
        return false;
    if (!good)
        return true;
    qm__notice("%s: its storage is reachable again: clearing its failed start "
               "on this node",
               wait->resource);
    qm__storage_wait_retried(wait, qm__now());
    /* The next start may fail before the cleanup has returned. */
    return qm__storage_wait_update(wait, error) &&
           qm__failed_start_clear(wait->resource, node, qm__deadline_in(CALL),
                                  error);
}

static _Noreturn void
run_poll(qm_storage_wait *wait)
{
    g_autoptr(GError) why = NULL;
    unsigned retries = wait->retries;

    (void) signal(SIGCHLD, SIG_DFL);
    (void) signal(SIGUSR1, SIG_IGN);
    (void) alarm(POLL_LIMIT_S);
    if (!poll_storage(wait, &why))
        qm__warning("%s: cannot retry its start: %s", wait->resource,
                    why->message);
    if (wait->retries == retries)
        qm__storage_wait_postpone(wait, qm__now());
    _exit(qm__storage_wait_update(wait, NULL) ? EXIT_SUCCESS : EXIT_FAILURE);
}

void
qm__storage_retry(GString *entries)
{
    g_autoptr(GPtrArray) all = qm__storage_wait_list(qm__now());

    for (guint i = 0; i < all->len; i++) {
        qm_storage_wait *wait = all->pdata[i];
        g_autoptr(GError) why = NULL;

        if (wait->finished)
            qm__health_report_add_waiting(entries, wait->resource);
        if (i >= POLLS_AT_ONCE || !qm__passed(wait->next_poll))
            continue;
        /* This is the schedule if the child hangs or is killed. */
        wait->next_poll = qm__deadline_in((POLL_LIMIT_S + 1) * QM_S);
        if (!qm__storage_wait_update(wait, &why))
            qm__warning("%s: %s", wait->resource, why->message);
        else if (fork() == 0)
            run_poll(wait);
    }
}
