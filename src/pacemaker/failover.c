/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "base/daemon.h"
#include "base/fail.h"
#include "failover.h"
#include "internal.h"
#include "cluster-attributes.h"
#include "pacemaker/simulate/related.h"
#include "stalled-recovery.h"

/* A node that should be there and is not, a request to fence one, or a failure.
 */
#define TROUBLE                                                                \
    "status/node_state[((lrm/*/* or not(@expected='down')) and "               \
    "(not(@join='member') or @in_ccm='false' or @in_ccm='0' or "               \
    "@crmd='offline' or @crmd='0')) or "                                       \
    "*/*/nvpair[@name='terminate'] or "                                        \
    "lrm/*/*/*[contains(@id, '_last_failure_')]]"
#define UNPROBED "status/node_state[@join='member' and not(lrm/*/*/*)]"

/* Pacemaker fences a node that has this attribute.  Any positive number means
 * true, so an administrator's request is told apart and never withdrawn. */
#define TERMINATE "terminate"
#define OURS      "2"

static bool
is_unrecovered(const qm_status_rsc *r, const char *own)
{
    return r->vm && r->failed && r->managed && !r->blocked &&
           r->doing == NULL && r->nodes != NULL && !qm__same(r->id, own);
}

/* A VM that cannot start must not interrupt the others at each attempt. */
static bool
failed_while_running(const qm_cib *cib, const qm_status_rsc *r)
{
    const qm_cib_action *a =
        qm__cib_action(cib, r->id, r->nodes->name, "last_failure");

    return a != NULL &&
           (qm__same(a->operation, "asyncmon") || a->interval_ms > 0);
}

/* Then the action may be a part of that recovery. */
static bool
is_related(const qm_cib *cib, const char *own, const char *other)
{
    g_autoptr(qm_related) related = qm__related_read(cib);

    return own != NULL && qm__related(related, own, other);
}

bool
qm__node_wants_fencing(const char *node, int64_t deadline)
{
    g_autoptr(qm_cib) cib = NULL;

    return qm__cib_load(deadline, &cib, NULL) &&
           qm__own_fencing_is_requested(cib, node);
}

bool
qm__fencing_fails(const qm_status *s, const char *node, int64_t left_us)
{
    /* Later any failure counts, so that a wrong clock cannot hide one. */
    bool overdue = g_get_real_time() - left_us > QM_FENCING_OVERDUE;

    return qm__fencing_failed_since(s, node,
                                    overdue ? 0 : left_us - QM_CLOCK_TOLERANCE);
}

bool
qm__cannot_fence(const qm_status *s, const char *node)
{
    return qm__fencing_fails(s, node, qm__departure_time(node));
}

/* A partition without quorum recovers nothing. */
static bool
load_recovering(int64_t deadline, qm_status **status)
{
    return qm__status_load(deadline, status, NULL) && !(*status)->no_quorum &&
           !(*status)->stop_all;
}

bool
qm__cluster_no_failover(const char *own, int64_t deadline, GError **error)
{
    g_autoptr(qm_status) status = NULL;
    g_autoptr(qm_cib) cib = NULL;
    const char *stalled;

    if (!(qm__node_left_lately() ||
          qm__cib_may_match(TROUBLE " or " UNPROBED, deadline)) ||
        !load_recovering(deadline, &status))
        return true;
    /* Pacemaker ignores the request of a node that is shutting down. */
    QM_EACH (n, status->hosts)
        if ((n->unclean ||
             (n->shutdown && qm__node_wants_fencing(n->name, deadline))) &&
            !qm__cannot_fence(status, n->name))
            return qm__fail(error, QM_ERROR_LOST,
                            "the failover of node %s is waiting", n->name);
    QM_EACH (r, status->resources)
        if (is_unrecovered(r, own) &&
            (cib != NULL || qm__cib_snapshot(deadline, &cib, NULL)) &&
            failed_while_running(cib, r) && !is_related(cib, own, r->id))
            return qm__fail(error, QM_ERROR_CANCELLED,
                            "the recovery of %s is waiting", r->id);
    stalled = qm__stalled_recovery(status, own, deadline);
    return stalled == NULL ||
           qm__fail(error, QM_ERROR_CANCELLED, "the recovery of %s is waiting",
                    stalled);
}

bool
qm__node_left_lately(void)
{
    return g_get_real_time() - qm__departure_latest() <= QM_RECOVERY_LASTS;
}

/* Pacemaker restarts quickmigd only after the actions in progress, and not at
 * all beside a postponed stop.  That stop waits for the daemon, and a failover
 * needs its current ratings. */
const char *
qm__daemon_awaited_by(void)
{
    g_auto(GStrv) postponed = qm__postponed_stops();

    return postponed[0] != NULL     ? "a postponed stop"
           : qm__node_left_lately() ? "a failover"
                                    : NULL;
}

bool
qm__daemon_may_be_blocked(int64_t deadline)
{
    return qm__cib_may_match("configuration/resources//meta_attributes/nvpair["
                             "(@name='is-managed' and @value!='true') or "
                             "(@name='maintenance' and @value!='false')]",
                             deadline);
}

static bool
awaits_start(const qm_status_rsc *r)
{
    return r->vm && r->managed && r->nodes == NULL && r->doing == NULL &&
           qm__status_is_wanted(r);
}

bool
qm__cluster_is_recovered(const char *own, int64_t deadline, GError **error)
{
    g_autoptr(qm_status) status = NULL;
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__node_left_lately() || !load_recovering(deadline, &status))
        return true;
    QM_EACH (r, status->resources)
        if (awaits_start(r) && !qm__same(r->id, own) &&
            (cib != NULL || qm__cib_snapshot(deadline, &cib, NULL)) &&
            !is_related(cib, own, r->id))
            return qm__fail(error, QM_ERROR_BUSY,
                            "the recovery of %s is waiting", r->id);
    return true;
}

bool
qm__is_unprobed(const qm_node_state *n)
{
    return n->online && n->joined && n->history == NULL;
}

bool
qm__any_is_unprobed(const qm_cib *cib)
{
    QM_EACH (n, cib->states)
        if (qm__is_unprobed(n))
            return true;
    return false;
}

bool
qm__node_awaits_probes(int64_t deadline)
{
    g_autoptr(qm_cib) cib = NULL;

    return qm__cib_may_match(UNPROBED, deadline) &&
           qm__cib_load(deadline, &cib, NULL) && qm__any_is_unprobed(cib);
}

bool
qm__own_fencing_is_requested(const qm_cib *cib, const char *self)
{
    return qm__same(qm__cib_transient(cib, self, TERMINATE), OURS);
}

bool
qm__own_fencing_request(bool wanted, int64_t deadline, GError **error)
{
    return qm__cluster_tell(TERMINATE, wanted ? OURS : NULL, deadline, error);
}
